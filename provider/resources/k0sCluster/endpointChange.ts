/**
 * Checks changes of the endpoint in clusters without node-local load balancing, where nodes use it.
 */
import type { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { controllersOf, namesOf, workersOf } from "../../clients/k0s/members";
import { list } from "../../rollout/planText";
import { ProviderError } from "../../base/errors";
import type { ClusterView } from "../member/view";
import type { Inputs } from "./state";

/** Throws if nodes would lose the API. `before`: the inputs of the last update. */
export function refuseEndpoint(
  wanted: Inputs,
  view: ClusterView,
  before: Inputs | undefined,
): void {
  if (wanted.nodeLocalLoadBalancing || before === undefined) return;
  if (wanted.endpoint === before.endpoint) return;
  refuseLostEndpoint(wanted, before);
  refuseNewEndpoint(wanted, view);
}

/**
 * Refuses to remove the previous endpoint from the API certificate while there are workers. A
 * worker keeps the endpoint with which it joined: k0sproject/k0s#8019.
 */
function refuseLostEndpoint({ name, sans, members }: Inputs, before: Inputs): void {
  const names = [...sans, ...addressesOf(members)];
  const hasWorkers = workersOf(Object.values(members)).length > 0;
  if (!hasWorkers || names.includes(before.endpoint)) return;
  throw new ProviderError(
    "input",
    `${name}: its workers would lose the API: they reach it at ${before.endpoint}, which is no ` +
      "longer a name of the API",
    `Add ${before.endpoint} to cluster.api.sans, and make sure that it reaches the controllers.`,
  );
}

/**
 * Refuses a new endpoint that is not in the certificates of the running controllers. Cilium uses it
 * as soon as `K0sCluster` has changed, but k0s renews a certificate only when the controller
 * restarts, which is later in the run.
 */
function refuseNewEndpoint(
  { name, endpoint, members }: Inputs,
  { controllers }: ClusterView,
): void {
  // The certificate of each controller contains its own address.
  if (addressesOf(members).includes(endpoint)) return;
  const outdated = controllers.filter(
    ({ k0s }) =>
      k0s?.isApiReady === true &&
      k0s.apiCertificate !== undefined &&
      !isValidFor(k0s.apiCertificate, endpoint),
  );
  if (outdated.length === 0) return;
  throw new ProviderError(
    "input",
    `${name}: Cilium would lose the API: the new endpoint ${endpoint} is not in the certificates ` +
      `of ${list(namesOf(outdated))} yet`,
    `Revert the change, add ${endpoint} to cluster.api.sans, and run up. With updatePolicy: ` +
      "onNextBoot, also change `restart` of each controller. Then make the change again.",
  );
}

const addressesOf = (members: Inputs["members"]): string[] =>
  controllersOf(Object.values(members)).map(({ address }) => address);

function isValidFor(certificate: X509Certificate, name: string): boolean {
  const found = isIP(name) === 0 ? certificate.checkHost(name) : certificate.checkIP(name);
  return found !== undefined;
}
