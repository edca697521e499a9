/**
 * What `ssh -v` tells about a login. Pure. A host can forge lines of this log, so
 * `SshLoginProgress` only words errors and saves attempts.
 */
import { basename } from "node:path";
import { printable } from "../../base/printable";

/** `greeted`: an SSH server has answered. `authenticating`: it has proved the pinned key. */
export type SshLoginStage = "connecting" | "connected" | "greeted" | "authenticating";

export interface SshLoginProgress {
  stage: SshLoginStage;
  /** The last lines that `ssh` and its proxy print without -v. */
  messages: string[];
  /** The first line that the server has sent in place of a greeting. */
  banner: string | undefined;
  /** The fingerprint of the host's key. */
  shown: string | undefined;
  /** That key itself. Only with `PRINT_HOST_KEY`. */
  shownKey?: string | undefined;
  /** The fingerprints of the keys that were offered, and of the last one that the host knew. */
  offered: string[];
  known: string | undefined;
  /** If the host has refused the login: the methods that it allows. */
  methods: string[] | undefined;
  /** Why the host has ended the connection, in its own words. */
  farewell: string | undefined;
}

/** Makes OpenSSH log the host's key. The command supplies no key, so the pin still decides. */
export const PRINT_HOST_KEY = `KnownHostsCommand /bin/sh -c 'echo "shown key: $0 $1" >&2' %t %K`;

const STAGES: readonly [SshLoginStage, RegExp][] = [
  ["authenticating", /^debug1: SSH2_MSG_NEWKEYS received/m],
  ["greeted", /^debug1: Remote protocol version/m],
  ["connected", /^debug1: Connection established/m],
];
const NO_MESSAGE = /^(debug\d|OpenSSH_|\*\* |$)|UNKNOWN port/;
const LAST_LINES = 5;

/**
 * Whether OpenSSH has looked for a key in `directory`, which it does only after the host has proved
 * its own. No host knows that directory, so none can forge the line.
 */
export const isHostKeyProved = (log: string, directory: string): boolean =>
  new RegExp(`(no such identity|Will attempt key): .*${basename(directory)}`).test(log);

/** Reads how far a login has come, and which keys it has used. */
export function parseSshLoginLog(log: string): SshLoginProgress {
  const all = (words: RegExp): string[] =>
    [...log.matchAll(words)].map(([, text = ""]) => printable(text));
  const messages = log.split(/\s*\n/).filter((line) => !NO_MESSAGE.test(line));
  return {
    stage: STAGES.find(([, words]) => words.test(log))?.[0] ?? "connecting",
    messages: messages.slice(-LAST_LINES).map(printable),
    banner: all(/^debug1: .*?banner line 0: (.{0,60})/gm)[0],
    shown: all(/^debug1: Server host key: \S+ (\S+)/gm)[0],
    shownKey: /^shown key: ((?:ssh|ecdsa)-[\w-]+ [\w+/=]+)$/m.exec(log)?.[1],
    offered: all(/^debug1: Offering public key: .*?((?:CERT )?SHA256:\S+)/gm),
    known: all(/^debug1: Server accepts key: .*?((?:CERT )?SHA256:\S+)/gm).at(-1),
    methods: all(/^\S+@\S+: Permission denied \((.*)\)/gm)
      .at(-1)
      ?.split(","),
    farewell: all(/^Received disconnect from .*? port \d+:\d+: (.+)/gm).at(-1),
  };
}
