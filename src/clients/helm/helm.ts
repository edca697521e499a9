/**
 * Runs the program `helm` on this machine against the cluster. Each call uses a private directory
 * with the provider's identity. The user's plugins, repositories and logins have no effect.
 */
import type { ChildProcess } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startProgram } from "../../base/process";
import type { ClusterClient } from "../k0s/access";
import { API_TLS_SERVER_NAME, makeKubeconfig } from "../k0s/kubeconfig";
import { ProviderError, errorText } from "../../base/errors";
import { withPrivateDirectory } from "../../base/privateDirectory";
import type { Call } from "../host/operation";
import { Wait, within } from "../../base/wait";
import { withLocalPort } from "../kube/localPort";
import { CHART_CA_FILE, PRIVATE_CHART_REPO } from "./commands";
import { helmFailure } from "./failures";
import { helmSkipKindsArgs, writePostRenderer } from "./leftOut";
import type { ChartLogin } from "../../contract/resources/seed";
import type { SeedChart } from "../../contract/gitops";

/**
 * Helm 3 applies a release on the client side. This never changes, even if Flux upgrades the
 * release later.
 */
const MAJOR = 4;
const VERSION_SECONDS = 30;
/** The time for an interrupted Helm to record the interruption in the cluster. */
const STOP_MS = 15_000;
const OPEN_SECONDS = 60;
const NEVER = new AbortController().signal;
const MAX_STDERR = 64 * 1024;
/** Variables that a download needs from the user's environment. */
const PASSED = ["PATH", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "SSL_CERT_FILE", "SSL_CERT_DIR"];

export interface HelmCommand {
  args: readonly string[];
  /** The standard input: the values as JSON. */
  input: string;
  /** Values that an error must not contain. */
  secrets: readonly string[];
  /** For messages: `cilium: installing`. */
  doing: string;
  /** Absent: the chart is public. */
  login?: ChartSourceLogin | undefined;
  /** The CA of the chart's source, in PEM. Absent: the CAs of this machine. */
  ca?: string | undefined;
  /** Kinds whose objects are left out. Absent: none. */
  leftOut?: readonly string[];
}

export type HelmClusterAccess = Pick<ClusterClient, "config" | "identity" | "stream">;

export class HelmRunner {
  private version: Promise<void> | undefined;

  constructor(private readonly program = "helm") {}

  /**
   * Runs a command, and returns its standard output. The connection closes when the command ends.
   */
  async run(call: Call, cluster: HelmClusterAccess, command: HelmCommand): Promise<string> {
    await this.requireVersion(call);
    const identity = await cluster.identity(call);
    // The connection ignores a cancellation, because an interrupted Helm records the interruption.
    const opening = (): Call => within({ ...call, signal: NEVER }, OPEN_SECONDS);
    const streams = { open: () => cluster.stream(opening()) };
    return withPrivateDirectory((directory) =>
      withLocalPort(streams, call, async (port) => {
        const { name } = cluster.config;
        const server = `https://127.0.0.1:${port}`;
        const file = join(directory, "kubeconfig");
        const kubeconfig = makeKubeconfig(name, server, identity, API_TLS_SERVER_NAME);
        writeFileSync(file, kubeconfig, { mode: 0o600 });
        const environment = environmentIn(directory, file);
        await this.prepareSource(call, command, environment);
        const { leftOut = [] } = command;
        const plugins = environment["HELM_PLUGINS"] ?? "";
        const more = leftOut.length > 0 && writePostRenderer(plugins, leftOut);
        const args = [...command.args, ...helmSkipKindsArgs(leftOut)];
        return this.execute(call, { ...command, args }, { ...environment, ...more });
      }),
    );
  }

  /** Runs a command that uses no cluster. */
  async runAlone(call: Call, command: HelmCommand): Promise<string> {
    await this.requireVersion(call);
    return withPrivateDirectory(async (directory) => {
      const environment = environmentIn(directory, "");
      await this.prepareSource(call, command, environment);
      return this.execute(call, command, environment);
    });
  }

  /**
   * Writes the CA of the chart's source, and the login to a private one. For a private chart
   * repository, Helm must also download its list of charts first.
   */
  private async prepareSource(
    call: Call,
    { login, ca, ...command }: HelmCommand,
    environment: NodeJS.ProcessEnv,
  ): Promise<void> {
    if (ca !== undefined) {
      writeFileSync(join(environment["HOME"] ?? "", CHART_CA_FILE), ca, { mode: 0o600 });
    }
    if (login === undefined) return;
    writeHelmLogin(environment["HELM_CONFIG_HOME"] ?? "", login);
    if (login.chart.kind !== "repository") return;
    const args = ["repo", "update", PRIVATE_CHART_REPO];
    await this.execute(call, { ...command, args, input: "" }, environment);
  }

