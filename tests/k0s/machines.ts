/**
 * Hypervisors, guests with k0s, and their API, as a model in memory. It answers the probes and
 * operations of the real clients. Each effect is immediate, and no script runs. The tests of
 * remedies call it in process, and grpc/scriptedCluster.ts serves it over SSH and HTTPS.
 */
import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { isController } from "../../src/contract/names";
import type { K0sRole } from "../../src/contract/names";
import { ProviderError } from "../../src/base/errors";
import { dummyJoinToken } from "../../src/clients/k0s/joinToken";
import { checkout } from "../../dev/lab/paths";
import { healthyFacts } from "../grpc/scriptedHost";
import { CLAIM, guestFacts } from "../grpc/vmFacts";
import { identity } from "../unit/clients/kube/apiServer";
import { Api } from "./api";

/** What the flake has built into the system of a VM. */
export interface System {
  toplevel: string;
  hardware: string;
  address: string;
  hostName: string;
  nameservers?: string[];
  k0s?: { role: K0sRole; version: string; names: string[]; podCIDR: string; serviceCIDR: string };
}

/** The data of k0s. It outlives the VM. */
interface Disk {
  hasData: boolean;
  token: "none" | "real" | "dummy";
  /** The data has the CA of another cluster. */
  hasForeignCa?: boolean;
  stopped?: string | undefined;
  stoppedVersion?: string;
  record?: string | undefined;
  taints?: string;
  labels?: string;
  /** The certificate of the provider is gone. */
  lacksIdentity?: boolean;
  /** A restore has not ended. */
  isRestored?: boolean;
  /** Percent of its space and of its inodes. */
  used?: readonly [number, number];
}

export interface Vm {
  host: string;
  runner: string;
  /** The runner with which it has started. */
  booted?: string | undefined;
  record?: string | undefined;
  autostart: boolean;
  phase?: "switching" | "activating" | "ready";
  /** Of a guest with a real SSH server. Only its start waits for a confirmation. */
  hostKey?: string;
  /** It runs the system that somebody else has installed. */
  isForeign?: boolean;
  /** k0s does not come up. */
  isBroken?: boolean;
  /** k0s is stopped until the next boot. */
  isIdle?: boolean;
}

type Parameters = Record<string, string | undefined>;

/** The parameters that follow the last script of a text. */
export function parametersIn(sent: string): Parameters {
  const lines = sent.slice(sent.lastIndexOf("\n}\n")).matchAll(/^(\w+)=(.*)$/gm);
  return Object.fromEntries([...lines].map(([, key = "", text]) => [key, text]));
}

export const base64 = (text: string): string => Buffer.from(text).toString("base64");

export const HOST_KEY =
  "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK1BP2FxcZgl/MDbgbNVrmHOgZKU28m9OepzjxrxIP6q";
/** The only name outside the controllers for which the fixtures have a certificate. */
export const BALANCER = "198.18.0.99";
const certificate = (name: string): string =>
  base64(readFileSync(join(checkout, "tests/fixtures/api", `${name}.crt`), "utf8"));
const [OWN, WITH_BALANCER] = [certificate("server"), certificate("elsewhere")];
/** In base64. */
export const FOREIGN_CA = certificate("foreign");

export const backupName = (index: number): string => `2100010${index}T000000Z.tar.gz.age`;

export class Machines {
  /** The directory of a local volume -> the VM that has it. */
  readonly directories = new Map<string, string>();
  readonly vms = new Map<string, Vm>();
  readonly api = new Api(this);
  /** Hypervisors that do not answer. */
  readonly silent = new Set<string>();
  /** Guests, and addresses of APIs, that accept a request and never answer. */
  readonly hanging = new Set<string>();
  /** Operations that fail before they change anything. */
  readonly failing = new Set<string>();
  /** The hypervisor of each backup. */
  readonly backups: string[] = [];
  /** The alarms of etcd. */
  readonly alarms = new Set<string>();
  private readonly disks = new Map<string, Disk>();
  private readonly founders = new Map<string, string>();

