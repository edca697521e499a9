import { statSync } from "node:fs";
import { entryOf, passedEntries } from "./soak/record.mjs";

/**
 * The order of test files: the longest ones start first, so that none of them is left at the end.
 * ~/.cache/pulumi-microvm/tests-*.json has their durations.
 */
const LONGEST = [
  "vms/converge",
  "cli/copies",
  "hosts/firstSwitch",
  "vms/volumes",
  "hosts/operators",
  "vms/qemu",
].map((name) => `lab/${name}`);

/** Of the other tests, those that start processes are the longest. */
const FOLDERS = ["scripts", "kube", "grpc", "unit/provider", "unit/components"];

/**
 * Those with a cluster are spread over the run: each controller has an API server, so two of these
 * files at once overload two processors. gitops/bootstrap also needs Flux, which the lab may still
 * build at the start.
 */
const CLUSTERS = [
  "clusters/quorum",
  "pods/drill",
  "clusters/faults",
  "gitops/bootstrap",
  "guides/firstCluster",
  "pulumi/releases",
].map((name) => `lab/${name}`);

/** With every row, other files are the longest. */
const LONGEST_IN_SOAK = [
  "clusters/members",
  "clusters/model",
  "cli/copies",
  "vms/changes",
  "clusters/faults",
  "cli/workflows",
  "guides/firstWeek",
  "clusters/controllerCrashes",
  "clusters/crashes",
  "cli/confirmations",
  "gitops/crashes",
  "vms/crashes",
  "clusters/troubles",
  "clusters/stopped",
  "networks/natAndIpv6",
  "clusters/recovery",
  "hosts/nixosSystem",
  "vms/liveSwitch",
  "vms/volumes",
].map((name) => `lab/${name}`);

const indexIn = (names, { path }) =>
  names.findIndex((name) => path.endsWith(`/tests/${name}.test.ts`));

/** Those in `names` first, in that order. Then by folder, and the large files first. */
function ordered(tests, names) {
  const orLast = (index) => (index === -1 ? Number.MAX_SAFE_INTEGER : index);
  const rank = (test) => orLast(indexIn(names, test));
  const folder = ({ path }) => orLast(FOLDERS.findIndex((one) => path.includes(`/tests/${one}/`)));
  const size = ({ path }) => statSync(path).size;
  return [...tests].sort(
    (a, b) =>
      rank(a) - rank(b) || folder(a) - folder(b) || size(b) - size(a) || (a.path < b.path ? -1 : 1),
  );
}

/** Merges two lists so that both last until the end. */
function spread(first, second) {
  const placed = (tests) => tests.map((test, index) => ({ test, at: index / tests.length }));
  return [...placed(first), ...placed(second)].sort((a, b) => a.at - b.at).map(({ test }) => test);
}

export default class {
  sort(tests) {
    if (process.env["TEST_SOAK"] === "1") {
      const passed = passedEntries();
      const open = tests.filter(({ path }) => !passed.has(entryOf(path)));
      return ordered(open, LONGEST_IN_SOAK);
    }
    const isCluster = (test) => indexIn(CLUSTERS, test) !== -1;
    const others = tests.filter((test) => !isCluster(test));
    return spread(ordered(tests.filter(isCluster), CLUSTERS), ordered(others, LONGEST));
  }

  /** Without a record of earlier runs, `--onlyFailures` selects all tests. */
  allFailedTests(tests) {
    return tests;
  }

  /** Deals the files out, the longest first, so that the shards take about the same time. */
  shard(tests, { shardIndex, shardCount }) {
    return ordered(tests, LONGEST_IN_SOAK).filter((_, at) => at % shardCount === shardIndex - 1);
  }

  cacheResults() {}
}
