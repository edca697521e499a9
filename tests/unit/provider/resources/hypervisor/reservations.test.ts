/** The wants of several stacks on a host: capacity, conflicts, and the record. */
import type { HostFacts, DiskImageFact } from "../../../../../src/clients/host/facts/hostFacts";
import { makeOwnershipRecord } from "../../../../../src/base/ownership";
import { describeStack } from "../../../../../src/base/urn";
import {
  unreservedDiskMiB,
  findDiskShortages,
  memoryPeakWarning,
  findMemoryShortage,
} from "../../../../../src/provider/resources/hypervisor/capacity";
import { fileSystemOfPath } from "../../../../../src/provider/resources/shared/fileSystems";
import {
  tenanciesDigest,
  tenancyCoversCluster,
  otherTenancies,
  sharedTenancyName,
  makeSharedTenancy,
  tenancyMatchesWants,
} from "../../../../../src/provider/resources/hypervisor/hostRecords";
import {
  findTenancyConflicts,
  withCurrentImagePaths,
  type StackReservations,
} from "../../../../../src/provider/resources/hypervisor/reservations";
import { vmReservationSchema } from "../../../../../src/contract/resources/vm";
import type { VmWants } from "../../../../../src/contract/resources/vm";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";

const LAB = "urn:pulumi:lab::site::microvm:index:Hypervisor::hv1";
const PROD = "urn:pulumi:prod::site::microvm:index:Hypervisor::hv1";
const GIB = 1024;

const vm = (name: string, more: object = {}): VmWants =>
  vmReservationSchema.parse({ name, memoryMiB: GIB, ...more });
const disk = (image: string, sizeMiB: number): object => ({ volumes: [{ image, sizeMiB }] });
const prod = (...vms: VmWants[]): StackReservations[] => [{ urn: PROD, vms }];

function facts(...lines: string[]): HostFacts {
  const always = ["machine-id\t0123456789abcdef0123456789abcdef", "hostname\thv1", "clock\t1"];
  return parseHostFacts("hv1", [...always, "memory-kib\t4194304", ...lines, "probed"], 1);
}

const fileSystem = (device: string, place: string, freeMiB: number): string =>
  `file-system\t${device}\t${place}\t${freeMiB * 1024}`;
const image = (path: string, allocatedMiB: number, sizeMiB = allocatedMiB): string =>
  `image\t${path}\t${sizeMiB * 1024 ** 2}\t${allocatedMiB * 2048}`;
const record = (key: string, text: string): string => `record\t${key.replace("/", "\t")}\t${text}`;

describe("memory", () => {
  test("is sufficient up to the memory of the host", () => {
    const own = ["a", "b", "c", "d"].map((name) => vm(name));
    expect(findMemoryShortage(facts(), { own, others: [] })).toBeUndefined();
    expect(findMemoryShortage(facts(), { own: [...own, vm("e")], others: [] })).toBe(
      "the VMs need 5120 MiB of memory, the host has 4096 MiB",
    );
  });

  test("of other stacks is named with stack and VM", () => {
    const others = prod(vm("x", { memoryMiB: 2048 }), vm("y", { memoryMiB: 2048 }));
    expect(findMemoryShortage(facts(), { own: [vm("a")], others })).toBe(
      "the VMs need 5120 MiB of memory (1024 for this stack; " +
        "4096 for stack prod of project site: x 2048, y 2048), the host has 4096 MiB",
    );
  });

  test("that only other stacks require is not an error of this stack", () => {
    expect(
      findMemoryShortage(facts(), { own: [], others: prod(vm("x", { memoryMiB: 9e6 })) }),
    ).toBeUndefined();
  });
});

describe("the file system of a path", () => {
  const { fileSystems } = facts(
    fileSystem("/dev/a", "/", 1),
    fileSystem("/dev/b", "/var/lib", 1),
    fileSystem("/dev/c", "/var/lib/micro", 1),
    fileSystem("/dev/d", "/var/lib/microvms/kc1", 1),
    fileSystem("tmpfs", "/tmp", 1),
    fileSystem("/dev/e", "/tmp", 1),
  );

  test.each([
    ["/data/x.img", "/dev/a"],
    ["/var/lib/microvms/kc2/x.img", "/dev/b"],
    ["/var/lib/microvms/kc1/x.img", "/dev/d"],
    ["/var/lib/microvms/kc10/x.img", "/dev/b"],
    ["/tmp/x.img", "/dev/e"],
  ])("%s is %s", (path, device) => {
    expect(fileSystemOfPath(fileSystems, path)?.device).toBe(device);
  });

  test("is unknown without file systems", () => {
    expect(fileSystemOfPath([], "/x")).toBeUndefined();
  });
});

