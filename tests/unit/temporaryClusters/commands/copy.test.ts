/** The parts of `copy` that need no Pulumi. tests/lab/cli/copies.test.ts has the commands. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { localConfigSchema } from "../../../../src/base/configSchema";
import { printable } from "../../../../src/base/printable";
import { printableShellWord } from "../../../../src/base/shell";
import {
  findRemovalHosts,
  addHostsFromState,
} from "../../../../src/temporaryClusters/commands/hosts";
import {
  isHistoryRewritten,
  whyLeftoversMustStay,
} from "../../../../src/temporaryClusters/commands/take";
import { tenancyLeaseFields, tenancyLeaseLabel } from "../../../../components/lifetime";

test.each(["pr-17", "it's $(echo x) `y` *", "~", "a\nb\u001b[2J\u202e1'é😀"])(
  "the holder %j is printable, and a shell reads it back",
  (holder) => {
    expect(printable(printableShellWord(holder))).toBe(printableShellWord(holder));
    expect(execFileSync("bash", ["-c", `printf %s ${printableShellWord(holder)}`]).toString()).toBe(
      holder,
    );
  },
);

test.each([
  ["", /without a holder/],
  ['held by "b" until 2999-01-01T00:00:00Z', /only that holder/],
  ['held by "a" until 2999-01-01T00:00:00Z', /^free/],
  ['held by "b" until 2001-01-01T00:00:00Z', /^free/],
])("a copy on a host, without a stack and with the lease %j: %s", (lease, expected) => {
  const wanted = { stack: "dev-1", number: 1, lease: { holder: "a", expires: "" } };
  expect(
    whyLeftoversMustStay({ host: "hv1", hasLease: true, paths: [], lease }, wanted) ?? "free",
  ).toMatch(expected);
});

test.each(["x".repeat(201), 'a" until 2001-01-01T00:00:00Z', "a\n\u202e<{%"])(
  "only the holder %j recognizes its copy on a host",
  (holder) => {
    const settings = { lease: { holder, expires: "2999-01-01T00:00:00Z" } };
    const { leaseHolderSha256: holderSha256, leaseExpires: expires } = tenancyLeaseFields(settings);
    const lease = tenancyLeaseLabel(settings) ?? "";
    const objects = { host: "hv1", hasLease: true, paths: [], lease, holderSha256, expires };
    const reasonFor = (one: string): string | undefined =>
      whyLeftoversMustStay(objects, {
        stack: "dev-1",
        number: 1,
        lease: { holder: one, expires: "" },
      });
    expect(reasonFor(holder)).toBeUndefined();
    expect(reasonFor(holder.slice(0, -1))).toContain("only that holder");
  },
);

const host = (last: number, key: string) => ({
  address: `192.0.2.${last}`,
  user: "root",
  hostKey: `ssh-ed25519 ${key}`,
});

describe("the hosts of a removal", () => {
  const hosts = { hv1: host(1, "A"), hv2: host(2, "B") };
  const resource = (type: string, inputs: object) => ({
    urn: `urn:pulumi:dev-1::site::${type}::a`,
    type,
    inputs,
  });
  const provider = resource("pulumi:providers:microvm", { hosts: JSON.stringify(hosts) });
  const claim = (name: string, wants: object[]) =>
    resource("microvm:index:Hypervisor", { host: name, wants, copyOf: "dev" });
  const state = (resources: object[], pending: object[] = []): string =>
    JSON.stringify({ deployment: { resources, pending_operations: pending } });
  const deployed = state([provider, claim("hv1", [{ name: "web" }]), claim("hv2", [])]);

  test("come from the state, and only those with VMs must answer", () => {
    const expected = { hosts: ["hv1", "hv2"], required: ["hv1"], isTemporary: true };
    expect(findRemovalHosts(deployed, undefined)).toMatchObject(expected);
  });

  test("have the names of the site, whose other hosts are not visited", () => {
    const site = localConfigSchema.parse({ hosts: { moved: host(9, "A"), hv3: host(3, "C") } });
    const visits = findRemovalHosts(deployed, site);
    expect(visits.hosts.sort()).toEqual(["hv2", "moved"]);
    expect(visits.required).toEqual(["moved"]);
  });

  test("must answer after an interrupted operation, and for a lasting stack", () => {
    const pending = { resource: claim("hv2", [{ name: "web" }]) };
    expect(findRemovalHosts(state([provider], [pending]), undefined).required).toEqual(["hv2"]);
    const lasting = resource("microvm:index:Hypervisor", { host: "hv1", wants: [] });
    const expected = { required: ["hv1"], isTemporary: false };
    expect(findRemovalHosts(state([provider, lasting]), undefined)).toMatchObject(expected);
  });

  test("need not answer if nothing was deployed", () => {
    const expected = { hosts: ["hv1", "hv2"], required: [] };
    expect(findRemovalHosts(state([]), localConfigSchema.parse({ hosts }))).toMatchObject(expected);
    expect(findRemovalHosts(state([]), undefined).hosts).toEqual([]);
  });
});

test("a removal knows each machine of the checkout and of the state once", () => {
  const site = localConfigSchema.parse({ hosts: { hv1: host(1, "A"), hv2: host(2, "B") } });
  const hosts = { hv1: host(1, "rotated"), moved: host(9, "B"), hv2: host(3, "C") };
  const recorded = localConfigSchema.parse({ hosts, identityFiles: ["/of/a/runner"] });
  const config = addHostsFromState(site, recorded);
  expect(config.hosts).toEqual({ ...site.hosts, "hv2-of-the-copy": recorded.hosts["hv2"] });
  expect(config.identityFiles).toEqual([]);
});

test("a history without the deployed commit is rewritten, unless it is shallow", async () => {
  const place = mkdtempSync(join(tmpdir(), "pulumi-microvm-history-"));
  const identity = ["-c", "user.name=a", "-c", "user.email=a@example.org"];
  const git = (...words: string[]): string =>
    execFileSync("git", ["-C", place, ...identity, ...words], { encoding: "utf8" }).trim();
  const commit = (...words: string[]): string => {
    git("commit", "--quiet", "--allow-empty", "--no-gpg-sign", "-m", ...words);
    return git("rev-parse", "HEAD");
  };
  try {
    git("init", "--quiet");
    const [first, second, amended] = [commit("1"), commit("2"), commit("3", "--amend")];
    git("clone", "--quiet", "--depth=1", `file://${place}`, "shallow");
    expect(await isHistoryRewritten(place, first, amended)).toBe(false);
    expect(await isHistoryRewritten(place, second, amended)).toBe(true);
    expect(await isHistoryRewritten(place, "1".repeat(40), amended)).toBe(true);
    expect(await isHistoryRewritten(join(place, "shallow"), first, amended)).toBe(false);
    const object = join(place, ".git/objects", first.slice(0, 2), first.slice(2));
    rmSync(object);
    writeFileSync(object, "damaged");
    await expect(isHistoryRewritten(place, first, amended)).rejects.toThrow("cannot tell whether");
  } finally {
    rmSync(place, { recursive: true });
  }
});
