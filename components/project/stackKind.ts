/** A stack stays what it was deployed as, because `destroy` erases a copy. */
import { z } from "zod";
import { pulumiCommand } from "../../contract/commands";
import type { SiteModel } from "../../site/model";
import * as pulumi from "../sdk/pulumi";
import { siteIssuesError } from "./project";

const ofHost = z.object({
  type: z.literal("microvm:index:Hypervisor"),
  outputs: z.object({ copyOf: z.string().optional() }),
});

/**
 * Throws if a lasting stack would become a copy, or the reverse. `resources`: of the last state.
 * The provider checks this too, but only for a host that stays.
 */
export function requireSameStackKind(model: SiteModel, resources: readonly unknown[]): void {
  const hosts = resources.flatMap((one) => ofHost.safeParse(one).data?.outputs ?? []);
  const other = hosts.find(({ copyOf }) => copyOf !== model.copy?.of);
  if (other === undefined) return;
  const stack = pulumi.getStack();
  const kind = (of?: string): string =>
    of === undefined ? "a permanent stack" : `a temporary cluster of ${of}`;
  const before = kind(other.copyOf);
  const now = kind(model.copy?.of);
  const what = `${stack} was deployed as ${before}, and cannot become ${now}`;
  const remedy =
    other.copyOf === undefined
      ? `restore its own site file, such as stacks/${stack}.yaml`
      : `restore its site, or erase it first: ${pulumiCommand("destroy", "", stack)}`;
  throw siteIssuesError(model, [{ path: ["copies"], code: "inconsistent", what, remedy }]);
}