describe("disk", () => {
  const roots = [fileSystem("/dev/a", "/", 100), fileSystem("/dev/b", "/data", 1000)];
  const here = "/var/lib/microvms/kc1/a.img";

  test("is summed for each file system", () => {
    const both = { own: [vm("kc1", disk(here, 100)), vm("kc2", disk("/data/a.img", 1000))] };
    expect(findDiskShortages(facts(...roots), { ...both, others: [] })).toEqual([]);
    const more = { own: [vm("kc1", disk(here, 101)), vm("kc2", disk("/data/a.img", 1001))] };
    expect(findDiskShortages(facts(...roots), { ...more, others: [] })).toEqual([
      "the volumes need 101 MiB on the file system at /, which has room for 100 MiB",
      "the volumes need 1001 MiB on the file system at /data, which has room for 1000 MiB",
    ]);
  });

  test("that an image has allocated counts as available, on its own file system only", () => {
    const own = [vm("kc1", disk(here, 150))];
    expect(findDiskShortages(facts(...roots, image(here, 50)), { own, others: [] })).toEqual([]);
    expect(
      findDiskShortages(facts(...roots, image("/data/a.img", 50)), { own, others: [] }),
    ).toHaveLength(1);
  });

  test("that a renamed VM has allocated counts, although its images have not moved", () => {
    const own = [vm("kc9", disk("/var/lib/microvms/kc9/a.img", 500)), vm("kc2", disk("/b", 100))];
    const full = facts(...roots, image(here, 500));
    const present = withCurrentImagePaths(own, { kc9: "kc1" }, full);
    expect(findDiskShortages(full, { own: present, others: [] })).toEqual([]);
    expect(findDiskShortages(full, { own, others: [] })).toHaveLength(1);
    const moved = facts(image("/var/lib/microvms/kc9/a.img", 500));
    expect(withCurrentImagePaths(own, { kc9: "kc1" }, moved)).toEqual(own);
  });

  test("that is left excludes what the images there can still take", () => {
    const vms = [vm("kc1", disk(here, 80)), vm("kc2", disk("/data/a.img", 500))];
    expect(unreservedDiskMiB(facts(...roots, image(here, 50)), vms, "/var/lib/microvms")).toBe(70);
  });

  test("matters only if a volume is new or grows", () => {
    const demand = { own: [vm("kc1", disk(here, 500))], others: [] };
    expect(findDiskShortages(facts(...roots, image(here, 0, 500)), demand)).toEqual([]);
    expect(findDiskShortages(facts(...roots, image(here, 0, 499)), demand)).toHaveLength(1);
  });

  test("of one device is counted once, wherever it is mounted", () => {
    const mounts = [...roots, fileSystem("/dev/b", "/var/lib/microvms", 1000)];
    const own = [vm("kc1", disk(here, 600)), vm("kc2", disk("/data/a.img", 600))];
    expect(findDiskShortages(facts(...mounts), { own, others: [] })).toHaveLength(1);
    const apart = mounts.map((line) => line.replace("/dev/b", "tmpfs"));
    expect(findDiskShortages(facts(...apart), { own, others: [] })).toEqual([]);
  });

  test("of a remote file system is not known, and counts for no other one", () => {
    const mounts = [...roots, "file-system\tnas:/export\t/mnt\t"];
    const own = [vm("kc1", disk("/mnt/a.img", 5000)), vm("kc2", disk(here, 50))];
    expect(findDiskShortages(facts(...mounts), { own, others: [] })).toEqual([]);
  });

  test("of other stacks is named, if it is on the same file system", () => {
    const own = [vm("kc1", disk("/data/a.img", 600))];
    const others = prod(vm("x", disk("/data/x.img", 600)), vm("y", disk(here, 5000)));
    expect(findDiskShortages(facts(...roots), { own, others })).toEqual([
      "the volumes need 1200 MiB on the file system at /data " +
        "(600 for this stack; 600 for stack prod of project site: x 600), " +
        "which has room for 1000 MiB",
    ]);
    const theirs: [string, DiskImageFact][] = [...facts(image("/data/x.img", 300)).images];
    const grown = { ...facts(...roots), images: new Map(theirs) };
    expect(findDiskShortages(grown, { own, others })).toEqual([]);
  });
});

