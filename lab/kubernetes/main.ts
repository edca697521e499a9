/** The processes that make the programs of Kubernetes: see background.ts, and ensure.ts. */
import { messageOf } from "../../contract/errors";
import { say } from "../../support/progress";
import { ADD_ONS, ensureAddOn, ensureK0s, ensureKubernetes, make } from "./ensure";

/** Leads its process group: the compilers in it end with it. */
async function inBackground(): Promise<void> {
  process.once("SIGTERM", () => process.kill(-process.pid, "SIGKILL"));
  await ensureK0s();
  for (const addOn of ADD_ONS) await ensureAddOn(addOn);
}

/** For tests: the directory with the programs, which are made first. */
async function sayDirectory(): Promise<void> {
  process.stdout.write(`${await ensureKubernetes()}\n`);
}

const [what = "programs"] = process.argv.slice(2);

function work(): Promise<void> {
  if (what === "background") return inBackground();
  if (what === "directory") return sayDirectory();
  const addOn = ADD_ONS.find((name) => name === what);
  return make(addOn ?? (what === "k0s" ? "k0s" : "programs"));
}

work().catch((error: unknown) => {
  say(`lab: ${messageOf(error)}`);
  process.exitCode = 1;
});