  constructor(private readonly systemOf: (runner: string, vm: string) => System | undefined) {}

  vm(name: string): Vm {
    const vm = this.vms.get(name);
    if (vm === undefined) throw new Error(`there is no VM ${name}`);
    return vm;
  }

  disk(name: string): Disk {
    if (!this.disks.has(name)) this.loseData(name);
    return this.disks.get(name) ?? { hasData: false, token: "none" };
  }

  loseData(name: string): void {
    this.disks.set(name, { hasData: false, token: "none" });
  }

  /** Makes them the VMs and the cluster of another tool. */
  disown(): void {
    this.founders.clear();
    for (const [name, vm] of this.vms) {
      Object.assign(vm, { record: undefined, isForeign: true });
      this.disk(name).record = undefined;
    }
  }

  /** Undefined if the VM does not run. */
  system(name: string): System | undefined {
    const vm = this.vms.get(name);
    if (vm?.booted === undefined || this.silent.has(vm.host)) return undefined;
    return this.systemOf(vm.booted, name);
  }

  /** The systems in which k0s runs. */
  running(): Required<System>[] {
    return [...this.vms].flatMap(([name, { isBroken, isIdle }]) => {
      const [system, { hasData, stopped }] = [this.system(name), this.disk(name)];
      const runs = hasData && stopped === undefined && isBroken !== true && isIdle !== true;
      return runs && system?.k0s !== undefined
        ? { nameservers: [], ...system, k0s: system.k0s }
        : [];
    });
  }

  /** `address`: of a guest. Undefined for a hypervisor. */
  requireReachable(name: string, address: string | undefined): void {
    const isUp = !this.silent.has(name) && this.system(name)?.address === address;
    if (!isUp) throw new ProviderError("unreachable", `${name} cannot be reached`);
  }

  /** The answer of a machine to a probe, to a question (`isQuestion`), or to an operation. */
  answer(name: string, script: string, parameters: Parameters, isQuestion: boolean): string[] {
    const isHost = !this.vms.has(name);
    if (isQuestion) return this.ask(name, script, parameters);
    if (this.failing.has(script)) throw new ProviderError("operation", `${script} has failed`);
    if (isHost) this.operateHost(name, script, parameters);
    else this.operateGuest(name, script, parameters);
    return isHost ? this.hostFacts(name) : this.guestFacts(name);
  }

  private ask(
    name: string,
    script: string,
    { role, image = "", paths = "" }: Parameters,
  ): string[] {
    const { podCIDR, serviceCIDR } = this.system(name)?.k0s ?? {};
    const ours = { kubeProxy: { disabled: true }, nodeLocalLoadBalancing: { enabled: true } };
    const network = { provider: "custom", podCIDR, serviceCIDR, ...ours };
    const { ca, cert, key } = identity;
    const pems = Object.entries({ ca, certificate: cert, key });
    const peers = Object.values(this.api.peers()).map((url) => ({ peerURLs: [url] }));
    switch (script) {
      case "k0s-identity-read":
        if (!this.disk(name).hasData) return [];
        if (this.disk(name).lacksIdentity === true) return ["data\tyes"];
        return ["data\tyes", ...pems.map(([field, text]) => `${field}\t${base64(text)}`)];
      case "guest-paths":
        return paths
          .split(" ")
          .map(
            (path) =>
              `${this.directories.get(atob(path)) === name ? "exists" : "missing"}\t${path}`,
          );
      case "cluster-lock":
        return ["taken\tboot"];
      case "image-k0s":
        return this.factsInImage(image === "" ? name : basename(dirname(image)));
      case "k0s-status":
        return [`status\t${base64(JSON.stringify({ ClusterConfig: { spec: { network } } }))}`];
      case "k0s-token":
        return [`token\t${dummyJoinToken(role === "worker" ? role : "controller")}`];
      case "k0s-peers":
        return [`peers\t${JSON.stringify(peers)}`];
      case "backup-digest":
        return [`sha256\t${"0".repeat(64)}`];
      case "backup-list":
        return this.backups.flatMap((host, index) =>
          host === name ? `backup\t${backupName(index)}\t1\tkept` : [],
        );
      default:
        return [];
    }
  }

