/** A stack with the VM kc1 on two hosts in sandboxes. Each test begins with kc1 running on hv1. */
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { storePath } from "./operations";
import { IMAGE, OFF } from "./remedies/site";
import { Stack } from "./stack";
import type { Program } from "./stack";
import { MACHINE_IDS, TwoHosts } from "./twoHosts";
import type { HostName } from "./twoHosts";

export const hosts = new TwoHosts();
export const stack = new Stack("lab", () => hosts.config());
export const { hv1, hv2 } = hosts.boxes;
const NAMES = ["hv1", "hv2"] as const;
const IN_ETC = "microvms/kc1/etc/written";
let newest = "";

export function siteWith(host: HostName, movedFrom?: HostName, running = true): Program {
  const place = { host, machineId: MACHINE_IDS[host], ...(movedFrom && { movedFrom }) };
  const volume = { image: IMAGE, sizeMiB: 2 };
  const hypervisor = (name: string) => ({
    ...{ host: name, bridge: "br0", nic: "eno1", checks: OFF },
    wants: name === host ? [{ name: "kc1", memoryMiB: 1, volumes: [volume] }] : [],
    ...(movedFrom && { movedVms: { kc1: movedFrom } }),
  });
  const system = { runner: storePath("a"), toplevel: storePath("system") };
  return {
    "Hypervisor hv1": hypervisor("hv1"),
    "Hypervisor hv2": hypervisor("hv2"),
    "Volume kc1-var": { ...place, ...volume, vm: "kc1", name: "var", label: "kc1-var" },
    "MicroVm kc1": { ...place, ...system, name: "kc1", running },
  };
}

export const FIRST = siteWith("hv1");
export const MOVED = siteWith("hv2", "hv1");

export const runningOn = (): HostName[] =>
  NAMES.filter((name) => fs.existsSync(hosts.boxes[name].path("units/microvm@kc1.service")));

/** The guest writes to its volume and to its /etc. */
export function write(host: HostName, text: string): void {
  const box = hosts.boxes[host];
  newest = text.padEnd(16);
  const file = fs.openSync(box.moved(IMAGE), "r+");
  fs.writeSync(file, newest, 1024 * 1024);
  fs.closeSync(file);
  box.write(IN_ETC, newest);
}

export function expectNewestData(host: HostName): void {
  const box = hosts.boxes[host];
  const inImage = fs
    .readFileSync(box.moved(IMAGE), "latin1")
    .slice(1024 * 1024)
    .slice(0, 16);
  expect([inImage, fs.readFileSync(box.path(IN_ETC), "utf8")]).toEqual([newest, newest]);
}

export async function expectSettled(site: Program, host: HostName): Promise<void> {
  expect(runningOn()).toEqual([host]);
  expectNewestData(host);
  expect(await stack.preview(site)).toEqual([]);
}

/** Both hosts come back, and somebody tries to start the VM on each. */
export function startEverywhere(): void {
  hosts.off.clear();
  hosts.kill = undefined;
  hosts.each((box) => {
    if (!fs.existsSync(box.path("microvms/kc1/current"))) return;
    spawnSync("systemctl", ["start", "microvm@kc1.service"], { env: box.environment(0) });
  });
}

export async function killMoveAt(step: string, command = 1, site = MOVED): Promise<void> {
  hosts.kill = { step, command };
  await expect(stack.up(site)).rejects.toThrow();
  expect(hosts.off.size).toBe(2);
  startEverywhere();
}

/** Returns what puts the hosts and the state back to this moment. */
export function snapshot(name: string): () => void {
  const state = new Map(stack.state);
  const data = newest;
  hosts.each((box) => box.save(name));
  return () => {
    hosts.each((box) => box.restore(name));
    hosts.off.clear();
    hosts.kill = undefined;
    hosts.forgetsHv1 = false;
    stack.restore(state);
    newest = data;
  };
}

export function useMovedVm(): void {
  let reset: () => void;
  beforeAll(async () => {
    hosts.each((box) => ["a", "system"].forEach((name) => box.addToStore(storePath(name))));
    await stack.up(FIRST);
    write("hv1", "precious");
    reset = snapshot("first");
  });
  beforeEach(() => reset());
  afterAll(() => hosts.each((box) => box.remove()));
}
