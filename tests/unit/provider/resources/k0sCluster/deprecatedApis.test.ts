/** API versions that an upgrade removes, from the metrics of API servers. */
import {
  describeRemovedApis,
  removedApisInUse,
} from "../../../../../src/provider/resources/k0sCluster/health";

const line = (group: string, version: string, resource: string, removed: string): string =>
  `apiserver_requested_deprecated_apis{group="${group}",removed_release="${removed}",` +
  `resource="${resource}",subresource="",version="${version}"} 1`;

const METRICS = [
  "# HELP apiserver_requested_deprecated_apis [STABLE] Gauge of deprecated APIs",
  line("flowcontrol.apiserver.k8s.io", "v1beta3", "flowschemas", "1.37"),
  line("", "v1", "componentstatuses", ""),
  line("resource.k8s.io", "v1beta1", "resourceclaims", "1.40"),
  'apiserver_request_total{group="",version="v1"} 12',
].join("\n");

test("only those that the new version does not have, once", () => {
  expect(removedApisInUse([METRICS, METRICS], "1.37.0+k0s.0")).toEqual([
    "flowcontrol.apiserver.k8s.io/v1beta3 flowschemas",
  ]);
  expect(removedApisInUse([METRICS], "1.36.3+k0s.2")).toEqual([]);
});

test("in words, with what to do", () => {
  expect(describeRemovedApis(["policy/v1beta1 x"], "1.37.0")).toBe(
    "Clients use API versions that Kubernetes 1.37 does not have: policy/v1beta1 x. Change their " +
      "manifests before the upgrade.",
  );
  expect(describeRemovedApis([], "1.37.0")).toBe("");
});
