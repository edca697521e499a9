/** A member reports its own outages, in case `--target` skips the rest of the cluster's plan. */
import { KubeRestClient } from "../../../../../src/clients/kube/objectClient";
import type { KubeRequestSender } from "../../../../../src/clients/kube/objectClient";
import {
  reportMemberOutages,
  reportOutages,
} from "../../../../../src/provider/resources/member/outages";
import { downtimeOf } from "../../../../../src/provider/rollout/planOutages";
import { urn } from "../../../../grpc/providerProcess";
import { ANNOUNCED, listIn } from "../../../../serviceObjects";
import { ClusterStandIn, EMPTY, GuestStandIn, member, observedOf } from "../../clusterStandIns";
import { contextOf } from "../../context";

const LISTS = { ...ANNOUNCED, pods: [], persistentvolumes: [] };
const WORKING: KubeRequestSender = {
  request: (_, { path }) =>
    Promise.resolve({ status: 200, body: JSON.stringify(listIn(LISTS, path)) }),
};
const BROKEN: KubeRequestSender = { request: () => Promise.reject(new Error("no lists today")) };

/** The cluster's plan takes `planned` down. Then kc1 reports its restart. */
async function previewRestart(planned: string[], api = WORKING) {
  const log = { notice: jest.fn(), warning: jest.fn() };
  const context = contextOf(urn("K0sNode"), log);
  const workers = ["kw1", "kw2"].map((name) => ({
    name,
    role: "worker" as const,
    isHealthy: true,
    hasLostData: false,
    runs: undefined,
  }));
  const members = [member("kc1"), ...workers];
  const guest = new GuestStandIn("kc1", EMPTY);
  const cluster = new ClusterStandIn(observedOf([], [], ["kc1"]), members, guest);
  for (const { name, role } of members) {
    cluster.config.members[name] = { host: "h", address: "192.0.2.21", role };
  }
  Object.assign(cluster, { objects: () => new KubeRestClient(api, context) });
  const config = { ...context.pool.config, cluster: cluster.config };
  Object.assign(context.pool, { config, cluster: () => cluster });

  const downtimes = planned.map((name) => downtimeOf("in the plan", [name], members));
  await reportOutages(context, downtimes);
  log.notice.mockClear();
  await reportMemberOutages(context, "kc1", false);
  return log;
}

test.each([
  [["kc1"], "memberAlone"],
  [["kw1"], "services"],
  [[], "services"],
])("after a plan that takes %j down, kc1 sends the notice %s", async (planned, kind) => {
  const { notice } = await previewRestart(planned);
  const occasions = ["while kc1 restarts (announcements need the API)"];
  const services = [{ name: "default/shop", occasions }];
  expect(notice.mock.calls).toEqual([[{ kind, urn: urn("K0sNode"), services }]]);
});

test("a failed read is one warning for the cluster's plan and its member", async () => {
  const { notice, warning } = await previewRestart(["kc1"], BROKEN);
  expect(notice).not.toHaveBeenCalled();
  expect(warning.mock.calls).toEqual([[urn("K0sNode"), expect.stringContaining("not checked")]]);
});
