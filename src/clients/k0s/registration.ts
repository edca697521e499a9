/** The taints and labels with which a kubelet registers its node. */

/** Each list is separated by commas, as in the flags of k0s. */
export interface KubeletRegistration {
  taints: string;
  labels: string;
}

/**
 * Rook reads these labels once, when it creates an OSD. Other labels can wait for the API, and a
 * kubelet does not start with most labels of kubernetes.io.
 */
const TOPOLOGY = /^topology\.(kubernetes\.io\/(zone|region)$|rook\.io\/)/;

/** Selects all taints and the topology labels of a node, for the flags of its kubelet. */
export function kubeletRegistration({
  taints = [],
  labels = {},
}: {
  taints?: readonly string[] | undefined;
  labels?: Readonly<Record<string, string>>;
}): KubeletRegistration {
  const topology = Object.entries(labels).filter(([key]) => TOPOLOGY.test(key));
  const pairs = topology.map(([key, value]) => `${key}=${value}`);
  return { taints: taints.join(","), labels: pairs.sort().join(",") };
}
