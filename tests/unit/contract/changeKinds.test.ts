/** The tables of contract/ are whole: keys of the site file, kinds of changes, and drift. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { NON_VM_DRIFT_FACTS } from "../../../dev/tools/schema/driftFacts";
import { VM_DRIFT_FACTS } from "../../../src/contract/changes/drift";
import { VM_CHANGE_EFFECTS, strongestVmEffect } from "../../../src/contract/changes/effects";
import { CHANGE_KINDS, changeKind, remedyForChange } from "../../../src/contract/changes/kinds";
import type { VmEffect } from "../../../src/contract/changes/effects";
import type { KindName } from "../../../src/contract/changes/kinds";
import { CHANGE_KIND_BY_SITE_KEY } from "../../../dev/tools/schema/changeKindsByKey";
import { changesPage } from "../../../dev/tools/schema/changesPage";
import { hypervisorResource } from "../../../src/provider/resources/hypervisor";
import { hypervisorRebootResource } from "../../../src/provider/resources/hypervisorReboot";
import { nixosSystemResource } from "../../../src/provider/resources/nixosSystem";
import { microVmResource } from "../../../src/provider/resources/microVm";
import { nixClosureResource } from "../../../src/provider/resources/nixClosure";
import { volumeResource } from "../../../src/provider/resources/volume";
import { parseSite } from "../../siteFiles";
import * as values from "../../grpc/inputs";
import { siteKeys } from "../site/keys";

const SITE = `
flake: path:.
profiles: { worker: { vcpu: 1, memory: 128MiB } }
hypervisors:
  hv1:
    address: 192.0.2.11
    ssh:
      hostKey: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIFVddpft3uvfFTe1YbhbebgnsAlax57h0p0jKK4+1kZ/
    nic: eno1
    hostIp: 192.0.2.11/24
vms:
  kw1: { hypervisor: hv1, profile: worker, ip: 192.0.2.31, mac: "02:00:00:00:00:31" }
`;

const KIND_NAMES = Object.keys(CHANGE_KINDS).filter(
  (name): name is KindName => name in CHANGE_KINDS,
);
const EFFECT_NAMES = Object.keys(VM_CHANGE_EFFECTS).filter(
  (name): name is VmEffect => name in VM_CHANGE_EFFECTS,
);

test("each key of the site file has a row, and each row a key", () => {
  const keys = siteKeys();
  expect(keys.length).toBeGreaterThan(100);
  expect(keys).toEqual(expect.arrayContaining(["vms.*", "vms.*.volumes.*.size", "flake"]));
  expect([...keys].sort()).toEqual(Object.keys(CHANGE_KIND_BY_SITE_KEY).sort());
});

describe("a key of a profile does what the same key of a VM does", () => {
  const VALUES: Readonly<Record<string, unknown>> = {
    vcpu: 3,
    memory: "3GiB",
    memoryTarget: "64MiB",
    startTimeout: "1m",
    switchTimeout: "1m",
    volumeTimeout: "1m",
    updatePolicy: "restart",
    writableStore: true,
    tap: { vhost: true },
    volumes: { var: { size: "1GiB" } },
    shares: { data: { source: "/srv/a", mountPoint: "/srv/b" } },
    network: { cidr: "192.0.2.0/25", gateway: "192.0.2.9", nameservers: ["192.0.2.8"] },
  };

  function modelWith(where: "profiles.worker" | "vms.kw1", key: string): unknown {
    const document = parseDocument(SITE);
    document.setIn([...where.split("."), key], document.createNode(VALUES[key]));
    return parseSite(document.toString(), "/site.yaml").vms;
  }

  test.each(Object.keys(VALUES))("%s", (key) => {
    expect(modelWith("profiles.worker", key)).toEqual(modelWith("vms.kw1", key));
    expect(modelWith("vms.kw1", key)).not.toEqual(parseSite(SITE, "/site.yaml").vms);
  });

  test("these are all of them, with the same kinds", () => {
    const ofProfiles = Object.keys(CHANGE_KIND_BY_SITE_KEY).filter((key) =>
      key.startsWith("profiles.*."),
    );
    const tops = new Set(ofProfiles.map((key) => key.split(".")[2]));
    expect([...tops].sort()).toEqual(Object.keys(VALUES).sort());
    for (const key of ofProfiles) {
      expect(CHANGE_KIND_BY_SITE_KEY[key.replace("profiles", "vms")]).toBe(
        CHANGE_KIND_BY_SITE_KEY[key],
      );
    }
  });
});

test("each kind of change is that of a key, or of drift", () => {
  const ofKeys = new Set(Object.values(CHANGE_KIND_BY_SITE_KEY));
  expect(KIND_NAMES.filter((name) => !ofKeys.has(name))).toEqual(["tap", "tapMissing"]);
});

test("what is refused has a remedy", () => {
  const refused = KIND_NAMES.filter((name) => {
    const { vms, otherwise } = changeKind(name);
    return [...Object.values(vms), otherwise].includes("refused");
  });
  expect(refused).not.toEqual([]);
  for (const name of refused) {
    expect([name, remedyForChange(name)]).toEqual([name, expect.stringMatching(/\w.*\.$/)]);
  }
});

test("the strongest effect wins", () => {
  expect(strongestVmEffect([])).toBe("nothing");
  for (const [index, effect] of EFFECT_NAMES.entries()) {
    const weaker = EFFECT_NAMES.slice(0, index);
    expect(strongestVmEffect([...weaker, effect, ...weaker])).toBe(effect);
  }
});

test("what cannot change is what the resources refuse, with the table's remedy", () => {
  for (const property of ["image", "fsType", "vm", "name"] as const) {
    expect(volumeResource.immutable[property]).toBe(remedyForChange("volumeFixed"));
  }
});

describe("drift", () => {
  const foreign = "owned by urn:pulumi:other::p::t::n";
  /** A state in which everything drifted, and inputs that want everything else. */
  const all: Readonly<Record<string, [readonly string[], string[]]>> = {
    MicroVm: [
      microVmResource.mirrored,
      [
        ...vmDrift({ running: true, stale: true, system: values.storePath("c"), taps: ["none"] }),
        ...vmDrift({ running: false, guestHostKey: "" }),
      ],
    ],
    Volume: [
      volumeResource.mirrored,
      [foreign, "owned"].flatMap((ownership) =>
        volumeResource.drift(
          volumeResource.inputs.parse(values.volume),
          volumeResource.outputs.parse({ sizeMiB: 1, status: "x", ownership, content: "x" }),
        ),
      ),
    ],
    NixClosure: [
      nixClosureResource.mirrored,
      nixClosureResource.drift(
        nixClosureResource.inputs.parse(values.closure),
        nixClosureResource.outputs.parse({ paths: {}, ownership: foreign }),
      ),
    ],
    Hypervisor: [
      hypervisorResource.mirrored,
      hypervisorResource.drift(
        hypervisorResource.inputs.parse(values.hypervisor),
        hypervisorResource.outputs.parse({
          machineId: "",
          hostname: "",
          verdicts: { kvm: "failed" },
          networkFaults: ["there is no bridge br-own"],
          ownership: foreign,
        }),
      ),
    ],
    NixosSystem: [
      nixosSystemResource.mirrored,
      nixosSystemResource.drift(
        nixosSystemResource.inputs.parse({
          host: "hv1",
          drvPath: values.storePath("system.drv"),
          toplevel: values.storePath("system"),
          rebootPolicy: "ifRequired",
        }),
        nixosSystemResource.outputs.parse({
          machineId: "",
          toplevel: "",
          booted: "",
          profile: "",
          rebootRequired: true,
          status: "switching",
          rolledBack: "",
          ownership: foreign,
        }),
      ),
    ],
    HypervisorReboot: [
      hypervisorRebootResource.mirrored,
      hypervisorRebootResource.drift(
        hypervisorRebootResource.inputs.parse({
          host: "hv1",
          toplevel: values.storePath("system"),
        }),
        { machineId: "", toplevel: "", bootHash: "", rebootRequired: true },
      ),
    ],
  };

  function vmDrift(more: object): string[] {
    const state = microVmResource.outputs.parse({
      runner: "",
      toplevel: "",
      restart: "",
      booted: "",
      running: false,
      stale: false,
      autostart: false,
      guestHostKey: "x",
      ownership: foreign,
      status: "starting",
      memoryTargetMiB: 1,
      memoryPending: true,
      closedNetworks: ["10.244.0.0/16"],
      openTaps: ["vm-kw1"],
      ...more,
    });
    return microVmResource.drift(
      microVmResource.inputs.parse({ ...values.vm, bridge: "br0" }),
      state,
    );
  }

  const tables: Readonly<Record<string, object>> = {
    MicroVm: VM_DRIFT_FACTS,
    ...NON_VM_DRIFT_FACTS,
  };
  test.each(Object.keys(tables))("of a %s is what the table lists, and no more", (type) => {
    const [mirrored = [], compared = []] = all[type] ?? [];
    const named = compared.map((property) =>
      property.replace(/^paths\..*/, "paths.KEY").replace(/^verdicts\..*/, "verdicts.CHECK"),
    );
    expect([...new Set([...mirrored, ...named])].sort()).toEqual(
      Object.keys(tables[type] ?? {}).sort(),
    );
  });
});

test("docs/changes.md is fresh: npm run schema", () => {
  const file = join(__dirname, "..", "..", "..", "docs", "changes.md");
  expect(readFileSync(file, "utf8")).toBe(changesPage());
});
