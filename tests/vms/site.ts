/** A controller in a container, and two QEMU workers with the real chart of Cilium. */
import { basename, join } from "node:path";
import { CILIUM } from "../../dev/lab/kubernetes/addOns";
import { KUBERNETES_IN_GUESTS } from "../../dev/lab/kubernetes/ensure";
import { imageOf } from "../../dev/lab/realK0s/images";
import { NETWORKS } from "../../dev/lab/realK0s/site";
import { ensureWorkerFiles } from "../../dev/lab/vms/root";
import { WORKER_ADDRESS, clusterSite } from "../lab/cluster";
import { LabGitOps, servedChart } from "../lab/gitOpsSite";
import { STACK, on, start } from "../lab/lab";
import type { Ended } from "../lab/lab";
import { FlakeCopy, SiteCopy } from "../lab/site";
import { SERVICE_ADDRESS } from "./lan";

export const WORKERS = ["kq1", "kq2"];
export const AN_HOUR_MS = 3_600_000;

const UP = ["exec", "pulumi", "up", "--yes", "--non-interactive", "--color=never", STACK];
export const up = (): Promise<Ended> => start(UP, "", AN_HOUR_MS).ended;

const image = { override: imageOf("tools") };
/** All other values are the product's defaults. */
const values = {
  image,
  // The default of 30 s would delay each restart.
  readinessProbe: { periodSeconds: 10, failureThreshold: 9 },
  operator: {
    image,
    // An emulated node can stall for longer than the default of 10 s.
    extraArgs: ["--leader-election-lease-duration=45s", "--leader-election-renew-deadline=40s"],
  },
  // The lab cannot build Envoy.
  envoy: { nodeSelector: { envoy: "nowhere" } },
};

const worker = (number: number): object => ({
  hypervisor: `hv${number}`,
  profile: "worker",
  role: "worker",
  ip: WORKER_ADDRESS(number),
});

export class QemuSite {
  private readonly site = new SiteCopy();
  private readonly flake = new FlakeCopy();
  private readonly charts = new LabGitOps();

  async open(): Promise<void> {
    const { root, ciliumChart } = await ensureWorkerFiles();
    this.flake.addModules();
    const onHosts = join(KUBERNETES_IN_GUESTS, basename(root));
    this.flake.write("worker-root", onHosts);
    const server = `TCP-LISTEN:7700,fork,reuseaddr EXEC:${onHosts}/usr/local/bin/clang-server`;
    await on("hv1", `systemctl is-active clang || systemd-run --unit=clang socat ${server}`);
    await this.charts.serve(ciliumChart);
    await this.site.use();
  }

  /** `module`: a NixOS module of both workers. */
  set(changes: object = {}, module = "{ }"): Promise<void> {
    this.flake.write("guest.nix", module);
    const chart = servedChart("cilium", CILIUM.version);
    return this.site.set({
      ...clusterSite({ controllers: 1, workers: 0 }),
      flake: this.flake.reference,
      "cluster.network": NETWORKS,
      "cluster.loadBalancer": {
        range: `${SERVICE_ADDRESS}-198.18.0.203`,
        addresses: { WEB_IP: SERVICE_ADDRESS },
      },
      "gitops.seeds.cilium": { chart, values, timeout: "30m" },
      "profiles.worker": {
        vcpu: 1,
        memory: "3GiB",
        startTimeout: "20m",
        volumes: { var: { size: "2GiB", mountPoint: "/var" } },
      },
      "vms.c1.volumes.var.onDelete": "retain",
      "vms.kq1": { ...worker(1), volumes: { osd: { size: "2GiB", fsType: "none" } } },
      "vms.kq2": worker(2),
      ...{ "hypervisors.hv1.memory": "8GiB", "hypervisors.hv1.disk": "8GiB" },
      "hypervisors.hv2.memory": "8GiB",
      ...changes,
    });
  }

  async close(): Promise<void> {
    await this.site.release();
    await this.charts.close();
    this.flake.remove();
  }
}
