/** Reads from the API when the add-ons of the bench were installed and ready. */
import { z } from "zod";
import { inGuest } from "../cluster/times";
import type { Span } from "./path";

const condition = z.object({ type: z.string(), lastTransitionTime: z.string() });
const object = z.object({
  metadata: z.object({ creationTimestamp: z.string() }),
  status: z.object({ conditions: z.array(condition).default([]) }).prefault({}),
});
const list = z.object({ items: z.array(object) });

async function get(words: string): Promise<z.infer<typeof object>[]> {
  return list.parse(JSON.parse(await inGuest("c1", `k0s kubectl get ${words} -o json`))).items;
}

const seconds = (time: string): number => Date.parse(time) / 1000;

/** The API's times have whole seconds. */
export async function addOnSpans(): Promise<Span[]> {
  const release = async (name: string): Promise<Span> => {
    const records = await get(`secret -n ${name} -l owner=helm,name=${name},version=1`);
    const workloads = await get(`deployment -n ${name}`);
    const what = `${name} until it is ready`;
    return { what, from: first(records), to: last(workloads, "Available") };
  };
  const sources = await get("gitrepository -n flux-system");
  // `up` also waits for the Kustomizations that the root one has applied.
  const kustomizations = await get("kustomization -n flux-system");
  const flux = {
    what: "Flux until it has applied the commit",
    from: first(sources),
    to: last(kustomizations, "Ready"),
  };
  return [await release("openebs"), await release("gitea"), flux];
}

const first = (objects: z.infer<typeof object>[]): number =>
  Math.min(...objects.map(({ metadata }) => seconds(metadata.creationTimestamp)));

const last = (objects: z.infer<typeof object>[], type: string): number =>
  Math.max(
    ...objects
      .flatMap(({ status }) => status.conditions)
      .filter((one) => one.type === type)
      .map(({ lastTransitionTime }) => seconds(lastTransitionTime)),
  );