test("VMs without addresses, MACs and vsock CIDs do not conflict", () => {
  expect(findTenancyConflicts([vm("a"), vm("b")], prod(vm("c"), vm("d")))).toEqual([]);
});

test("each conflict is one line", () => {
  const more = { ip: "198.18.0.1", mac: "02:00:00:00:00:01", vsockCid: 3, ...disk("/a", 1) };
  expect(findTenancyConflicts([vm("a", more)], prod(vm("a", more)))).toHaveLength(5);
});

test("clusters conflict only by name, and not with a stack without one", () => {
  const others = (cluster?: string): StackReservations[] => [{ urn: PROD, vms: [], cluster }];
  expect(findTenancyConflicts([], others("production"), "production")).toEqual([
    "cluster production: its name is used by stack prod of project site",
  ]);
  expect(findTenancyConflicts([], others("production"), "staging")).toEqual([]);
  expect(findTenancyConflicts([], others(), "production")).toEqual([]);
  expect(findTenancyConflicts([], others())).toEqual([]);
});

test("a URN is shown as stack and project", () => {
  expect(describeStack(PROD)).toBe("stack prod of project site");
  expect(describeStack("nonsense")).toBe("nonsense");
});

describe("a shared claim", () => {
  const own = (text: string): string => record(`hosts/${sharedTenancyName(LAB)}`, text);
  const first = makeSharedTenancy(facts(), LAB, [vm("kc2"), vm("kc1")]);

  test("does not depend on the order of the VMs in the site", () => {
    expect(makeSharedTenancy(facts(), LAB, [vm("kc1"), vm("kc2")])).toBe(first);
    expect(tenancyMatchesWants(facts(own(first)), LAB, [vm("kc1"), vm("kc2")])).toBe(true);
    expect(tenancyMatchesWants(facts(own(first)), LAB, [vm("kc1")])).toBe(false);
  });

  test("names the cluster; one of an older version does not, and stays valid", () => {
    const older = makeOwnershipRecord(LAB, {
      shared: true,
      wants: [vm("kc1"), vm("kc2")],
      leaving: [],
    });
    expect(tenancyMatchesWants(facts(own(older)), LAB, [vm("kc1"), vm("kc2")])).toBe(true);
    expect(tenancyMatchesWants(facts(own(older)), LAB, [vm("kc1"), vm("kc2")], "production")).toBe(
      false,
    );
    const named = makeSharedTenancy(facts(), LAB, [], "production");
    expect(tenancyMatchesWants(facts(own(named)), LAB, [], "production")).toBe(true);
    const clusters = [older, named].map((text) => otherTenancies("hv1", facts(own(text)), PROD));
    expect(clusters.flat().map(({ cluster }) => cluster)).toEqual([undefined, "production"]);
    const covers = (lines: string[], before?: string): boolean =>
      tenancyCoversCluster(facts(...lines), LAB, "staging", before);
    expect([own(older), own(first), own(named)].map((line) => covers([line]))).toEqual([
      true,
      false,
      false,
    ]);
    expect(covers([own(makeSharedTenancy(facts(), LAB, [], "staging"))])).toBe(true);
    expect(covers([own(named)], "staging")).toBe(false);
  });

  test("that is missing covers the cluster of the last update", () => {
    const covers = (before?: string): boolean =>
      tenancyCoversCluster(facts(), LAB, "staging", before);
    expect([undefined, "production", "staging"].map((before) => covers(before))).toEqual([
      false,
      false,
      true,
    ]);
  });

  test("of different stacks has different files", () => {
    expect(sharedTenancyName(LAB)).not.toBe(sharedTenancyName(PROD));
    expect(sharedTenancyName(LAB)).toBe(
      sharedTenancyName(LAB.replace("Hypervisor::hv1", "Hypervisor::hv2")),
    );
  });

  test("keeps VMs that left the site until their records are gone", () => {
    const there = record("vms/kc2", makeOwnershipRecord(LAB, {}));
    const second = makeSharedTenancy(facts(own(first), there), LAB, [vm("kc1")]);
    const seen = (...lines: string[]): string[] =>
      otherTenancies("hv1", facts(own(second), ...lines), PROD).flatMap(({ vms }) =>
        vms.map(({ name }) => name),
      );
    expect(seen(there)).toEqual(["kc1", "kc2"]);
    expect(seen()).toEqual(["kc1"]);
    expect(seen(record("vms/kc2", makeOwnershipRecord(PROD, {})))).toEqual(["kc1"]);
    const third = makeSharedTenancy(facts(own(second), there), LAB, [vm("kc2")]);
    expect(tenancyMatchesWants(facts(own(third)), LAB, [vm("kc2")])).toBe(true);
    expect(third.match(/"kc2"/g)).toHaveLength(1);
  });

  test("of this stack before `pulumi stack rename` is not of another stack", () => {
    const renamed = record("hosts/shared-0", first);
    expect(otherTenancies("hv1", facts(renamed), LAB)).toEqual([]);
    expect(otherTenancies("hv1", facts(renamed), PROD)).toHaveLength(1);
  });

  test("that cannot be read is an error", () => {
    for (const text of ["{}", "{", makeOwnershipRecord(PROD, { wants: [{ name: 1 }] })]) {
      expect(() => otherTenancies("hv1", facts(record("hosts/shared-0", text)), LAB)).toThrow(
        "the tenancy of another stack cannot be read",
      );
    }
    expect(otherTenancies("hv1", facts(record("hosts/host", "{")), LAB)).toEqual([]);
  });

  test("changes the digest of the claims; other records do not", () => {
    const none = tenanciesDigest(facts());
    expect(tenanciesDigest(facts(record("vms/kc1", "{}")))).toBe(none);
    expect(tenanciesDigest(facts(own(first)))).not.toBe(none);
    const two = [own(first), record("hosts/host", "{}")];
    expect(tenanciesDigest(facts(...two))).toBe(tenanciesDigest(facts(...two.reverse())));
  });
});

