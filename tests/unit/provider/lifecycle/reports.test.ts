/** Messages that a pass reports once: failures of a whole host, and log lines. */
import { ProviderError } from "../../../../src/base/errors";
import { parseHostFacts } from "../../../../src/clients/host/facts/hostFacts";
import { ReportedHostFailures } from "../../../../src/clients/host/failures";
import { deduplicateLog, silentLog } from "../../../../src/base/log";
import { makeOwnershipRecord, ownershipRecordPrefix } from "../../../../src/base/ownership";
import { nixClosureResource } from "../../../../src/provider/resources/nixClosure";
import { volumeResource } from "../../../../src/provider/resources/volume";
import { withPulumiLifecycle } from "../../../../src/provider/lifecycle/lifecycle";
import { contextOf } from "../context";

const LINES = ["hostname\th", "clock\t1", "memory-kib\t1", "disk-free-kib\t1", "probed"];
const FACTS = parseHostFacts("h", [`machine-id\t${"0".repeat(32)}`, ...LINES], 1);
const IMAGE_LINES = ["image\t/i\t1048576\t0", "identity\t/i\t1:2:3\t4"];
const urn = (type: string, name: string): string =>
  `urn:pulumi:s::p::a:b:C$microvm:index:${type}::${name}`;

test("an unreachable host is reported once in full, and the other errors refer to it", () => {
  const failures = new ReportedHostFailures();
  const make = (host: string) =>
    new ProviderError(
      "unreachable",
      `${host} (192.0.2.11:22): cannot be reached: timeout`,
      "Check it.",
    );
  const first = make("hv1");
  expect(failures.shorten(urn("Hypervisor", "hv1"), first)).toBe(first);
  expect(failures.shorten(urn("MicroVm", "kw1"), make("hv1"))).toHaveProperty(
    "message",
    "hv1 cannot be reached: see the error of Hypervisor hv1",
  );
  const again = make("hv1");
  expect(failures.shorten(urn("Hypervisor", "hv1"), again)).toBe(again);
  const other = make("hv2");
  expect(failures.shorten(urn("MicroVm", "kw1"), other)).toBe(other);
});

test("an error of one resource is always reported in full", () => {
  const failures = new ReportedHostFailures();
  for (const name of ["kw1", "kw2"]) {
    const error = new ProviderError("operation", "hv1: doing: no space");
    expect(failures.shorten(urn("MicroVm", name), error)).toBe(error);
  }
});

test("all calls of one process share the report, also a refresh and a removal", async () => {
  const context = contextOf(urn("NixClosure", "kw1"));
  // A cancelled call would fail with another error.
  const what = "h (192.0.2.1:22): cannot be reached: timeout";
  const unreachable = () => Promise.reject(new ProviderError("unreachable", what));
  jest.spyOn(context.pool.get("h"), "read").mockImplementation(unreachable);
  jest.spyOn(context.pool.get("h"), "operate").mockImplementation(unreachable);
  const machineId = "0".repeat(32);
  const closure = { host: "h", machineId, name: "kw1", roots: {} };
  const image = {
    host: "h",
    machineId,
    vm: "kw1",
    name: "var",
    image: "/i",
    sizeMiB: 1,
    label: "l",
  };
  const read = withPulumiLifecycle(nixClosureResource).read(context, "h/kw1", closure, {});
  await expect(read).rejects.toMatchObject({ reasons: [what] });
  const other = { ...context, urn: urn("Volume", "kw1-var") };
  await expect(
    withPulumiLifecycle(volumeResource).read(other, "h/kw1.var", image, {}),
  ).rejects.toMatchObject({
    reasons: ["h cannot be reached: see the error of NixClosure kw1"],
  });
  await expect(withPulumiLifecycle(volumeResource).remove(other, image, {})).rejects.toThrow(
    "see the error of NixClosure",
  );
});

