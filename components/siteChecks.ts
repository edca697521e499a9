/** What a Site checks before it registers its resources. */
import { shortList } from "../src/contract/plural";
import type { FlakeOutput } from "../src/evaluation/evaluate";
import type { SiteModel } from "../src/site/model";
import { checkSiteModel } from "../src/site/modelRules";
import { SiteError } from "../src/site/parse/issues";
import type { Issue } from "../src/site/parse/issues";
import type { SiteGitOps } from "./gitops/gitOps";
import * as pulumi from "./sdk/pulumi";
import { errorWithoutStack, knownOutput } from "./sdk/registration";

interface CheckedArgs {
  model: SiteModel;
  built: FlakeOutput;
  gitOps?: SiteGitOps | undefined;
}

/** Throws a RunError with all faults. It names no file, because a program has caused them. */
export function requireValidSiteArgs(name: string, args: CheckedArgs): void {
  requireGitOps(args);
  const issues = [...checkSiteModel(args.model, args.gitOps?.seeds), ...checkSystems(args)];
  if (issues.length === 0) return;
  const file = `the model of the Site ${name}:`;
  throw new pulumi.RunError(new SiteError(issues.map((one) => ({ ...one, file }))).message);
}

/**
 * Otherwise, a new cluster would have no pod network, and the add-ons of an existing cluster would
 * leave the state.
 */
function requireGitOps({ model, gitOps }: CheckedArgs): void {
  if (model.gitOps === undefined || gitOps !== undefined) return;
  throw new pulumi.RunError(
    "the site file has `gitops`, but the arguments of Site have no `gitOps`. Pass the result of " +
      "`await siteArgs(FILE)`",
  );
}

/** Finds the machines and roles that a program has added after the evaluation of the flake. */
function checkSystems({ model, built }: CheckedArgs): Issue[] {
  const hosts = model.hypervisors.filter(({ forget }) => !forget);
  const vms = model.vms.filter(({ hypervisor }) => hosts.some(({ name }) => name === hypervisor));
  const lacks = (what: string, ...path: string[]): Issue => ({
    path,
    code: "unknown-reference",
    what: `\`built\` has no ${what} for it`,
    remedy: "pass the result of `evaluateSite` for the changed model",
  });
  return [
    ...hosts
      .filter(({ name, system }) => system !== undefined && !Object.hasOwn(built.hypervisors, name))
      .map(({ name }) => lacks("system", "hypervisors", name)),
    ...vms.flatMap(({ name, role }) => {
      if (!Object.hasOwn(built.machines, name)) return lacks("system", "vms", name);
      const isMember = model.cluster !== undefined && role !== undefined;
      return isMember && !built.machines[name]?.k0s ? lacks("system with k0s", "vms", name) : [];
    }),
  ];
}

const A_CLUSTER = "a cluster";
const NAMES_SHOWN = 5;

/** The Sites of each run, by its monitor. Tests run several programs in one process. */
const sitesByRun = new WeakMap<object, { name: string; prefix: string; parts: string[] }[]>();

/**
 * Rejects if resources of two Sites would have the same URN, which has the types of the parents but
 * not their names. The engine would notice that only after it has made the VMs of both.
 */
export async function reserveSiteNames(
  site: pulumi.Resource,
  name: string,
  model: SiteModel,
): Promise<void> {
  const run = pulumi.getMonitor() ?? {};
  const parts = namedParts(model);
  const prefix = (await knownOutput(site.urn))?.slice(0, -name.length);
  if (prefix === undefined) return;
  const others = sitesByRun.get(run) ?? [];
  sitesByRun.set(run, [...others, { name, prefix, parts }]);
  for (const other of others.filter((one) => one.prefix === prefix)) {
    const common = parts.filter((part) => other.parts.includes(part));
    if (common.length === 0) continue;
    const remedy = common.includes(A_CLUSTER)
      ? "A stack has one cluster: give each site its own stack"
      : "Names are unique in a stack: rename them in one site, or give each site its own stack";
    throw errorWithoutStack(
      `the Sites ${other.name} and ${name} both have ${shortList(NAMES_SHOWN, common)}. ${remedy}`,
    );
  }
}

function namedParts({ cluster, hypervisors, vms }: SiteModel): string[] {
  const hosts = hypervisors.filter(({ forget }) => !forget).map(({ name }) => name);
  return [
    ...(cluster === undefined ? [] : [A_CLUSTER]),
    ...hosts.map((name) => `the hypervisor ${name}`),
    ...vms.filter(({ hypervisor }) => hosts.includes(hypervisor)).map((vm) => `the VM ${vm.name}`),
  ];
}
