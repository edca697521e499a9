/** What the forecast of one changed file adds to a cold read of the tree, with the real Flux. */
import type { JsonMap } from "../../src/gitops/tree/json";
import { step } from "../support/progress";
import { RealFlux } from "../lab/realFlux/controllers";
import { FluxTree } from "../lab/realFlux/tree";
import { aligned, median, rounded } from "./figures";
import type { Options } from "./options";

interface Figures {
  kustomizations: number;
  coldSeconds: number;
  forecastSeconds: number;
  ratio: number;
  apiCalls: number;
}

export async function measureForecast({ sizes, rounds }: Options): Promise<Figures[]> {
  const all: Figures[] = [];
  for (const size of sizes) {
    const flux = await step("starting Flux", () => RealFlux.start());
    all.push(await measure(flux, size, rounds).finally(() => flux.stop()));
  }
  return all;
}

async function measure(flux: RealFlux, size: number, rounds: number): Promise<Figures> {
  const tree = new FluxTree(flux, "bench");
  const names = Array.from({ length: size }, (_, index) => `app${index}`);
  tree.edit({ root: names.map((name) => tree.kustomization(name)) });
  for (const name of names) tree.edit({ [name]: application(tree, name, "1") });
  await step(`applying ${size} Kustomizations`, () => tree.push());
  tree.edit({ app0: application(tree, "app0", "2") });
  const cold: number[] = [];
  const added: number[] = [];
  let apiCalls = 0;
  for (let round = 0; round < rounds; round++) {
    process.env["XDG_CACHE_HOME"] = flux.directory();
    const startMs = performance.now();
    const reading = await tree.read();
    const readMs = performance.now();
    const { plan, requests } = await tree.forecast({}, reading);
    cold.push((readMs - startMs) / 1000);
    added.push((performance.now() - readMs) / 1000);
    apiCalls = Math.max(apiCalls, requests.length);
    if (plan.kustomizations.length !== 1 || plan.unread.length > 0) {
      throw new Error(`the forecast is wrong: ${JSON.stringify(plan)}`);
    }
  }
  return {
    kustomizations: size,
    coldSeconds: rounded(median(cold)),
    forecastSeconds: rounded(median(added)),
    ratio: rounded(median(added) / median(cold)),
    apiCalls,
  };
}

function application(tree: FluxTree, name: string, tag: string): JsonMap[] {
  const labels = { app: name };
  const containers = [{ name, image: `example.org/app:${tag}` }];
  const template = { metadata: { labels }, spec: { containers } };
  const spec = { selector: { matchLabels: labels }, template };
  const service = { spec: { clusterIP: "None", selector: labels } };
  return [
    tree.object({ apiVersion: "apps/v1", kind: "Deployment" }, name, { spec }),
    tree.object({ apiVersion: "v1", kind: "Service" }, name, service),
    tree.object({ apiVersion: "v1", kind: "ServiceAccount" }, name),
    tree.map(name, labels),
  ];
}

export const forecastTable = (all: readonly Figures[]): string =>
  aligned([
    ["size", "cold s", "added s", "ratio", "calls"],
    ...all.map((one) => Object.values(one).map(String)),
  ]);
