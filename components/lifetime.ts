/** The inputs of `Hypervisor` that say how long the stack and its data last. */
import { sha256 } from "../base/hash";
import { printable } from "../base/printable";
import { COPY_EXPIRES_ENV, COPY_HOLDER_ENV } from "../contract/copies";
import type { Inputs } from "../contract/resources/hypervisor";
import type { SiteModel, VmModel } from "../site/model";
import { listSparedVms } from "../site/protection";

type LeaseFields = Pick<Inputs, "leaseHolderSha256" | "leaseExpires">;
export type StackLifetimeInputs = Pick<Inputs, "erase" | "copyOf" | "lease"> & LeaseFields;

const HOLDER_LENGTH = 200;

/** The lease of a copy, or what a destroy erases. `vms`: those of one hypervisor. */
export function siteLifetime(
  { copy, onDestroy, cluster }: SiteModel,
  vms: readonly VmModel[],
): StackLifetimeInputs {
  if (copy !== undefined) {
    return { copyOf: copy.of, lease: copyLeaseLabel(process.env), ...copyLeaseFields(process.env) };
  }
  if (onDestroy !== "erase") return {};
  return { erase: { spared: listSparedVms(vms), ...(cluster && { cluster: cluster.name }) } };
}

/** The lease for decisions. `copy up` sets these variables. A hash fits a holder of any text. */
export function copyLeaseFields(environment: NodeJS.ProcessEnv): LeaseFields {
  const { [COPY_HOLDER_ENV]: holder, [COPY_EXPIRES_ENV]: expires } = environment;
  return holder ? { leaseHolderSha256: sha256(holder), leaseExpires: expires } : {};
}

/** The lease for messages. The engine would read `<{%` as the start of a colour. */
export function copyLeaseLabel(environment: NodeJS.ProcessEnv): string | undefined {
  const { [COPY_HOLDER_ENV]: holder, [COPY_EXPIRES_ENV]: expires } = environment;
  if (!holder) return undefined;
  const name = JSON.stringify(holder.slice(0, HOLDER_LENGTH));
  const until = expires ? ` until ${expires}` : "";
  return printable(`held by ${name}${until}`).replaceAll("<{%", "\\u003c{%");
}
