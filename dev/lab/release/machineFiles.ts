/** The files of a host or a guest in a recording: scripts that read and write them. Pure. */
import { isUtf8 } from "node:buffer";
import { gzipSync } from "node:zlib";
import { z } from "zod";
import { shellQuoted } from "../../../src/base/shell";

const common = { mode: z.string(), owner: z.string() };
const image = z.object({ bytes: z.number(), type: z.string(), label: z.string() });
const entry = z.union([
  z.object({ link: z.string() }),
  z.object({ ...common, text: z.string() }),
  z.object({ ...common, gzip: z.base64() }),
  z.object({ ...common, image }),
  // A directory.
  z.object(common),
]);
type Entry = z.infer<typeof entry>;

/** Absolute path -> entry. A directory comes before its content. */
export const machineFiles = z.record(z.string(), entry);
export type MachineFiles = z.infer<typeof machineFiles>;

/** Prints one line for each file below `roots`. `leftOut`: patterns of find's `-path`. */
export function listingScript(roots: readonly string[], leftOut: readonly string[]): string {
  const pruned = leftOut.map((pattern) => `-path ${shellQuoted(pattern)} -prune -o`).join(" ");
  return String.raw`
    for root in ${roots.join(" ")}; do
      [ ! -e "$root" ] || find "$root" ${pruned} -type d,f,l -printf '%y %m %u:%g %s %p\n'
    done | while read -r type mode owner bytes path; do
      case $type$path in
        l*) content=$(readlink "$path") ;;
        f*.img*) content=$(blkid -o value -s TYPE "$path")/$(blkid -o value -s LABEL "$path") ;;
        f*) content=$(base64 -w 0 "$path") ;;
        *) content= ;;
      esac
      printf '%s\t' "$type" "$mode" "$owner" "$bytes" "$path" "$content"
      echo
    done`;
}

export function parseListing(listing: string): MachineFiles {
  const rows = listing.split("\n").filter((line) => line !== "");
  const entries = rows.map((line): [string, Entry] => {
    const [kind, mode = "", owner = "", bytes, path = "", content = ""] = line.split("\t");
    if (kind === "l") return [path, { link: content }];
    if (kind === "d") return [path, { mode, owner }];
    if (path.includes(".img")) {
      const [type = "", label = ""] = content.split("/");
      return [path, { mode, owner, image: { bytes: Number(bytes), type, label } }];
    }
    const data = Buffer.from(content, "base64");
    const isText = isUtf8(data) && !data.includes(0);
    if (isText) return [path, { mode, owner, text: data.toString() }];
    return [path, { mode, owner, gzip: gzipSync(data).toString("base64") }];
  });
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
}

/**
 * Creates the files below `root`. The file system of an image gets the content of the directory
 * that `contentOf` names.
 */
export function writingScript(
  files: MachineFiles,
  root = "",
  contentOf: (image: string) => string | undefined = () => undefined,
): string {
  const lines = Object.entries(files).flatMap(([path, file]) => {
    const target = shellQuoted(root + path);
    if ("link" in file) return [`ln -sfn ${shellQuoted(file.link)} ${target}`];
    const create = creation(file, target, contentOf(path));
    return [create, `chown ${file.owner} ${target}`, `chmod ${file.mode} ${target}`];
  });
  return ["set -e", ...lines, ""].join("\n");
}

function creation(file: Entry, target: string, content: string | undefined): string {
  if ("text" in file) return `printf %s ${shellQuoted(file.text)} >${target}`;
  if ("gzip" in file) return `echo ${file.gzip} | base64 -d | gunzip >${target}`;
  if (!("image" in file)) return `mkdir -p ${target}`;
  const { bytes, type, label } = file.image;
  const empty = `truncate -s ${bytes} ${target}`;
  const filled = content === undefined ? "" : `-d ${shellQuoted(content)}`;
  return type === ""
    ? empty
    : `${empty}; mkfs.${type} -q -L ${shellQuoted(label)} ${filled} ${target}`;
}
