/**
 * The scenarios that `npm run test:lab` runs, each for what no cheaper test can show. The soak runs
 * each file that uses tests/lab/lab.ts or tests/selection.ts.
 */
export const SCENARIOS_IN_CI = [
  // The main job up to apps that answer, and the drill.
  "pods/drill",
  // The README, from `init` to a cluster.
  "guides/firstCluster",
  // Three real members of etcd join, and keep their quorum through an upgrade.
  "clusters/quorum",
  // A plain NixOS becomes a hypervisor.
  "hosts/firstSwitch",
  // The last release, and `restore`.
  "pulumi/releases",
  // A real kernel grows a disk, and writes its data at a shutdown.
  "vms/qemu",
  // No secret is in a process, a log or a file. The drill searches those of a cluster.
  "vms/secrets",
  // These start no VM.
  "networks/namespaces",
  "pods/firstStart",
  "pulumi/destroy",
  "pulumi/mistakes",
  "pulumi/sdk",
  "vms/changes",
].map((name) => `tests/lab/${name}.test.ts`);
