/** The plan of a plain `pulumi preview`, from the notices that the provider has kept. */
import { z } from "zod";
import { silentLog } from "../../../src/base/log";
import { buildPlanBlock } from "../../../components/planBlock";
import type { FluxPlan } from "../../../src/contract/fluxPlan";
import type { ClusterAction, ProviderNotice } from "../../../src/contract/notices";
import { providerPlanSchema } from "../../../src/contract/readPlan";
import { PlanKeeper } from "../../../src/provider/protocol/planKeeper";

const urnOf = (resource: string): string =>
  `urn:pulumi:lab::p::pulumi-microvm:components:Site$microvm:index:${resource.replace(" ", "::")}`;
const explained = (resource: string, text: string): ProviderNotice => ({
  kind: "explanation",
  urn: urnOf(resource),
  text,
});
const step = (action: ClusterAction, name: string, text: string) => ({
  action,
  names: [name],
  text,
  blockers: [],
});

const CLUSTER = urnOf("K0sCluster cluster");
const NOTICES: ProviderNotice[] = [
  explained("MicroVm kw3", "kw3: a new VM on hv1"),
  {
    kind: "cluster",
    urn: CLUSTER,
    name: "lab",
    steps: [step("join", "kw3", "kw3 joins"), step("change", "kw2", "kw2 changes (hardware)")],
    interruption: "",
    unread: "",
    remark: "",
  },
  {
    kind: "services",
    urn: CLUSTER,
    services: [],
    apps: [{ name: "shop/db", occasions: ["while kw2 restarts"] }],
  },
  {
    kind: "memberAlone",
    urn: urnOf("K0sNode kw2"),
    services: [],
    apps: ["shop/db", "shop/web"].map((name) => ({ name, occasions: ["while kw2 restarts"] })),
  },
  explained("K0sNode kw2", "kw2: restarts: the hardware changes"),
  explained("GitSeed gitops", "up will push c3082b7320f3"),
];
const ALL = ["MicroVm kw3", "K0sCluster cluster", "K0sNode kw2", "K0sNode kw3", "GitSeed gitops"];

const FLUX: FluxPlan = {
  isPushed: true,
  losses: [{ object: "PersistentVolumeClaim shop/old", why: "it is pruned" }],
  restartedApps: ["shop/web"],
  kustomizations: [
    {
      name: "flux-system/apps",
      held: "",
      changes: [{ action: "change", object: "Deployment shop/web", details: [] }],
    },
  ],
  unread: [],
};

/** The engine checks and previews only the resources that it targets. */
function blockOf(resources: readonly string[]): string[] {
  const keeper = new PlanKeeper();
  const log = keeper.listenTo(silentLog);
  const targeted = resources.map(urnOf);
  for (const urn of targeted) keeper.addTarget(urn);
  for (const notice of NOTICES) if (targeted.includes(notice.urn)) log.notice(notice);
  const plan = providerPlanSchema.parse(JSON.parse(z.string().parse(keeper.take()["answer"])));
  const { losses, effects } = buildPlanBlock(plan, [FLUX]);
  return [...losses, ...effects];
}

test("one block has the lost data, the VMs, the apps and Flux", () => {
  expect(blockOf(ALL)).toEqual([
    "data lost: Flux deletes PersistentVolumeClaim shop/old (it is pruned)",
    "cluster lab:",
    "  1. kw3 joins",
    "     kw3: a new VM on hv1",
    "  2. kw2 changes (hardware)",
    "     kw2: restarts: the hardware changes",
    "GitSeed gitops: up will push c3082b7320f3",
    "app stops shop/db: while kw2 restarts",
    "app restarts shop/web: Flux changes the pod template",
    "Flux makes these changes after the push:",
    "  Kustomization flux-system/apps",
    "    change Deployment shop/web",
  ]);
});

test("with --target, it has neither the push nor the steps of other members", () => {
  expect(blockOf(["MicroVm kw3"])).toEqual(["kw3: a new VM on hv1"]);
  expect(blockOf(["K0sCluster cluster"])).toEqual([]);
  expect(blockOf(["K0sCluster cluster", "K0sNode kw2"])).toEqual([
    "cluster lab:",
    "  1. kw2 changes (hardware)",
    "     kw2: restarts: the hardware changes",
    // Without kw3, no other worker takes shop/web.
    "app stops shop/db, shop/web: while kw2 restarts",
  ]);
});