test("a line is logged once for each resource", () => {
  const lines: string[] = [];
  const log = deduplicateLog({
    ...silentLog,
    warning: (of, text) => lines.push(`warning ${of} ${text}`),
    info: (of, text) => lines.push(`info ${of} ${text}`),
  });
  for (const name of ["a", "b", "a"]) {
    log.warning(name, "skew");
    log.info(name, "restarts");
  }
  expect(lines).toEqual(["warning a skew", "info a restarts", "warning b skew", "info b restarts"]);
});

test.each([
  ["retain", "has", "was kept (onDelete: retain)"],
  ["trash", "has", "was moved to the trash (onDelete: trash)"],
  ["delete", "has", "was deleted (onDelete: delete)"],
  ["delete", "has lost", "was not changed: its record on the host was lost, so nothing shows who"],
  ["retain", "has as never created", "had not been created yet"],
])(
  "the removal of a volume with onDelete %s, whose record the host %s: the image %s",
  async (onDelete, has, fate) => {
    const lines: string[] = [];
    const keep = (_: string, text: string): void => void lines.push(text);
    const context = contextOf("u", { info: keep, warning: keep });
    const record = ownershipRecordPrefix("u", {
      image: "/i",
      fsType: "ext4",
      label: "l",
      onDelete,
    });
    const texts = {
      has: `${record}ready"}`,
      "has as never created": `${record}creating","bytes":0}`,
    };
    const text = Object.entries(texts).find(([key]) => key === has)?.[1];
    const records = new Map([["hosts/host", makeOwnershipRecord("u", {})]]);
    if (text !== undefined) records.set("volumes/kw1.var", text);
    jest.spyOn(context.pool.get("h"), "read").mockResolvedValue({ ...FACTS, records });
    jest.spyOn(context.pool.get("h"), "operate").mockResolvedValue(FACTS);
    const inputs = { host: "h", machineId: "0".repeat(32), vm: "kw1", name: "var", image: "/i" };
    await withPulumiLifecycle(volumeResource).remove(
      context,
      { ...inputs, sizeMiB: 1, label: "l", onDelete },
      {},
    );
    expect(lines.join()).toContain(`h: the image /i of kw1.var ${fate}`);
  },
);

test.each([
  ["delete", [{ kind: "image", urn: "u", identity: "1:2:3" }]],
  ["retain", []],
])("a refresh of a volume with onDelete %s reports which file would go", async (onDelete, all) => {
  const notice = jest.fn<undefined, [{ kind: string }]>();
  const context = contextOf("u", { notice });
  const facts = parseHostFacts("h", [`machine-id\t${"0".repeat(32)}`, ...LINES, ...IMAGE_LINES], 1);
  jest.spyOn(context.pool.get("h"), "read").mockResolvedValue(facts);
  const inputs = { host: "h", machineId: "0".repeat(32), vm: "kw1", name: "var", image: "/i" };
  const volume = { ...inputs, sizeMiB: 1, label: "l", onDelete };
  await withPulumiLifecycle(volumeResource).read(context, "h/kw1.var", volume, {});
  expect(notice.mock.calls.flat().filter(({ kind }) => kind === "image")).toEqual(all);
});

test("a destroy does not call an image kept, because the hypervisor may erase it", async () => {
  const lines: string[] = [];
  const context = contextOf("u", { info: (_, text) => void lines.push(text) });
  const record = ownershipRecordPrefix("u", {
    image: "/i",
    fsType: "ext4",
    label: "l",
    onDelete: "retain",
  });
  const records = new Map([["volumes/kw1.var", `${record}ready"}`]]);
  records.set("hosts/host", makeOwnershipRecord("u", {}));
  jest.spyOn(context.pool.get("h"), "read").mockResolvedValue({ ...FACTS, records });
  jest.spyOn(context.pool.get("h"), "operate").mockResolvedValue(FACTS);
  const inputs = { host: "h", machineId: "0".repeat(32), vm: "kw1", name: "var", image: "/i" };
  const image = { ...inputs, sizeMiB: 1, label: "l", onDelete: "retain" };
  await withPulumiLifecycle(volumeResource).remove({ ...context, hasProgram: false }, image, {});
  expect(lines).toEqual([
    expect.stringMatching(/kw1\.var stays \(onDelete: retain\), unless .* onDestroy: erase/),
  ]);
});