  private factsInImage(vm: string): string[] {
    const { hasData, record, stopped, stoppedVersion } = this.disk(vm);
    const facts = {
      cluster: "",
      data: hasData ? "yes" : "no",
      record,
      stopped,
      "stopped-version": stoppedVersion,
    };
    return Object.entries(facts).flatMap(([key, text]) =>
      text === undefined ? [] : `${key}\t${text}`,
    );
  }

  /** Only a disk with `used` has the record of a volume. */
  private linesOfImage(vm: string, { used }: Disk): string[] {
    const image = `/var/lib/microvms/${vm}/var.img`;
    const record = JSON.stringify({ version: 1, urn: "", digest: "", image });
    return [
      `image\t${image}\t${100 * 512}\t${used?.[0] ?? 0}`,
      `content\t${image}\text4\tvar`,
      `image-space\t${image}\t1024\t${1024 ** 3}\t/`,
      "blkid\tlooked",
      ...(used === undefined ? [] : [`record\tvolumes\t${vm}.var\t${record}`]),
    ];
  }

  private operateHost(host: string, script: string, parameters: Parameters): void {
    const { name = "", runner = "", record = "", update, running } = parameters;
    if (script === "cluster-claim") this.founders.set(host, record);
    if (script === "cluster-release") this.founders.delete(host);
    if (script === "microvm-remove") this.vms.delete(name);
    if (script === "microvm-stop") this.vm(name).booted = undefined;
    if (script === "microvm-settle") this.vm(name).phase = "ready";
    if (script !== "microvm-apply") return;
    const vm = { ...this.vms.get(name), host, runner, record, autostart: running === "yes" };
    const starts = vm.autostart && (vm.booted === undefined || update === "restart");
    if (!vm.autostart) vm.booted = undefined;
    if (starts && vm.hostKey !== undefined) vm.phase = "switching";
    if (!starts && update === "switch") vm.phase = "activating";
    if (starts) Object.assign(vm, { booted: runner, isForeign: false, isIdle: false });
    this.vms.set(name, vm);
    if (starts) this.api.register(name);
  }

  private operateGuest(name: string, script: string, parameters: Parameters): void {
    const disk = this.disk(name);
    const { record, reason, taints = "", labels = "", address } = parameters;
    if (script === "k0s-found" || script === "k0s-join") {
      this.api.isStarting = false;
      this.vm(name).isIdle = false;
      if (!disk.hasData && script === "k0s-found") this.api.clear();
      if (!disk.hasData) this.api.admit(name);
      if (!disk.hasData && script === "k0s-join") disk.token = "real";
      // k0s-operation.sh keeps a record with settings.
      const isKept = script === "k0s-join" && disk.record !== undefined;
      Object.assign(disk, { hasData: true, stopped: undefined }, !isKept && { record });
      this.api.register(name);
    }
    if (script === "guest-switch") this.vm(name).booted = this.vm(name).runner;
    if (script === "k0s-end-clients") this.vm(name).isIdle = true;
    if (script === "k0s-stop") {
      disk.stoppedVersion = `v${this.system(name)?.k0s?.version ?? ""}`;
      disk.stopped = reason;
    }
    if (script === "k0s-set-aside") {
      Object.assign(disk, { hasData: false, record: undefined, stopped: reason });
    }
    if (script === "k0s-restore") {
      this.api.etcd.clear();
      this.api.admit(name);
      Object.assign(disk, { hasData: true, isRestored: true });
    }
    if (script === "k0s-restore-end") disk.isRestored = false;
    if (script === "k0s-join-end") disk.token = "dummy";
    if (script === "k0s-taints") Object.assign(disk, { taints, labels });
    if (script === "k0s-leave") this.api.removePeer(address);
    if (script === "k0s-backup") this.backups.push(this.vm(name).host);
  }

