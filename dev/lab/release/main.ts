/**
 * `npm run record-release [-- CHECKOUT]`: records what the commit of a checkout offers and stores.
 * That checkout must have the same layout as this one.
 * Default: this checkout. The program, the provider and the hosts all come from that checkout.
 */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { errorText } from "../../../src/contract/errors";
import { handOver, run } from "../../support/command";
import { checkout as own, stateDirectory } from "../paths";
import { say } from "../../support/progress";
import { fillBucket, makeOwnersProject, recordBucket, serveRecordedBucket } from "./bucket";
import {
  commandOffers,
  declarations,
  nixOffers,
  packageOffers,
  providerSchema,
  undescribed,
} from "./offers";
import { Project } from "./project";
import { Recording } from "./recording";
import { bringUp, recordStored } from "./stored";

/** The site files that a release ships. */
const EXAMPLES = /^(templates\/site\/)?stacks\/.*\.yaml$/;

async function record(checkout: string): Promise<void> {
  const git = async (...words: string[]): Promise<string> =>
    (await run(["git", "-C", checkout, ...words])).trim();
  const lab = async (...words: string[]): Promise<void> => {
    const code = await handOver([join(checkout, "dev", "lab", "run"), "lab", ...words]);
    if (code !== 0) throw new Error(`${checkout}: lab ${words.join(" ")} failed with code ${code}`);
  };
  if ((await git("status", "--porcelain", "--untracked-files=no")) !== "") {
    throw new Error(`${checkout} has uncommitted changes. Commit them, or check out the release.`);
  }
  if (existsSync(stateDirectory)) {
    throw new Error("the recording requires new hosts. Remove the lab: npm run lab -- down");
  }
  const recording = new Recording(await git("rev-parse", "--short=8", "HEAD"));
  rmSync(recording.at(""), { recursive: true, force: true });

  // Without the option, the lab of b19cacdc has a stand-in for Gitea.
  await lab("hosts-up", "--gitea");
  for (const program of ["k0s", "flux", "gitea"]) await lab(program);
  await recordOffers(checkout, recording);
  for (const path of (await git("ls-files")).split("\n").filter((one) => EXAMPLES.test(one))) {
    recording.write(join("examples", path), readFileSync(join(checkout, path), "utf8"));
  }
  const project = await Project.make(join(stateDirectory, "release"), checkout);
  await bringUp(project);
  await recordStored(project, recording);
  await lab("down");

  await lab();
  const owners = await makeOwnersProject(checkout);
  const stopServer = await serveRecordedBucket();
  await fillBucket(owners).finally(stopServer);
  await recordBucket(owners, recording);
  await lab("down");
  say(`Recorded in ${recording.at("")}`);
}

async function recordOffers(checkout: string, recording: Recording): Promise<void> {
  const siteSchema = readFileSync(join(checkout, "site.schema.json"), "utf8");
  const all = {
    package: packageOffers(checkout),
    types: declarations(checkout),
    commands: commandOffers(checkout),
    "provider-schema": undescribed(await providerSchema(checkout)),
    "site-schema": undescribed(siteSchema),
    nix: await nixOffers(checkout),
  };
  for (const [name, value] of Object.entries(all))
    recording.writeJson(`offers/${name}.json`, value);
}

record(resolve(process.argv[2] ?? own)).catch((error: unknown) => {
  say(`record-release: ${errorText(error)}`);
  process.exitCode = 1;
});
