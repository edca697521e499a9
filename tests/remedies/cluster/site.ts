/** Takes a site through its rules and the program, to the inputs of its VMs and its cluster. */
import { createHash } from "node:crypto";
import * as pulumi from "@pulumi/pulumi";
import { Document } from "yaml";
import { clusterJson, providerHostsJson } from "../../../components/providerInputs";
import type { Machine } from "../../../src/evaluation/evaluate";
import { flakeSiteMismatches } from "../../../src/evaluation/output";
import { isController } from "../../../src/contract/names";
import { toPropertyMap } from "../../../src/base/wire";
import type { WireMap } from "../../../src/base/wire";
import type { SiteModel, VmModel } from "../../../src/site/model";
import { MACHINE_ID } from "../../grpc/scriptedHost";
import type { Program } from "../../scripts/stack";
import { parseSite } from "../../siteFiles";
import { registerSite } from "../../unit/components/registrations";
import { HOST_KEY } from "../../k0s/machines";
import type { System } from "../../k0s/machines";

const RECIPIENT = "age1gc07srlaqx99zfrjmupahx6yv94u69y62r9wq60a9saxh4tprqgqwwqtlz";

/** Runner -> its system. */
export const STORE = new Map<string, System>();

/**
 * Path of a key -> its value. Undefined removes the key. Two paths are no keys. `flakeK0s`: the
 * minor version of k0s that the flake has, whatever the site asks for. `flakeLock`: its inputs.
 */
export type Site = Record<string, unknown>;

/** kc1 is 198.18.0.21, and kw1 is 198.18.0.31. */
export const ipOf = (name: string): string =>
  `198.18.0.${name.startsWith("kc") ? 2 : 3}${name.slice(2)}`;

/** Controllers `kcN` and workers `kwN`, on hv1. */
export function members(...names: string[]): Site {
  const vm = (name: string) => ({
    hypervisor: "hv1",
    vcpu: 1,
    memory: "2GiB",
    ip: ipOf(name),
    mac: `02:00:00:00:00:${ipOf(name).slice(-2)}`,
    volumes: { var: { size: "8GiB", mountPoint: "/var" } },
    role: name.startsWith("kc") ? "controller" : "worker",
  });
  return Object.fromEntries(names.map((name) => [`vms.${name}`, vm(name)]));
}

function textOf(site: Site): string {
  const host = (ip: string) => ({
    address: ip,
    ssh: { hostKey: HOST_KEY },
    nic: "eno1",
    hostIp: `${ip}/24`,
  });
  const document = new Document({
    flake: "path:/flake",
    hypervisors: { hv1: host("198.18.0.11"), hv2: host("198.18.0.12") },
    cluster: {
      name: "production",
      k0sVersion: "1.36",
      api: { endpoint: ipOf("kc1") },
      backup: { recipients: [RECIPIENT] },
    },
  });
  for (const [key, value] of Object.entries(site)) {
    const path = key.split(".");
    // A key of a VM that the site has removed.
    if (path[0] === "vms" && path.length > 2 && !document.hasIn(path.slice(0, 2))) continue;
    if (value !== undefined) document.setIn(path, document.createNode(value));
    else if (document.hasIn(path)) document.deleteIn(path);
  }
  document.delete("flakeK0s");
  document.delete("flakeLock");
  return document.toString();
}

const hashOf = (value: unknown): string =>
  createHash("md5").update(JSON.stringify(value)).digest("hex").replaceAll("e", "z");

/** What a flake would build. Only a VM with nameservers can switch its system live. */
function build({ cluster }: SiteModel, vm: VmModel, { flakeK0s, flakeLock }: Site): Machine {
  const { name, role, ip: address, hostName, nameservers } = vm;
  const k0s = cluster &&
    role && {
      role,
      version: `${typeof flakeK0s === "string" ? flakeK0s : cluster.k0sVersion}.3+k0s.2`,
      names: isController(role) ? [cluster.endpoint, ...cluster.sans] : [],
      podCIDR: cluster.podNetwork,
      serviceCIDR: cluster.serviceNetwork,
    };
  const mounts = [...vm.volumes.map((one) => [one.name, one.mountPoint]), ...vm.shares];
  const hardware = hashOf([vm.memoryMiB, mounts]);
  const system = { hardware, address, hostName, nameservers, ...(k0s && { k0s }) };
  const derivation = (what: string) => {
    const outPath = `/nix/store/${hashOf([system, flakeLock])}-${name}-${what}`;
    return { outPath, drvPath: `${outPath}.drv` };
  };
  const [runner, toplevel] = [derivation("runner"), derivation("system")];
  STORE.set(runner.outPath, { ...system, toplevel: toplevel.outPath });
  return {
    ...{ runner, toplevel, hardware, closureInfo: derivation("info") },
    ...{ liveSwitch: nameservers.length > 0, packages: {}, warnings: [] },
    ...(k0s && { k0s: { version: k0s.version, unit: hashOf(k0s), configuration: "c" } }),
  };
}

export interface Registered {
  config: WireMap;
  program: Program;
  /** For VMs with `import: true`. */
  imports: Map<string, { id: string; ignored: string[] }>;
}

/** The SDK takes a stack trace for each promise, and Jest maps each one to its sources. */
async function requestsOf(model: SiteModel, machines: Record<string, Machine>) {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    const all = await registerSite(model, undefined, false, undefined, undefined, machines);
    await pulumi.runtime.disconnect();
    return all.requests;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

const known = new Map<string, Promise<Registered>>();

/** Rejects with the faults of the site. */
export function register(site: Site): Promise<Registered> {
  const key = `${textOf(site)}${hashOf([site["flakeK0s"], site["flakeLock"]])}`;
  const registered = known.get(key) ?? registerAnew(site);
  known.set(key, registered);
  return registered;
}

async function registerAnew(site: Site): Promise<Registered> {
  const model = parseSite(textOf(site), "/site.yaml");
  const built = model.vms.map((vm) => [vm.name, build(model, vm, site)] as const);
  const machines = Object.fromEntries(built);
  const [fault] = flakeSiteMismatches(
    { version: 1, machines, hypervisors: {}, warnings: [] },
    model,
  );
  if (fault !== undefined) throw new Error(fault);
  const requests = await requestsOf(model, machines);
  const cluster = clusterJson(model);
  const config = {
    hosts: providerHostsJson(model.hypervisors),
    ...(cluster !== undefined && { cluster }),
  };
  const registered: Registered = { config, program: {}, imports: new Map() };
  for (const type of ["MicroVm", "K0sCluster", "K0sNode"]) {
    for (const request of requests.filter((one) => one.getType() === `microvm:index:${type}`)) {
      const key = `${type} ${request.getName()}`;
      const inputs = toPropertyMap(request.getObject()?.toJavaScript() ?? {});
      registered.program[key] = { ...inputs, ...("host" in inputs && { machineId: MACHINE_ID }) };
      const [id, ignored] = [request.getImportid(), request.getIgnorechangesList()];
      if (id !== "") registered.imports.set(key, { id, ignored });
    }
  }
  return registered;
}
