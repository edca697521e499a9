/** `npm run lab -- --k0s PATH`: the lab's cluster with a real k0s, up to a running pod. */
import { existsSync } from "node:fs";
import { attempt, failure } from "../../support/command";
import { labEnvironment } from "../stack/environment";
import { writeKubeconfig } from "../stack/kubeconfig";
import { awaitK0s } from "../install/background";
import { inOperator } from "../machines/network";
import { labStack } from "../paths";
import { say, step, waitFor } from "../../support/progress";
import { configure, show } from "../stack/up";
import { inspectBinary } from "./binary";
import { ensureRealK0s } from "./ensure";
import { imageOf } from "./images";
import { realK0sDirectory, siteFileIn, writeSite } from "./site";

const site = siteFileIn(realK0sDirectory);
const POD_SECONDS = 300;
const ANEW = "To start anew: npm run lab -- down";

/** With another k0s than before, this upgrades the cluster. */
export async function upWithRealK0s(path: string, hostsUp: () => Promise<void>): Promise<void> {
  const binary = await inspectBinary(path);
  await hostsUp();
  if (!existsSync(site) && (await writeKubeconfig())) {
    throw new Error(`the cluster of this lab runs the stand-in for k0s. ${ANEW}`);
  }
  await awaitK0s();
  writeSite(realK0sDirectory, { version: binary.version, program: await ensureRealK0s(binary) });

  say(`Bringing up stack ${labStack} with k0s ${binary.version}`);
  await show("pulumi", "stack", "select", "--create", labStack);
  await configure("site", site);
  await show("pulumi", "up", "--yes", "--stack", labStack);

  await writeKubeconfig();
  await step("starting a pod", startPod);
  await show("kubectl", "get", "nodes", "-o", "wide");
  await show("kubectl", "get", "pods", "--all-namespaces", "-o", "wide");
  await show("kubectl", "logs", "deployment/hello");
  process.stdout.write(`${NEXT}\n`);
}

/** The stand-in must not get the data of a real k0s. */
export function refuseRealK0s(): void {
  if (!existsSync(site)) return;
  throw new Error(`this lab runs a real k0s. To continue: npm run lab -- --k0s PATH. ${ANEW}`);
}

const NEXT = `
The nodes are Ready and run a real pod. With --k0s the lab ends here: it has no images of the
add-ons, Gitea and Flux.

What to try next:
  npm run --silent lab -- exec pulumi preview          nothing to do
  edit ${site}, then:
  npm run --silent lab -- exec pulumi up
  npm run lab -- --k0s PATH                            with a newer k0s: an upgrade
  npm run lab -- down`;

async function startPod(): Promise<void> {
  const until = (what: string, words: string, done?: RegExp): Promise<void> =>
    waitFor(what, POD_SECONDS, async () => {
      const command = ["kubectl", ...words.split(" ")];
      const answer = await attempt(inOperator(command), { env: labEnvironment() });
      return answer.code === 0 || done?.test(answer.stderr) ? undefined : failure(command, answer);
    });
  await until("the API", `create deployment hello --image=${imageOf("app")}`, /already exists/);
  await until("the pod", "rollout status deployment/hello --timeout=30s");
  // A kubelet gets its server certificate after it has started pods.
  await until("the log of the pod", "logs deployment/hello");
}
