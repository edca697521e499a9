/** Hosts with `forget: true`: a deletion there only takes a resource out of the state. Pure. */
import { z } from "zod";
import { parseUrn } from "../../base/urn";
import { nameOf } from "../../base/configSchema";
import { parseJson } from "../../contract/json";
import type { EventLog, Step } from "./events";
import { textOf } from "./plan";

/** The input `hosts` of the provider: `hostsJson` in components/site.ts. */
const schema = z.record(
  z.string(),
  z.object({ forget: z.boolean().default(false), renamedFrom: z.string().optional() }),
);
type Hosts = z.infer<typeof schema>;

/** The log, in which the steps on such hosts are marked. */
export function withForgottenHosts(log: EventLog): EventLog {
  const hosts = Object.fromEntries(log.steps.flatMap((step) => Object.entries(hostsIn(step))));
  const steps = log.steps.map((step) => {
    const host = textOf((step.after ?? step.before)?.inputs["host"]);
    return hosts[nameOf({ hosts }, host)]?.forget === true ? { ...step, isForgotten: true } : step;
  });
  return { ...log, steps };
}

function hostsIn({ urn, after }: Step): Hosts {
  if (parseUrn(urn).type !== "pulumi:providers:microvm") return {};
  return schema.safeParse(parseJson(textOf(after?.inputs["hosts"]))).data ?? {};
}
