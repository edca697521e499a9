/** The commands of "Get the files" in docs/returned-host.md. */
import { blocks, section } from "./documents";

interface Rescue {
  host: string;
  vm: string;
  /** The name of the volume's directory. */
  directory: string;
  /** In place of `~/rescued`. */
  target: string;
}

/** One script for root's `sh`. Its arguments take the place of `npx pulumi-microvm`. */
export function rescueScript({ host, vm, directory, target }: Rescue): string {
  const words: Record<string, string> = {
    "npx pulumi-microvm": '"$@"',
    "sudo ": "",
    "~/rescued": target,
    hv2: host,
    kw2: vm,
    DIRECTORY: directory,
  };
  return blocks(section("docs/returned-host.md", "Get the files"), "")
    .map((step) => `{\n${step}} || exit\n`)
    .join("")
    .replaceAll(new RegExp(Object.keys(words).join("|"), "g"), (word) => words[word] ?? word);
}
