/** `lab/run lab [COMMAND]`: the lab's commands. */
import "../../src/base/compileCache";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { resolve } from "node:path";
import { errorText } from "../../src/contract/errors";
import { handOver, run } from "../support/command";
import { provideBackupPrograms } from "./pods/backups";
import { ensureDirectories } from "./stack/environment";
import { awaitAddOn, awaitEngine, awaitK0s, beginBuilds, stopBuilds } from "./install/background";
import { ensureNix } from "./install/nix";
import { ensureHosts, isUp, linkGuestPrograms, rebootHost, stopHosts } from "./machines/hosts";
import { stopChartRepository, writeGitOpsTree } from "./standIns/gitops";
import { linkPrograms, writeKubeconfig } from "./stack/kubeconfig";
import type { Edition } from "./kubernetes/programs";
import { ensureKeyService, stopKeyService } from "./standIns/keyService";
import { HOSTS, ensureNetwork, removeNetwork, type LabHost } from "./machines/network";
import { testNewest, testOldest } from "./otherVersions/suite";
import { serveObjects } from "./standIns/objectStore";
import { cacheDirectory, labStack, stackOfLab, stateDirectory } from "./paths";
import { ensurePlugins } from "./install/plugins";
import { ensureDebianPackages, requireMachine } from "./install/prerequisites";
import { say, step } from "../support/progress";
import { testRealK0s } from "./realK0s/suite";
import { refuseRealK0s, upWithRealK0s } from "./realK0s/up";
import { generateSdks } from "./install/sdk";
import { ensureAgent, sshCommand, sshTarget, writeSshConfig } from "./machines/ssh";
import { stopProcess } from "./machines/state";
import { statusText } from "./machines/status";
import { testDefault, testLab, testSoak } from "./suites/suite";
import { removeStackFiles, resetLab } from "./stack/reset";
import { bringUp, execute, gitOpsTree } from "./stack/up";
import { testVms } from "./vms/suite";

const USAGE = `usage: npm run lab                              starts it, and brings it up to an app
       npm run lab -- --simulated-pods          a new lab without kubelets and containers
       npm run lab -- hosts-up                  starts it without \`pulumi up\`
       npm run lab -- --k0s PATH                starts it with a real k0s, up to a running pod
       npm run lab -- status                    lists hosts and VMs
       npm run --silent lab -- exec CMD...      a command in the lab's environment
       npm run --silent lab -- ssh HOST CMD...  a command on a host or guest, or a shell
       npm run lab -- reboot [--hard] HOST      --hard: as in a power failure
       npm run lab -- k0s                       waits until k0s and Kubernetes are built
       npm run lab -- flux                      waits until Flux's controllers are built
       npm run lab -- gitea                     waits until Gitea is built
       npm run lab -- gitops DIRECTORY          writes the lab's GitOps tree
       npm run lab -- object-store DIRECTORY    an S3-compatible store, until it is interrupted
       npm run lab -- sdk DIRECTORY MODULE      SDKs for Go and Python of the schema on stdin
       npm run lab -- reset                     removes all VMs, their data and all stacks
       npm run lab -- down                      removes everything but caches and system packages`;

async function up(wantsRealPods: boolean): Promise<void> {
  refuseRealK0s();
  await requireMachine();
  await bringUp(startHosts, wantsRealPods);
}

function upWithK0s([path, ...more]: string[]): Promise<void> {
  if (path === undefined || more.length > 0) throw new Error(USAGE);
  return upWithRealK0s(path, hostsUp);
}

async function hostsUp(): Promise<void> {
  say("Preparing the lab");
  await requireMachine();
  await startHosts("required");
  say(`  up: ${HOSTS.map((host) => `${host.name} ${host.address}`).join(", ")}`);
}

/** The hosts need no program of the queue, so they boot while it builds Pulumi. */
async function startHosts(edition: Edition): Promise<void> {
  await ensureDebianPackages();
  ensureDirectories();
  linkPrograms(edition);
  beginBuilds(edition);
  await ensureNix();
  await ensureNetwork();
  await ensureAgent();
  await ensureKeyService();
  writeSshConfig();
  await ensureHosts(edition);
  await provideBackupPrograms();
  await awaitEngine();
  await ensurePlugins();
}

