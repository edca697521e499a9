/** Whether the pods of Ceph fit on a VM. Pure. */
import { parseQuantityText } from "../../../contract/sizes";
import { BYTES_PER_MIB } from "../../../contract/sizes";
import { dig, isTrueAt, listAt, mapAt, textAt } from "../../tree/json";
import type { Json, JsonMap } from "../../tree/json";
import { CEPH_SPEC } from "../cephDisks";
import type { DiskOwner } from "../cephDisks";
import type { ValueIssue } from "../fault";

/** Compares the requests of these daemons and their sidecars with the VM's memory and vCPUs. */
export function checkCephFitsVm(
  values: JsonMap,
  vm: DiskOwner,
  daemons: string[],
): ValueIssue | undefined {
  const sidecars = isTrueAt(values, CEPH_SPEC, "logCollector", "enabled") ? ["logcollector"] : [];
  const all = daemons
    .flatMap((one) => [one, ...sidecars])
    .map((one) => requestsOf(values, vm, one));
  const sum = (resource: string): number =>
    all.reduce((total, one) => total + parseKubeQuantity(one[resource]), 0);
  const cpu = Math.round(sum("cpu") * 1000) / 1000;
  const memoryMiB = sum("memory") / BYTES_PER_MIB;
  const pods = [daemons.join(", "), ...sidecars].join(", each with a ");
  const problem = (has: string, needs: string, key: string): ValueIssue => ({
    what: `${vm.hostName} has ${has}, too little for requests of ${needs} (${pods})`,
    remedy: `raise ${key} of the VM, or lower the requests in ${CEPH_SPEC}.resources`,
  });
  // The kernel and the kubelet keep a part of the memory.
  if (memoryMiB >= vm.memoryMiB) {
    return problem(`${vm.memoryMiB}MiB of memory`, `${Math.ceil(memoryMiB)}MiB`, "memory");
  }
  return cpu > vm.vcpu ? problem(`${vm.vcpu} vCPU`, String(cpu), "vcpu") : undefined;
}

/** A node or a device class can have its own requests. The class of a disk is unknown here. */
function requestsOf(values: JsonMap, { hostName }: DiskOwner, container: string): JsonMap {
  const all = mapAt(values, CEPH_SPEC, "resources");
  const isOsd = container === "osd";
  if (isOsd && Object.keys(all).some((key) => key.startsWith("osd-"))) return {};
  const node = listAt(values, CEPH_SPEC, "storage", "nodes").find(
    (one) => dig(one, "name") === hostName,
  );
  const own = mapAt(node, "resources", "requests");
  return isOsd && Object.keys(own).length > 0 ? own : mapAt(all, container, "requests");
}

/** A number, or a quantity of Kubernetes. 0 for anything else. */
export function parseKubeQuantity(value: Json | undefined): number {
  return typeof value === "number" ? value : parseQuantityText(textAt(value));
}
