/** Searches secrets in all places where they could leak. They go by stdin, never in arguments. */
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { STACK, lab, start } from "./lab";

/**
 * Command lines and environments of all processes of this machine, including the hosts and their
 * guests. Excludes PULUMI_CONFIG of the program, because the engine passes the configuration to
 * every program in it, and Gitea, whose own chart sets the administrator's password by an argument.
 */
export const processes = (): string =>
  pids()
    .flatMap((pid) => shown(pid, entriesOf(pid, "cmdline")))
    .join("\n");

const pids = (): string[] => readdirSync("/proc").filter((name) => /^\d+$/.test(name));

function shown(pid: string, words: string[]): string[] {
  if (words[0]?.endsWith("/gitea") === true) return [];
  const isProgram = words.some((word) => word.includes("@pulumi/pulumi/cmd/run"));
  const environment = entriesOf(pid, "environ");
  // With real pods, each process of Gitea's container has the variable that the chart gives it.
  const isInGitea = environment.some((entry) => entry.startsWith("HOSTNAME=gitea-"));
  const handed = (entry: string): boolean =>
    (isProgram && entry.startsWith("PULUMI_CONFIG=")) ||
    (isInGitea && entry.startsWith("GITEA_ADMIN_PASSWORD="));
  return [...words, ...environment.filter((entry) => !handed(entry))];
}

/** A process that has kept its command for so many samples is read only once in as many. */
const STEADY_SAMPLES = 20;

/**
 * Collects what `processes` shows at any time. Reads a process again only if it runs another
 * command, and once more, since a process that starts may not have its environment yet.
 */
class Samples {
  readonly seen = new Set<string>();
  /** Process -> how often it was read with its current command line. */
  private readonly read = new Map<string, { line: string; times: number }>();
  private count = 0;

  take(): void {
    const readsAll = this.count++ % STEADY_SAMPLES === 0;
    const present = new Set(pids());
    // A new process may get the number of one that has ended.
    for (const pid of this.read.keys()) if (!present.has(pid)) this.read.delete(pid);
    for (const pid of present) {
      const before = this.read.get(pid);
      if (before !== undefined && before.times > STEADY_SAMPLES && !readsAll) continue;
      const words = entriesOf(pid, "cmdline");
      const line = words.join(" ");
      const times = before?.line === line ? before.times : 0;
      if (times < 2) for (const entry of shown(pid, words)) this.seen.add(entry);
      this.read.set(pid, { line, times: times + 1 });
    }
  }
}

function entriesOf(pid: string, file: "cmdline" | "environ"): string[] {
  try {
    return readFileSync(join("/proc", pid, file), "utf8").split("\0");
  } catch {
    return [];
  }
}

/** The text before each occurrence of a secret. It shows the place of a leak, not the secret. */
export function leaks(text: string, secrets: readonly string[]): string[] {
  return secrets.flatMap((secret) =>
    text
      .split(secret)
      .slice(0, -1)
      .map((before) => before.slice(-200)),
  );
}

const ON_HOSTS = "/nix /run/pulumi-microvm /var/lib/pulumi-microvm /var/lib/microvms";
const IN_GUESTS = "/run/pulumi-microvm /var/log /tmp";

/** Searches the journal, logs and files of a host. */
export const searchHost = (host: string, secrets: readonly string[]): Promise<string> =>
  search(host, ON_HOSTS, secrets);

/** The same search in a guest. A guest uses its host's Nix store. */
export const searchGuest = (guest: string, secrets: readonly string[]): Promise<string> =>
  search(guest, IN_GUESTS, secrets);

/** The patterns go by stdin, so that the search does not find itself. */
async function search(
  machine: string,
  places: string,
  secrets: readonly string[],
): Promise<string> {
  const command =
    "umask 077; cat > /run/canary; " +
    "{ journalctl -q -o export -n all; cat /var/log/*.log 2>/dev/null; } | " +
    "grep -aFf /run/canary | sed 's/^/journal: /'; " +
    `grep -raFlf /run/canary ${places} --exclude='*.img' 2>/dev/null; rm /run/canary; true`;
  return (await lab(["ssh", machine, command], secrets.join("\n"))).text.trim();
}

/**
 * Searches the operator's machine: the plain state, the Nix store, and the lab's own directory for
 * temporary files.
 */
export async function searchOperator(secrets: readonly string[]): Promise<string> {
  const script =
    "umask 077; f=$(mktemp); cat > $f; " +
    'grep -raFlf $f "${PULUMI_BACKEND_URL#file://}" "$PULUMI_HOME" /nix/store .site 2>/dev/null; ' +
    'find "${TMPDIR:?}" -type f ! -path "$f" -exec grep -aFlf $f {} + 2>/dev/null; rm $f';
  const { text } = await lab(["exec", "sh", "-c", script], secrets.join("\n"));
  // A scenario that takes this repository as a flake leaves its source, with the lab's keys.
  const ofSource = /^\/nix\/store\/\w+-source\/((bin\/)?(dev\/)?lab|tests\/fixtures)\/.*$/gm;
  return text.replace(ofSource, "").trim();
}

/**
 * Runs pulumi and samples all processes. Returns everything that could show a secret. Uses log
 * level 8: from level 9 on the engine logs all values, also secrets, as Pulumi's documentation
 * warns.
 */
export async function watched(...args: string[]): Promise<{ code: number; seen: string }> {
  const running = start([
    "exec",
    "pulumi",
    ...args,
    STACK,
    "--non-interactive",
    "--logtostderr",
    "-v=8",
  ]);
  const samples = new Samples();
  const sampling = setInterval(() => samples.take(), 100);
  const { code, text } = await running.ended.finally(() => clearInterval(sampling));
  return { code, seen: [text, ...samples.seen].join("\n") };
}
