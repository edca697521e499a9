/**
 * Reads the inputs that say how long a stack lasts, as values that say what to do. Resources read
 * these values, and never ask whether the stack is a temporary cluster. Pure.
 */
import { parseTemporaryStackName } from "../temporaryClusters/contract";

/** The input of `Backups`, and of the cluster in the provider's configuration. */
export const recoverabilityInput = (isRecoverable: boolean): { isTemporary: boolean } => ({
  isTemporary: !isRecoverable,
});

/** Whether the cluster itself gets backups. Otherwise, it has only the repository of its PVCs. */
export const isRecoverable = (inputs: { isTemporary?: unknown } | undefined): boolean =>
  inputs?.isTemporary !== true;

/** The input of `Hypervisor`. */
export interface TenancyKind {
  copyOf?: string | undefined;
}

export interface TenancyRules {
  /** The end of the stack erases all its data, also retained volumes. */
  isAlwaysErased: boolean;
  /** It must never make a check of another stack on the host fail. */
  yieldsToOthers: boolean;
  /** A new state may take over the VMs that the host has of the stack. */
  takesOverVms: boolean;
}

export function tenancyRules(inputs: { copyOf?: unknown } | undefined): TenancyRules {
  const isLeased = inputs?.copyOf !== undefined;
  return { isAlwaysErased: isLeased, yieldsToOthers: isLeased, takesOverVms: !isLeased };
}

/** Follows the name of a stack in a message. `lease`: its holder and expiry, if it has a lease. */
export function leaseNote(lease: string | undefined): string {
  if (lease === undefined) return "";
  return ` (a temporary cluster${lease === "" ? "" : `, ${lease}`})`;
}

/** Follows a remedy. It is empty unless one of the stacks that are in the way has a lease. */
export function leaseRemedy(stacks: readonly { lease?: string | undefined }[]): string {
  if (stacks.every(({ lease }) => lease === undefined)) return "";
  return (
    " To remove a temporary cluster, run copy down HOLDER in its own project, " +
    "or copy sweep after its expiry."
  );
}

/** The stack whose configuration a run with a lease has. `copy up` sets the lease. */
export const leasedConfigStack = (stack: string | undefined, lease: unknown): string | undefined =>
  lease === undefined ? undefined : parseTemporaryStackName(stack ?? "")?.of;