  /** Rejects if this machine does not have Helm 4. Asks Helm only once per process. */
  private requireVersion(call: Call): Promise<void> {
    this.version ??= this.askVersion(call);
    const { version } = this;
    version.catch(() => (this.version = undefined));
    return version;
  }

  private async askVersion(call: Call): Promise<void> {
    const doing = `asking ${this.program} for its version`;
    const command = { args: ["version", "--short"], input: "", secrets: [], doing };
    const text = await withPrivateDirectory((directory) =>
      this.execute(within(call, VERSION_SECONDS), command, environmentIn(directory, "")),
    );
    const major = Number(/^v(\d+)\./.exec(text.trim())?.[1]);
    if (major === MAJOR) return;
    throw new ProviderError(
      "input",
      `${this.program} is Helm ${text.trim()}, and Helm ${MAJOR} is required`,
      `Install Helm ${MAJOR}, or set the provider's \`helm\` to its path.`,
    );
  }

  private async execute(
    call: Call,
    { args, input, secrets, doing }: HelmCommand,
    environment: NodeJS.ProcessEnv,
  ): Promise<string> {
    const wait = new Wait(doing, call);
    wait.doing = () => "running helm";
    const options = { cwd: environment["HOME"], env: environment, errorLength: MAX_STDERR };
    const { child, finished } = startProgram(this.program, args, { ...options, input });
    const stop = (): void => stopGently(child);
    wait.signal.addEventListener("abort", stop, { once: true });
    if (wait.signal.aborted) stop();
    const { code, stdout, stderr } = await finished
      .catch((error: unknown) => Promise.reject(this.missing(error)))
      .finally(() => wait.signal.removeEventListener("abort", stop));
    if (code === 0) return stdout;
    throw wait.signal.aborted ? wait.over() : helmFailure(doing, stderr, secrets);
  }

  private missing(error: unknown): ProviderError {
    return new ProviderError(
      "input",
      `cannot run ${this.program}: ${errorText(error)}`,
      `Install Helm ${MAJOR} on this machine, or set the provider's \`helm\` to its path.`,
    );
  }
}

/** Lets Helm record the interruption in the release before it is killed. */
function stopGently(child: ChildProcess): void {
  child.kill("SIGTERM");
  const timer = setTimeout(() => child.kill("SIGKILL"), STOP_MS);
  child.once("close", () => clearTimeout(timer));
}

function environmentIn(directory: string, kubeconfig: string): NodeJS.ProcessEnv {
  const own = (name: string): string => {
    const path = join(directory, name);
    mkdirSync(path, { mode: 0o700 });
    return path;
  };
  const passed = PASSED.flatMap((name) =>
    [name, name.toLowerCase()].flatMap((key): [string, string][] => {
      const value = process.env[key];
      return value === undefined ? [] : [[key, value]];
    }),
  );
  return {
    ...Object.fromEntries(passed),
    HOME: directory,
    TMPDIR: own("tmp"),
    KUBECONFIG: kubeconfig,
    HELM_CACHE_HOME: own("cache"),
    HELM_CONFIG_HOME: own("config"),
    HELM_DATA_HOME: own("data"),
    HELM_PLUGINS: own("plugins"),
    HELM_DRIVER: "secret",
    NO_COLOR: "1",
  };
}

export interface ChartSourceLogin extends ChartLogin {
  chart: SeedChart;
}

/** Where Helm looks up the login to Docker Hub (oras-go, ServerAddressFromHostname). */
const DOCKER_HUB = "https://index.docker.io/v1/";
const OF_DOCKER_HUB = ["docker.io", "registry-1.docker.io"];

/**
 * Writes the login to a chart's source into `configuration`, a private HELM_CONFIG_HOME.
 * Command-line options would show the password in the process list.
 */
export function writeHelmLogin(configuration: string, login: ChartSourceLogin): void {
  const { chart, username, password, passCredentials = false } = login;
  if (chart.kind === "repository") {
    const source = { name: PRIVATE_CHART_REPO, url: chart.url, username, password };
    const ca = chart.ca !== undefined && { caFile: CHART_CA_FILE };
    const repositories = [{ ...source, ...ca, pass_credentials_all: passCredentials }];
    writePrivate(configuration, "repositories.yaml", { repositories });
  } else if (chart.kind === "oci") {
    const { host } = new URL(chart.url);
    const auth = Buffer.from(`${username}:${password}`).toString("base64");
    const auths = { [OF_DOCKER_HUB.includes(host) ? DOCKER_HUB : host]: { auth } };
    writePrivate(join(configuration, "registry"), "config.json", { auths });
  }
}

function writePrivate(directory: string, name: string, content: object): void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  writeFileSync(join(directory, name), JSON.stringify(content), { mode: 0o600 });
}
