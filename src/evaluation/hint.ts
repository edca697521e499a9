/** The remedy for an evaluation that failed, if Nix's message shows a known cause. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { shellQuoted } from "../base/shell";
import { ownCommand } from "../contract/commands";
import { withRemedyBelow } from "../contract/faults";
import { decodeFlakePath } from "../site/flakePath";
import { ancestorDirectories } from "../base/project";
import { DOCS } from "../contract/manual";

/** The words of curl and of ssh. */
const NO_NETWORK = [
  /unable to download '.*(resolve|connect|timeout|timed out|proxy|SSL)/i,
  /Could not resolve host|Failed to connect to|Network is unreachable/i,
];

/** How versions of Nix begin the path of a file in a flake. */
const SOURCE = "(?:/nix/store/[^/']+-source|«[^»]*»)?";

/** How versions of Nix name a file that the snapshot of a repository lacks. */
const NO_FILE = [
  new RegExp(`error: .*'${SOURCE}(/[^']+)'(?:: No such file| does not exist)`),
  /error: Path '([^']+)' in the repository .* is not tracked by Git/,
];

/** Appends a remedy to Nix's error message, if its cause is a known one. */
export function withNixHint(flake: string, message: string): string {
  // Warnings before the error are about other things, such as substituters and channels.
  const error = message.slice(Math.max(0, message.search(/^\s*error:/m)));
  const hint = NO_NETWORK.some((pattern) => pattern.test(error))
    ? "Nix cannot download an input of the flake. Check the network and the proxy of this " +
      `machine. \`${ownCommand("validate --no-flake")}\` checks the site file without them.`
    : (outdatedHint(error) ??
      initrdHint(error) ??
      revisionHint(error) ??
      untrackedHint(flake, error));
  return withRemedyBelow(message, hint);
}

/** Suggests an update if the flake's mkSite is too old for the site that this program writes. */
const outdatedHint = (error: string): string | undefined =>
  /site\.json has version \d+; mkSite supports/.test(error)
    ? "The site has keys that the flake's input pulumi-microvm does not know. Update that input " +
      `to the version of this program: ${DOCS}/operations.md#upgrade-pulumi-microvm.`
    : undefined;

/** Suggests an update if microvm.nix still sets or reads an option that NixOS 26.11 has removed. */
const initrdHint = (error: string): string | undefined =>
  /`boot\.initrd\.systemd\.enable'[^]*no longer (be used|has any effect)/.test(error)
    ? "NixOS 26.11 has removed this option, and older versions of microvm.nix use it. In the " +
      "directory of the flake, run: nix flake update microvm. Also remove it from your own modules."
    : undefined;

/** Suggests a default if the flake uses a revision of `self` that Nix does not provide. */
const revisionHint = (error: string): string | undefined =>
  /error: attribute '(rev|shortRev|revCount|dirtyRev|dirtyShortRev)' missing/.test(error)
    ? "If this is the revision of `self`: Nix gives a commit none while the input `site` is " +
      "overridden. Remove it, or add a default, as in `self.rev or self.dirtyRev or null`."
    : undefined;

/** Suggests `git add` for a file that Nix misses, if it is on the disk and so not mistyped. */
function untrackedHint(flake: string, error: string): string | undefined {
  const [, prefix, stated] = /^(git\+file:(?:\/\/)?)?(\/[^?#]*)/.exec(flake) ?? [];
  const [missing] = NO_FILE.flatMap((pattern) => pattern.exec(error)?.[1] ?? []);
  if (stated === undefined || missing === undefined) return undefined;
  const path = resolve(prefix === undefined ? stated : decodeFlakePath(stated));
  const root = ancestorDirectories(path).find((one) => existsSync(join(one, ".git")));
  if (root === undefined) return undefined;
  const file = missing.startsWith(`${root}/`) ? missing : join(root, missing);
  if (!existsSync(file)) return undefined;
  const directory = /^[\w./-]+$/.test(root) ? root : shellQuoted(root);
  return (
    `${file} exists, but Nix sees only files of the repository. If .gitignore does not list it, ` +
    `run: git -C ${directory} add -A`
  );
}
