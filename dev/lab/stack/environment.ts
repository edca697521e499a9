/** The environment of the lab's commands: its own Pulumi home, backend, SSH agent and Nix. */
import { chmodSync, existsSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { compileCacheDirectory } from "../../../src/base/compileCache";
import { pathWithEngine } from "../install/engine";
import { cacheDirectory, labSource, stateDirectory } from "../paths";
import { agentSocket, operatorKey } from "../machines/ssh";
import { KEY_SERVICE_SETTINGS } from "../standIns/keyService";

export const pulumiHome = join(stateDirectory, "pulumi");
/** The state of the lab's stacks, as Pulumi's backend for files keeps it. */
export const backend = join(stateDirectory, "backend");
/** Programs of the lab that its commands find. */
export const programDirectory = join(stateDirectory, "bin");
/** For the temporary files of its commands. Tests search it for secrets. */
export const temporaryDirectory = join(stateDirectory, "tmp");
export const kubeconfigFile = join(stateDirectory, "kubeconfig");
const configHome = join(stateDirectory, "config");
/** The operator's key as a file, where the commands look for one that opens backups. */
const backupKeyFile = join(configHome, "pulumi-microvm", "backup-key.txt");

const OWN_TEMPORARY_FILES = { TMPDIR: temporaryDirectory, XDG_RUNTIME_DIR: temporaryDirectory };
const SETGID = 0o2000;

export function ensureDirectories(): void {
  mkdirSync(stateDirectory, { recursive: true, mode: 0o700 });
  mkdirSync(cacheDirectory, { recursive: true });
  // The hosts' roots would inherit the bit, and Nix forbids a build to set it.
  for (const one of [stateDirectory, cacheDirectory]) chmodSync(one, statSync(one).mode & ~SETGID);
  for (const directory of [pulumiHome, backend, programDirectory, temporaryDirectory])
    mkdirSync(directory, { recursive: true });
  if (existsSync(backupKeyFile)) return;
  mkdirSync(dirname(backupKeyFile), { recursive: true });
  writeFileSync(backupKeyFile, operatorKey.privateKey, { mode: 0o600 });
}

export function labEnvironment(): NodeJS.ProcessEnv {
  return {
    // Pulumi's language host starts Node by itself, before any of our code.
    NODE_COMPILE_CACHE: compileCacheDirectory(),
    ...process.env,
    // Pulumi's processes live for seconds. Garbage collection would cost more than it saves.
    GOGC: "400",
    PATH: [programDirectory, pathWithEngine()].join(delimiter),
    // The contract suites run without a lab, and the lab of an older release has no such directory.
    ...(existsSync(temporaryDirectory) && OWN_TEMPORARY_FILES),
    KUBECONFIG: kubeconfigFile,
    PULUMI_HOME: pulumiHome,
    PULUMI_BACKEND_URL: `file://${backend}`,
    // The lab's stacks have no real secrets.
    PULUMI_CONFIG_PASSPHRASE: "passphrase-of-the-lab",
    XDG_CONFIG_HOME: process.env["PULUMI_MICROVM_LAB_CONFIG"] ?? configHome,
    ...KEY_SERVICE_SETTINGS,
    PULUMI_SKIP_UPDATE_CHECK: "true",
    // lab/install/plugins.ts has installed what is available. Otherwise each command would try to
    // download the rest again.
    PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION: "true",
    SSH_AUTH_SOCK: agentSocket,
    PULUMI_MICROVM_SSH_CONFIG: "none",
    // The same settings as on the hosts. The machine's own settings stay as they are.
    NIX_CONF_DIR: join(labSource, "flake", "etc", "nix"),
  };
}
