/** What `status` reads of the stack of movedVm.ts. */
import { parseProviderConfig } from "../../src/base/parseConfig";
import { observeStack } from "../../src/commands/status/observe";
import { hosts, hv1, stack } from "./movedVm";

export function observeSite() {
  const prefix = "urn:pulumi:lab::model::";
  const resources = [...stack.state].map(([key, recorded]) => {
    const type = `microvm:index:${key.split(" ")[0]}`;
    return { ...recorded, type, urn: `${prefix}${type}::${key.split(" ")[1]}` };
  });
  const state = { config: parseProviderConfig(hosts.config()), resources, prefix };
  const flags = { directory: hv1.path("."), stack: "lab" };
  return observeStack(state, flags, new AbortController().signal);
}
