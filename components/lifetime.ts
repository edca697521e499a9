/** The inputs of `Hypervisor` that say how long the stack and its data last. */
import { sha256 } from "../src/base/hash";
import { printable } from "../src/base/printable";
import { readRunSettings } from "../src/base/runSettings";
import type { Inputs } from "../src/contract/resources/hypervisor";
import type { RunSettings } from "../src/contract/runSettings";
import type { SiteModel, VmModel } from "../src/site/model";
import { listSparedVms } from "../src/site/protection";

type LeaseFields = Pick<Inputs, "leaseHolderSha256" | "leaseExpires">;
export type StackLifetimeInputs = Pick<Inputs, "erase" | "copyOf" | "lease"> & LeaseFields;

const HOLDER_LENGTH = 200;

/** The lease of a temporary cluster, or what a destroy erases. `vms`: those of one hypervisor. */
export function siteLifetime(
  { copy, onDestroy, cluster }: SiteModel,
  vms: readonly VmModel[],
): StackLifetimeInputs {
  if (copy !== undefined) {
    const run = readRunSettings();
    return { copyOf: copy.of, lease: tenancyLeaseLabel(run), ...tenancyLeaseFields(run) };
  }
  if (onDestroy !== "erase") return {};
  return { erase: { spared: listSparedVms(vms), ...(cluster && { cluster: cluster.name }) } };
}

/** The lease for decisions. A hash fits a holder of any text. */
export function tenancyLeaseFields({ lease }: RunSettings): LeaseFields {
  return lease ? { leaseHolderSha256: sha256(lease.holder), leaseExpires: lease.expires } : {};
}

/** The lease for messages. The engine would read `<{%` as the start of a colour. */
export function tenancyLeaseLabel({ lease }: RunSettings): string | undefined {
  if (lease === undefined) return undefined;
  const name = JSON.stringify(lease.holder.slice(0, HOLDER_LENGTH));
  return printable(`held by ${name} until ${lease.expires}`).replaceAll("<{%", "\\u003c{%");
}
