/** A root volume, a writable store, PCI devices and vhost-net in the site file. */
import { z } from "zod";
import { renderSiteJson } from "../../../../src/site/siteJson";
import { parseSite } from "../../../siteFiles";
import { SITE, faultsOf } from "../cases";

const PLAIN = SITE.replace("    memoryTarget: 512MiB\n", "");
const withKeys = (keys: string, text = PLAIN): string =>
  text.replace("vsockCid: 32", keys.replaceAll("\n", "\n    "));
const jsonOf = (text: string): string => renderSiteJson(parseSite(text, "x"));
const sliceOf = (text: string): unknown =>
  z.object({ machines: z.object({ kw2: z.unknown() }) }).parse(JSON.parse(jsonOf(text))).machines
    .kw2;

test("the keys reach site.json, with addresses as Linux names them", () => {
  const keys = `volumes: { root: { size: 1GiB, mountPoint: / } }
writableStore: true
tap: { vhost: true }
pciDevices: [0A:00.1, "10000:e1:00.0", 01:00.0]`;
  expect(sliceOf(withKeys(keys))).toMatchObject({
    volumes: [{ name: "root", mountPoint: "/", label: "kw2-root" }, { name: "var" }],
    writableStore: true,
    vhost: true,
    pciDevices: ["0000:01:00.0", "0000:0a:00.1", "10000:e1:00.0"],
  });
});

test("what is off leaves site.json as it was, also against the profile", () => {
  const off = "writableStore: false\ntap: { vhost: false }\npciDevices: []";
  const profile = PLAIN.replace(
    "vcpu: 1",
    "vcpu: 1\n    writableStore: true\n    tap: { vhost: true }",
  );
  expect(sliceOf(withKeys(off, profile))).toEqual(sliceOf(withKeys("")));
  expect(jsonOf(PLAIN)).not.toMatch(/writableStore|vhost|pciDevices/);
});

const GPU = "pciDevices: [01:00.0]";
const layer = (path: string): string => `{ source: /srv, mountPoint: ${path}, readOnly: true }`;

test.each(
  [
    [
      withKeys("pciDevices: [10de:2684]"),
      "vms.kw2.pciDevices[0]: is not a PCI address; write it as",
    ],
    [withKeys("pciDevices: [01:20.0]"), "vms.kw2.pciDevices[0]: is not a PCI address"],
    [withKeys("pciDevices: [01:00.0, 0000:01:00.0]"), "vms.kw2.pciDevices: has 0000:01:00.0 twice"],
    [
      withKeys(GPU).replace("vsockCid: 31", GPU),
      "vms.kw2.pciDevices: PCI device 0000:01:00.0 is already used by vms.kw1",
    ],
    [PLAIN.replace("vcpu: 1", `vcpu: 1\n    ${GPU}`), "profiles.worker.pciDevices: "],
    [withKeys(`${GPU}\nmemoryTarget: 512MiB`), "vms.kw2.memoryTarget: kw2 has pciDevices"],
    [withKeys(GPU, SITE), "profiles.worker.memoryTarget: kw2 has pciDevices"],
    [withKeys("writableStore: /nix/.rw-store"), "vms.kw2.writableStore: "],
    [withKeys("tap: { vhost: fast }"), "vms.kw2.tap.vhost: "],
    [
      withKeys(`writableStore: true\nshares: { s: ${layer("/nix/.rw-store/store")} }`),
      "vms.kw2.shares.s.mountPoint: with writableStore, nothing can be mounted below",
    ],
    [
      withKeys(`writableStore: true\nshares: { s: ${layer("/nix/.rw-store")} }`),
      "vms.kw2.shares.s.readOnly: with writableStore, the guest writes to /nix/.rw-store",
    ],
    [
      withKeys("volumes: { var: { mountPoint: / }, root: { size: 1GiB, mountPoint: / } }"),
      "mount point / is already used",
    ],
    [
      withKeys("volumes: { root: { size: 1GiB, mountPoint: /, fsType: none } }"),
      "the volume root has a mountPoint but no file system",
    ],
  ].map(([text = "", fault = ""]) => [fault, text]),
)("one fault: %s", (fault, text) => {
  const faults = faultsOf(text);
  expect(faults).toEqual([expect.stringContaining(fault)]);
  expect(faults[0]).toMatch(/^stacks\/x\.yaml:\d+:\d+ \S+: .+; .+/);
});
