/** The commands and the rules of docs/returned-host.md. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { blocks, commands, inlineCode, section } from "./documents";

const PAGE = "docs/returned-host.md";

/** The volume `var` of an old VM. */
export interface OldDisk {
  host: string;
  vm: string;
  /** The `TIME` in its name, if a recovery has set it aside. */
  setAsideAt?: string | undefined;
}

/** What the owner knows of an app. */
export interface App {
  /** How `NAMESPACE/POD` begins. */
  pod: string;
  /** A path in the PVC that other PVCs lack, because a pod can have several. */
  file: string;
}

/** Replaces the page's examples with the names of this disk, and these further words. */
function fillIn(text: string, disk: OldDisk, more: Record<string, string> = {}): string {
  const words: Record<string, string> = {
    hv2: disk.host,
    kw2: disk.vm,
    TIME: disk.setAsideAt ?? "",
    ...more,
  };
  return text.replaceAll(new RegExp(Object.keys(words).join("|"), "g"), (one) => words[one] ?? one);
}

/** Of the page's two forms, returns the one for this disk. */
function formFor({ setAsideAt }: OldDisk, forms: readonly string[]): string {
  const form = forms.find((one) => one.includes("TIME") === (setAsideAt !== undefined));
  if (form === undefined) throw new Error(`${PAGE} lacks a form: ${forms.join(", ")}`);
  return form;
}

export function oldImagePath(disk: OldDisk): string {
  const code = inlineCode(section(PAGE, "Get the files"));
  const paths = code.filter((one) => one.startsWith("/var/lib/microvms/"));
  return fillIn(formFor(disk, paths), disk);
}

/**
 * "Get the files" as one script for root's `sh`. Its arguments take the place of
 * `npx pulumi-microvm`, and `target` that of `~/rescued`. It prints the page's listing.
 */
export function rescueScript(disk: OldDisk, target: string): string {
  const steps = blocks(section(PAGE, "Get the files"), "").map((step) => `{\n${step}} || exit\n`);
  return fillIn(steps.join(""), disk, {
    "npx pulumi-microvm": '"$@"',
    "sudo ": "",
    "~/rescued": target,
    IMAGE: oldImagePath(disk),
  });
}

/** Chooses the PVC's directory as the page says. `rescued` has the copies of all directories. */
export function directoryInUse(listing: string, rescued: string, { pod, file }: App): string {
  const oldestFirst = [...listing.matchAll(/\t(pvc-\S+)$/gm)].map(([, name = ""]) => name);
  const ofPvc = oldestFirst.filter((name) => existsSync(join(rescued, name, file)));
  const mounted = ofPvc.findLast((name) => listing.includes(`${name} mounted by ${pod}`));
  const found = mounted ?? ofPvc.at(-1);
  if (found === undefined) throw new Error(`no directory of ${pod} in:\n${listing}`);
  return found;
}

/** The names that `purge` gets in "Use the host again", and the flags that follow them. */
export function purgeArguments(disk: OldDisk): { names: string[]; flags: string[] } {
  const forms = commands(section(PAGE, "Use the host again")).map((words) =>
    words.slice(words.indexOf("purge") + 1).join(" "),
  );
  const words = fillIn(formFor(disk, forms), disk).split(" ");
  const firstFlag = words.findIndex((word) => word.startsWith("--"));
  return { names: words.slice(0, firstFlag), flags: words.slice(firstFlag) };
}
