/** Explains a change of a host's system in one line of a preview. Pure. */
import type { ResourcePlan } from "../../../contract/notices";
import { packageDiffText, diffPackageVersions } from "../shared/packages";
import type { Inputs, State } from "./state";

/** `hv1: the system changes; packages: ...; reboots: ...`; undefined without a change. */
export function systemChangeText(
  wanted: Inputs,
  state: State | undefined,
  before: Inputs | undefined,
): string | undefined {
  const changes = state?.toplevel !== wanted.toplevel;
  const reboots = needsReboot(wanted, state, before);
  const mayReboot = reboots === undefined && wanted.rebootPolicy === "ifRequired";
  const parts = [
    ...(changes ? ["the system changes"] : []),
    ...(changes ? [packageDiffText(before?.packages, wanted.packages) ?? []].flat() : []),
    ...(reboots === true ? [rebootOf(wanted)] : []),
    ...(mayReboot ? ["reboots if the kernel changes; its VMs then stop and start again"] : []),
  ];
  return parts.length === 0 ? undefined : `${wanted.host}: ${parts.join("; ")}`;
}

/** The effect of the change and its packages, for the JSON of a preview. */
export function planSystemChange(
  wanted: Inputs,
  state: State | undefined,
  before: Inputs | undefined,
): ResourcePlan {
  const changes = state?.toplevel !== wanted.toplevel;
  const packages = changes ? diffPackageVersions(before?.packages, wanted.packages) : [];
  const reboots = needsReboot(wanted, state, before);
  if (reboots === true) {
    const effect = wanted.rebootPolicy === "ifRequired" ? "reboot" : changes ? "live" : "nothing";
    return { effect, reason: rebootOf(wanted), packages };
  }
  if (!changes) return { effect: "nothing", reason: "", packages };
  const isOpen = reboots === undefined && wanted.rebootPolicy !== "never";
  const reason = isOpen
    ? "the system changes; it reboots if the kernel does"
    : "the system changes";
  return { effect: "live", reason, packages };
}

function rebootOf({ rebootPolicy }: Inputs): string {
  switch (rebootPolicy) {
    case "ifRequired":
      return "reboots: kernel or initrd changes; its VMs stop and start again";
    case "afterDrain":
      return "kernel or initrd changes: it reboots at the end of the run";
    case "never":
      return "kernel or initrd changes: reboot the host yourself (rebootPolicy: never)";
  }
}

/**
 * Does the wanted system have another kernel, initrd or kernel modules than the booted one?
 * Undefined if that is unknown before the system is on the host.
 */
export function needsReboot(
  wanted: Pick<Inputs, "toplevel" | "bootHash">,
  state: Pick<State, "toplevel" | "rebootRequired"> | undefined,
  before: Pick<Inputs, "toplevel" | "bootHash"> | undefined,
): boolean | undefined {
  if (state === undefined) return undefined;
  if (state.toplevel === wanted.toplevel) return state.rebootRequired;
  // The hash of the running system is known only from the recorded inputs.
  if (before?.toplevel !== state.toplevel || before.bootHash === "" || wanted.bootHash === "") {
    return undefined;
  }
  const isSame = before.bootHash === wanted.bootHash;
  if (!state.rebootRequired) return !isSame;
  // The booted kernel is not the running system's kernel. It may be the wanted system's kernel.
  return isSame ? true : undefined;
}