describe("memory during a run, on a host with 4 GiB", () => {
  type Sizes = Record<string, number>;
  const vmsOf = (sizes: Sizes): VmWants[] =>
    Object.entries(sizes).map(([name, gib]) => vm(name, { memoryMiB: gib * GIB }));

  /** Only `a` and `b` run before. */
  function peak(before: Sizes, after: Sizes, more: object = {}, others = prod()) {
    const running = { active: "active", hasFlake: false, autostart: true, memoryPending: false };
    const host = { ...facts(), vms: new Map(["a", "b"].map((name) => [name, running])) };
    const plan = { wants: vmsOf(after), renamedVms: {}, checks: { memory: "require" as const } };
    return memoryPeakWarning(host, { ...plan, ...more }, vmsOf(before), others);
  }

  test.each<[Sizes, Sizes, object, RegExp]>([
    [{ a: 3 }, { a: 1, c: 2 }, {}, /5120 MiB.*room for 4096 MiB: c can .* of a is/],
    [{ a: 3 }, { c: 2 }, {}, /5120 MiB/],
    [{ a: 3, b: 1 }, { a: 1, b: 3 }, {}, /6144 MiB.*: b can/],
    [{ a: 2 }, { a: 1, c: 1 }, { memoryLimitMiB: 2048 }, /3072 MiB.*in the site is 2048/],
    [{ a: 3 }, { a: 1, c: 2 }, { stoppedVms: ["a"] }, /5120 MiB/],
    [{ a: 3, c: 1 }, { a: 1, c: 1 }, { memoryLimitMiB: 2048 }, /4096 MiB/],
  ])("%j to %j with %j is a warning", (before, after, more, text) => {
    expect(peak(before, after, more)).toMatch(text);
  });

  test.each<[Sizes, Sizes, object]>([
    [{ a: 3 }, { a: 1, c: 1 }, {}],
    [{ a: 3 }, { a: 1 }, { memoryLimitMiB: 1024 }],
    [{ a: 3 }, { c: 3 }, { renamedVms: { c: "a" } }],
    [{ a: 3 }, { a: 1, c: 2 }, { stoppedVms: ["c"] }],
    [{ c: 3 }, { d: 3 }, {}],
    [{ a: 3 }, { c: 3 }, { checks: { memory: "off" } }],
  ])("%j to %j with %j is none", (before, after, more) => {
    expect(peak(before, after, more)).toBeUndefined();
  });

  test("the claims of other stacks count", () => {
    expect(peak({ a: 2 }, { c: 2 }, {}, prod(vm("x")))).toContain("room for 3072 MiB");
  });
});