/** For tests, which need the required versions, also in a lab that began with the older ones. */
async function useRequiredK0s(): Promise<void> {
  await awaitK0s();
  if (!HOSTS.every(isUp)) return;
  linkPrograms("required");
  linkGuestPrograms("required");
}

async function down(): Promise<void> {
  await step("stopping the lab", async () => {
    await stopBuilds();
    await stopHosts();
    await stopProcess("ssh-agent", 5);
    await stopChartRepository();
    await stopKeyService();
    await removeNetwork();
    await run(["rm", "-rf", "--one-file-system", stateDirectory]);
    await removeStackFiles();
    if (labStack === stackOfLab(1)) rmSync(gitOpsTree, { recursive: true, force: true });
  });
  say(`  kept: system packages, the Nix store, and the cache ${cacheDirectory}`);
}

function reset(): Promise<void> {
  if (!existsSync(stateDirectory)) throw new Error("the lab is not up. Start it: npm run lab");
  return resetLab();
}

/** Writes the current kubeconfig of the stack first, for kubectl. */
async function executeGiven(command: string[]): Promise<number> {
  if (command.length === 0) throw new Error(USAGE);
  requireUp();
  if (command[0] === "kubectl" && !(await writeKubeconfig())) {
    say(`lab: stack ${labStack} has no cluster: it has no output kubeconfig`);
  }
  return execute(command);
}

async function ssh([name, ...command]: string[]): Promise<number> {
  requireUp();
  if (name === undefined) throw new Error(USAGE);
  const terminal = command.length === 0 && process.stdin.isTTY ? ["-t"] : [];
  return handOver(sshCommand(...terminal, ...sshTarget(name), ...command));
}

async function status(): Promise<void> {
  process.stdout.write(await statusText());
}

async function reboot(words: string[]): Promise<void> {
  const name = words.find((word) => word !== "--hard");
  const host = HOSTS.find((candidate) => candidate.name === name);
  if (host === undefined) throw new Error(`no host ${name ?? ""}\n${USAGE}`);
  await rebootHost(host, words.includes("--hard"));
}

function objectStore([directory]: string[]): Promise<number> {
  requireUp();
  if (directory === undefined) throw new Error(USAGE);
  return serveObjects(resolve(directory));
}

async function gitOps([directory]: string[]): Promise<void> {
  if (directory === undefined) throw new Error(USAGE);
  await writeGitOpsTree(resolve(directory));
}

/** The schema is the standard input. */
async function sdk([directory, goModule]: string[]): Promise<void> {
  if (directory === undefined || goModule === undefined) throw new Error(USAGE);
  await generateSdks(readFileSync(0, "utf8"), resolve(directory), goModule);
}

function requireUp(): void {
  const stopped: LabHost[] = HOSTS.filter((host) => !isUp(host));
  if (stopped.length > 0) {
    const names = stopped.map((host) => host.name).join(" and ");
    throw new Error(`the lab is not up (${names} stopped). Start it: npm run lab`);
  }
}

type Command = (words: string[]) => Promise<unknown>;

/** A result that is a number is the exit code. */
const COMMANDS = new Map(
  Object.entries<Command>({
    "--simulated-pods": () => up(false),
    "--k0s": upWithK0s,
    "hosts-up": hostsUp,
    exec: executeGiven,
    ssh,
    status,
    reboot,
    k0s: useRequiredK0s,
    flux: () => awaitAddOn("flux"),
    gitea: () => awaitAddOn("gitea"),
    gitops: gitOps,
    "object-store": objectStore,
    sdk,
    reset,
    down,
    test: testDefault,
    "test-lab": testLab,
    soak: testSoak,
    newest: testNewest,
    oldest: testOldest,
    vms: testVms,
    "real-k0s": testRealK0s,
  }),
);

async function dispatch([name, ...words]: string[]): Promise<number> {
  const command = name === undefined ? () => up(true) : COMMANDS.get(name);
  if (command === undefined) {
    say(USAGE);
    return 2;
  }
  const code = await command(words);
  return typeof code === "number" ? code : 0;
}

dispatch(process.argv.slice(2)).then(
  (code) => {
    process.exitCode = code;
  },
  (error: unknown) => {
    say(`lab: ${errorText(error)}`);
    process.exitCode = 1;
  },
);
