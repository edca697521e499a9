import { statSync } from "node:fs";
import { entryOf, passedEntries } from "./soak/record.mjs";

/**
 * The order of the long scenarios of `test:lab`. ~/.cache/pulumi-microvm/tests-*.json has their
 * durations. The longest start early and the shortest last, so that no processor idles at the end.
 */
const LONGEST = [
  "pods/drill",
  "clusters/quorum",
  "guides/firstCluster",
  "hosts/firstSwitch",
  "pulumi/releases",
  "vms/qemu",
  "vms/secrets",
].map((name) => `lab/${name}`);

/** Of the other tests, those that start processes are the longest. */
const FOLDERS = ["scripts", "kube", "grpc", "unit/provider", "unit/components"];

/** With every row, other files are the longest. */
const LONGEST_IN_SOAK = [
  "clusters/members",
  "pods/drill",
  "vms/changes",
  "cli/copies",
  "pods/twoLosses",
  "pods/wholeApp",
  "clusters/recover",
  "cli/workflows",
  "clusters/model",
  "guides/firstWeek",
  "clusters/troubles",
  "pods/cutLink",
  "clusters/faults",
  "pods/databases",
  "pods/movingIn",
  "guides/lastSteps",
  "guides/template",
  "clusters/crashes",
  "clusters/stopped",
  "networks/natAndIpv6",
  "clusters/recovery",
  "hosts/nixosSystem",
  "clusters/controllerCrashes",
  "vms/crashes",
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

export default class {
  sort(tests) {
    if (process.env["TEST_SOAK"] === "1") {
      const passed = passedEntries();
      const open = tests.filter((file) => !passed.has(entryOf(file)));
      return ordered(open, LONGEST_IN_SOAK);
    }
    return ordered(tests, LONGEST);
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
