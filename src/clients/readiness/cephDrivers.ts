/**
 * The gate of Ceph's CSI drivers. An operator starts their pods, so no Helm release lists them, and
 * a CephCluster is Ready without them. A PVC needs both plugins of its class's driver:
 *
 *     who starts them                 controller plugin              node plugin
 *     ceph-csi-operator, for a Driver DRIVER-ctrlplugin              DRIVER-nodeplugin
 *     Rook up to 1.19, without that   csi-TYPEplugin-provisioner     csi-TYPEplugin
 *
 * Sources: ceph-csi-operator internal/controller/driver_controller.go, and Rook
 * pkg/operator/ceph/csi/spec.go.
 */
import { z } from "zod";
import { kubeTitle, parseWorkloadTitle } from "../helm/manifests";
import type { KubeObject, ObjectApi } from "../kube/objectClient";
import type { Gate, Unmet } from "./gate";
import { STORAGE_CLASSES, countDown } from "./platform";
import { workloadSubjects } from "./workloads";

const DRIVER_NAME = /^(?:.+\.)?(rbd|cephfs|nfs|nvmeof)\.csi\.ceph\.com$/;

const storageClass = z.object({
  provisioner: z.string().default(""),
  parameters: z.object({ clusterID: z.string().optional() }).prefault({}),
});

const count = z.number().default(0);
const plugin = z.object({
  spec: z.object({
    template: z.object({
      spec: z.object({ containers: z.array(z.object({ args: z.array(z.string()).default([]) })) }),
    }),
  }),
  status: z
    .object({
      observedGeneration: count,
      readyReplicas: count,
      desiredNumberScheduled: count,
      numberReady: count,
    })
    .prefault({}),
});

interface Plugin {
  kind: "Deployment" | "DaemonSet";
  namespace: string;
  name: string;
}

export interface CephDriver {
  /** `rook-ceph.rbd.csi.ceph.com` */
  name: string;
  /** The StorageClasses that name it. */
  classes: string[];
  /** Empty if the cluster does not have this driver. */
  plugins: Plugin[];
}

/** Finds the drivers that the StorageClasses of the Ceph cluster in `namespace` name. */
export async function findCephDrivers(
  objects: ObjectApi,
  namespace: string,
): Promise<CephDriver[]> {
  const classes = new Map<string, string[]>();
  for (const object of await objects.list(STORAGE_CLASSES)) {
    const { provisioner, parameters } = storageClass.parse(object);
    if (parameters.clusterID !== namespace || !DRIVER_NAME.test(provisioner)) continue;
    classes.set(provisioner, [...(classes.get(provisioner) ?? []), object.metadata.name]);
  }
  const drivers = [...classes].map(async ([name, names]) => {
    return { name, classes: names, plugins: await findPlugins(objects, name) };
  });
  return Promise.all(drivers);
}

async function findPlugins(objects: ObjectApi, driver: string): Promise<Plugin[]> {
  const named = (path: string, name: string): Promise<KubeObject[]> =>
    objects.list(path, { fieldSelector: `metadata.name=${name}` });
  const [declared] = await named("/apis/csi.ceph.io/v1/drivers", driver);
  if (declared !== undefined) {
    return pluginsIn(declared, `${driver}-ctrlplugin`, `${driver}-nodeplugin`);
  }
  const name = `csi-${DRIVER_NAME.exec(driver)?.[1] ?? ""}plugin`;
  const ofRook = (await named("/apis/apps/v1/daemonsets", name)).find((one) => {
    const { containers } = plugin.parse(one).spec.template.spec;
    return containers.some(({ args }) => args.includes(`--drivername=${driver}`));
  });
  return ofRook === undefined ? [] : pluginsIn(ofRook, `${name}-provisioner`, name);
}

const pluginsIn = ({ metadata }: KubeObject, controller: string, node: string): Plugin[] => [
  { kind: "Deployment", namespace: metadata.namespace, name: controller },
  { kind: "DaemonSet", namespace: metadata.namespace, name: node },
];

/**
 * Open if the plugins of these drivers run. It does not wait for a driver that the cluster lacks,
 * because Flux may install that one after this run. `stopped`: nodes that may be down.
 */
export function cephDriversGate(namespace: string, stopped: ReadonlySet<string>): Gate {
  return {
    what: "the CSI drivers of Ceph are ready",
    mustStayOpen: true,
    async look(objects) {
      const plugins = (await findCephDrivers(objects, namespace)).flatMap((one) => one.plugins);
      const down = stopped.size === 0 ? 0 : await countDown(objects, stopped);
      const looks = plugins.map((one) => whyPluginNotReady(objects, one, down));
      const unmet = (await Promise.all(looks)).filter((one) => one !== undefined);
      if (unmet.length === 0) return undefined;
      const why = unmet.map((one) => one.why).join("; ");
      return { why, about: unmet.flatMap(({ about }) => about) };
    },
  };
}

/**
 * This asks for less than the gate of a workload. One controller is enough: the others are
 * standbys, which may fit on no node. A node plugin may be old: `OnDelete` is a usual strategy.
 */
async function whyPluginNotReady(
  objects: ObjectApi,
  wanted: Plugin,
  down: number,
): Promise<Unmet | undefined> {
  const title = kubeTitle(wanted);
  const object = await objects.get(parseWorkloadTitle(title).path);
  if (object === undefined) return { why: `${title} does not exist`, about: [] };
  const unmet = (why: string): Unmet => {
    return { why: `${title}: ${why}`, about: workloadSubjects({ ...object, kind: wanted.kind }) };
  };
  const { observedGeneration, readyReplicas, desiredNumberScheduled, numberReady } =
    plugin.parse(object).status;
  if (observedGeneration < object.metadata.generation) {
    return unmet("its controller has not seen it yet");
  }
  if (wanted.kind === "Deployment") return readyReplicas > 0 ? undefined : unmet("no pod is ready");
  if (desiredNumberScheduled === 0) return unmet("no node takes its pods");
  if (numberReady >= desiredNumberScheduled - down) return undefined;
  return unmet(`${numberReady} of ${desiredNumberScheduled} pods are ready`);
}
