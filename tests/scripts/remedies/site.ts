/**
 * Whole passes of a stack on a host in a sandbox, to follow remedies to an empty preview. Each test
 * begins with the running VM kc1 and its volume `var`.
 */
import * as fs from "node:fs";
import { HOST_CHECK_NAMES } from "../../../src/contract/names";
import { errorText } from "../../../src/base/errors";
import { SecretValue } from "../../../src/base/wire";
import type { WireMap } from "../../../src/base/wire";
import { MACHINE_ID, keyPair } from "../../grpc/scriptedHost";
import type { Operator } from "../../remedies/follow";
import { storePath } from "../operations";
import { Sandbox } from "../sandbox";
import { startSandboxHost } from "../sandboxHost";
import type { SandboxHost } from "../sandboxHost";
import { Stack } from "../stack";
import type { Program } from "../stack";

/** What differs from the first site. */
export interface Site {
  /** The provider's configuration of hv1. */
  host?: { maintenance?: true; forget?: true; retired?: true; port?: number; hostKey?: string };
  hypervisor?: WireMap;
  /** The inputs of its `NixosSystem`. Default: the site does not manage it. */
  system?: WireMap;
  /** Further hypervisors: their configuration, and their resources. */
  others?: { hosts: object; program: Program };
  machineId?: string;
  name?: string;
  renamedFrom?: string;
  /** null: the site has no VM. */
  vm?: WireMap | null;
  volumes?: Record<string, WireMap>;
}

export const OFF = Object.fromEntries(HOST_CHECK_NAMES.map((check) => [check, "off"]));
export const IMAGE = "/var/lib/microvms/kc1/var.img";
export const STOPPED = { running: false };
export const key = keyPair();

export let box: Sandbox;
export let host: SandboxHost;
export let stack: Stack;
export let operator: Operator<Site>;
/** Configures the provider of `stack` for a site, and returns its program. */
export let useSite: (site: Site) => Program;
let first: Stack["state"];

export function programOf(site: Site): Program {
  const { name = "kc1", renamedFrom, machineId = MACHINE_ID, volumes = { var: {} }, vm } = site;
  if (site.host?.forget) return {};
  const hv1 = { host: "hv1", bridge: "br0", nic: "eno1", checks: OFF, ...site.hypervisor };
  const program: Program = {
    ...(site.system && { "NixosSystem hv1": { host: "hv1", ...site.system } }),
    "Hypervisor hv1": hv1,
    ...site.others?.program,
  };
  if (vm === null) return program;
  const common = { host: "hv1", machineId, ...(renamedFrom !== undefined && { renamedFrom }) };
  for (const [volume, more] of Object.entries(volumes)) {
    const image = `/var/lib/microvms/${name}/${volume}.img`;
    const stated = { vm: name, name: volume, image, sizeMiB: 2, label: `kc1-${volume}` };
    program[`Volume ${name}-${volume}`] = { ...common, ...stated, ...more };
  }
  const system = { runner: storePath(name === "kc1" ? "a" : "b"), toplevel: storePath("system") };
  return { ...program, [`MicroVm ${name}`]: { ...common, name, ...system, ...vm } };
}

export function endpointOf({ ssh: { port, hostKey } }: SandboxHost): object {
  return { address: "127.0.0.1", port, user: "root", hostKey };
}

export function newStack(name: string): [Stack, Operator<Site>, (site: Site) => Program] {
  let current: Site = {};
  const own = new Stack(name, () => {
    const hosts = { hv1: { ...endpointOf(host), ...current.host }, ...current.others?.hosts };
    const privateKey = new SecretValue(key.privateKey);
    return { hosts: JSON.stringify(hosts), agent: "false", privateKey };
  });
  const use = (site: Site): Program => programOf((current = site));
  const up = (site: Site): Promise<void> => own.up(use(site));
  return [
    own,
    {
      up,
      refusal: (site) => up(site).then(() => Promise.reject(new Error("accepted")), errorText),
      expectEmptyPreview: async (site) => expect(await own.preview(use(site))).toEqual([]),
    },
    use,
  ];
}

export function useStack(): void {
  beforeAll(async () => {
    box = new Sandbox();
    host = await startSandboxHost(box, key.publicKey);
    for (const name of ["a", "b", "system"]) box.addToStore(storePath(name));
    [stack, operator, useSite] = newStack("lab");
    await operator.up({});
    const file = fs.openSync(box.moved(IMAGE), "r+");
    fs.writeSync(file, "precious", 4096);
    fs.closeSync(file);
    first = new Map(stack.state);
    box.save();
  });
  beforeEach(() => {
    box.restore();
    stack.restore(first);
  });
  afterAll(async () => {
    await host.ssh.stop();
    box.remove();
  });
}

export const expectData = (image = IMAGE): void =>
  expect(fs.readFileSync(box.moved(image)).subarray(4096, 4104).toString()).toBe("precious");
export const remove = (path: string) => (): void => fs.rmSync(box.path(path), { recursive: true });
export const withVar = (more: WireMap, vm: WireMap = {}): Site => ({
  vm,
  volumes: { var: more },
});

/** Makes `ip` print a text for some arguments, and nothing for others. */
export function answerIp(answers: Record<string, string>): void {
  const cases = Object.entries(answers).map(([words, text]) => `'${words}') echo '${text}' ;;`);
  box.stub("ip", `case "$*" in\n${cases.join("\n")}\nesac`);
}