  private hostFacts(host: string): string[] {
    const founder = this.founders.get(host);
    const own = [...this.vms].filter(([, vm]) => vm.host === host);
    return [
      ...healthyFacts().slice(0, -1),
      CLAIM,
      ...(founder === undefined ? [] : [`record\tclusters\tproduction\t${founder}`]),
      ...own.flatMap(([name, vm]) => this.linesOf(name, vm)),
      ...[...this.disks].flatMap(([name, disk]) => this.linesOfImage(name, disk)),
      "probed",
    ];
  }

  private guestFacts(name: string): string[] {
    const { toplevel: system = "", k0s, address } = this.system(name) ?? {};
    if (k0s === undefined) return guestFacts({ name, system });
    const { hasData, token, stopped, stoppedVersion, record, taints, labels } = this.disk(name);
    const { lacksIdentity = false, isRestored = false, hasForeignCa, used } = this.disk(name);
    const isActive = hasData && stopped === undefined && this.vm(name).isIdle !== true;
    const answers = this.api.answersAt(address);
    const facts = {
      role: isController(k0s.role) ? "controller" : "worker",
      cluster: this.vm(name).isForeign === true ? "" : "production",
      unit: isActive ? "active" : "inactive",
      data: hasData ? "yes" : "no",
      ...{ token, stopped, record, taints, labels },
      ...(stopped !== undefined && { "stopped-version": stoppedVersion }),
      ...(hasData && { ca: hasForeignCa === true ? FOREIGN_CA : base64(identity.ca) }),
      ...(isActive && { version: `v${k0s.version}` }),
      ...(hasData &&
        isController(k0s.role) &&
        !lacksIdentity && { identity: base64(identity.cert) }),
      disk: [...(used ?? [1, 1]).flatMap((share) => [share, 100 - share]), "/var"].join("\t"),
      ...(isRestored && { restored: "yes" }),
      ...(answers && {
        api: "yes",
        alarms: JSON.stringify({
          header: {},
          alarms: [...this.alarms].map((alarm) => ({ alarm })),
        }),
        members: JSON.stringify({ members: this.api.peers() }),
        "api-certificate": k0s.names.includes(BALANCER) ? WITH_BALANCER : OWN,
      }),
    };
    const known = Object.entries(facts).flatMap(([key, value]) =>
      value === undefined ? [] : [[key, value] as const],
    );
    const nameservers = this.system(name)?.nameservers ?? [];
    return [
      `pod-setting\tnameserver\t${nameservers.join(" ")}`,
      ...guestFacts({ name, system, k0s: Object.fromEntries(known) }),
    ];
  }

  private linesOf(name: string, vm: Vm): string[] {
    const { runner, booted, record, autostart, isForeign, phase = "ready" } = vm;
    const unit = `microvm@${name}.service`;
    const system = this.system(name);
    const ofRunning = ({ toplevel, hardware, address, hostName }: System): string[] => [
      `link\t${name}/booted\t${booted ?? ""}`,
      `guest-system\t${name}\t2\t${toplevel}`,
      `guest\t${name}\t${toplevel}\t${address}\t${hostName}`,
      ...(isForeign || !hardware ? [] : [`hardware\t${name}\t${booted ?? ""}\t${hardware}`]),
    ];
    return [
      `link\t${name}/current\t${runner}`,
      `link\t${name}/toplevel\t${this.systemOf(runner, name)?.toplevel ?? ""}`,
      `active\t${unit}\t${system === undefined ? "inactive" : "active"}`,
      `started\t${unit}\t1`,
      `hostkey\t${name}\t${vm.hostKey ?? HOST_KEY}`,
      ...(system === undefined ? [] : ofRunning(system)),
      ...(autostart ? [`autostart\t${name}`] : []),
      ...(record === undefined ? [] : [`record\tvms\t${name}\t${record}${phase}"}`]),
    ];
  }
}
