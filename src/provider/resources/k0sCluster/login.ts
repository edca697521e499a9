/** Keeps the login in the kubeconfig of `K0sCluster` usable: clients/k0s/adminAccount.ts. */
import { warnOfFault } from "../../../base/log";
import { takeReading } from "../../../base/reading";
import type { Reading } from "../../../base/reading";
import { within } from "../../../base/wait";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { AdminAccount } from "../../../clients/k0s/adminAccount";
import {
  kubeApiUrl,
  kubeconfigAccount,
  kubeconfigStatus,
  kubeconfigValidity,
  makeKubeconfig,
  withApiUrl,
} from "../../../clients/k0s/kubeconfig";
import { retryUntilReachable } from "../../../clients/k0s/waiting";
import { withKubeErrors } from "../../../clients/kube/failure";
import { ownCommand } from "../../../contract/commands";
import { DOCS } from "../../../contract/manual";
import type { Inputs, State } from "../../../contract/resources/k0sCluster";
import type { Context } from "../../lifecycle/resource";
import { apiReady } from "../member/view";
import type { ClusterView } from "../member/view";

/** The status of a kubeconfig whose account is gone, or has lost its rights. */
const REVOKED = "revoked";
/** The status of a kubeconfig of an earlier release, which has a client certificate. */
const IRREVOCABLE = "irrevocable";

/** The time limit for the API, which may have just started. */
const API_SECONDS = 120;

/** The status of a kubeconfig by its text: `valid`, `expires soon` or `outdated`. */
export function kubeconfigVerdict(
  { endpoint }: Inputs,
  { kubeconfig, caFingerprint }: Pick<State, "kubeconfig" | "caFingerprint">,
): string {
  return kubeconfigStatus(kubeconfig, { server: kubeApiUrl(endpoint), caFingerprint });
}

/** Whether an update leaves the kubeconfig as it is. Pure. */
export const keepsKubeconfig = (wanted: Inputs, state: State): boolean =>
  ![REVOKED, IRREVOCABLE].includes(state.kubeconfigStatus) &&
  kubeconfigVerdict(wanted, state) === "valid";

/** Whether the account of the kubeconfig is current. Undefined if it has none. */
export function readKubeconfigAccount(
  context: Context,
  kubeconfig: string,
): Promise<Reading<boolean>> | undefined {
  const uid = kubeconfigAccount(kubeconfig);
  if (uid === undefined) return undefined;
  const account = new AdminAccount(context.pool.cluster(), within(context, ANSWER_SECONDS));
  return takeReading("its account", account.isCurrent(uid));
}

/** The status of the kubeconfig, with what the API knows. `begun`: a read of its account. */
export async function observeKubeconfig(
  context: Context,
  { name }: Inputs,
  view: ClusterView,
  { kubeconfig, kubeconfigStatus: status }: State,
  begun?: Promise<Reading<boolean>>,
): Promise<string> {
  const hasApiAnswered = view.workers !== undefined;
  if (status !== "valid" || !hasApiAnswered) return status;
  const early = await begun;
  const reading = early?.isRead === true ? early : await readKubeconfigAccount(context, kubeconfig);
  if (reading === undefined) return IRREVOCABLE;
  if (reading.isRead) return reading.value ? status : REVOKED;
  context.signal.throwIfAborted();
  warnOfFault(context, `${name}: the account of its kubeconfig was not read: ${reading.reason}`);
  return status;
}

/** Says what the new login means for the files that people have. */
export function warnOfOldKubeconfig(context: Context, { name }: Inputs, state: State): void {
  const again = `After this up, write your file again: ${ownCommand("kubeconfig")}`;
  if (state.kubeconfigStatus === REVOKED) {
    context.log.warning(context.urn, `${name}: its kubeconfig is revoked\n  ${again}`);
  }
  const expires = kubeconfigValidity(state.kubeconfig)?.expires;
  if (expires === undefined || expires.getTime() < Date.now()) return;
  if (kubeconfigAccount(state.kubeconfig) !== undefined) return;
  context.log.warning(
    context.urn,
    `${name} gets a kubeconfig that you can revoke. The earlier one cannot be revoked, and works ` +
      `until ${expires.toISOString().slice(0, 10)}\n  ${again}\n` +
      `  Delete the copies of the earlier one: ${DOCS}/operations.md#the-kubeconfig`,
  );
}

/**
 * Makes a new login only if the recorded one is no longer usable. Without an API, the next `up`
 * does that: this one must go on, because the change of a controller may bring the API back.
 */
export async function withKubeconfig(
  context: Context,
  wanted: Inputs,
  view: ClusterView,
  state: State,
): Promise<State> {
  const server = kubeApiUrl(wanted.endpoint);
  const moved = { ...state, kubeconfig: withApiUrl(state.kubeconfig, server) };
  if (keepsKubeconfig(wanted, moved)) return { ...moved, kubeconfigStatus: "valid" };
  const hasApi = apiReady(view) !== undefined;
  if (!hasApi) {
    const text = `${wanted.name}: its kubeconfig needs a new login, but no API answers`;
    context.log.warning(context.urn, `${text}\n  Run up again when it does.`);
    if (state.kubeconfig !== "") return moved;
  }
  const cluster = context.pool.cluster();
  const call = within(context, API_SECONDS);
  const account = new AdminAccount(cluster, call);
  const issue = () => account.issueToken(kubeconfigAccount(state.kubeconfig));
  const login = await retryUntilReachable(
    call,
    { name: wanted.name, doing: "waiting for the API" },
    async () => ({
      ca: (await cluster.identity(call)).ca,
      // With an empty kubeconfig, the plugin `kubernetes` would use ~/.kube/config.
      token: hasApi ? await withKubeErrors("the kubeconfig", wanted.name, issue) : "none",
    }),
  );
  const renewed = { ...state, kubeconfig: makeKubeconfig(wanted.name, server, login) };
  return { ...renewed, kubeconfigStatus: kubeconfigVerdict(wanted, renewed) };
}
