/** Imitations of Nix programs that the tests lack, after their source code of August 2026. */
import { mkdirSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import type { Workplace } from "./flakes";

/** The code changes `m`, the JSON of `nix flake metadata`. */
const withMetadata = (code: string): string => `case "$*" in *"flake metadata"*)
  text=$("$real" "$@") || exit
  exec "$node" -p 'const m = JSON.parse(process.argv[1]); ${code}; JSON.stringify(m)' "$text"
esac`;

/** The commands print the file `$log`, which has the messages of `nix eval`. */
const withLog = (commands: string): string => `case "$*" in *" eval "*)
  log=$0.$$; "$real" "$@" 2>"$log"; code=$?
  { ${commands}; } >&2; exit $code
esac`;

const SCRIPTS = {
  /** It names a store path to which it has copied nothing, and logs the hash of a source. */
  "Nix 2.35": `${withMetadata('m.path += "-absent"')}
${withLog(`sed "s/\\(copied source [^\\"]*\\)/\\1 (hash 'sha256-A')/" "$log"`)}`,
  /** With lazy trees, inputs get random store paths, which the recorder rejects. */
  "Determinate Nix": `${withMetadata(
    "delete m.path; delete m.locked.narHash; delete m.locks.nodes.site.locked.narHash",
  )}
case "$*" in *"lazy-trees false"*) ;; *" eval "*recorder-*) echo "error: lazy" >&2; exit 1; esac`,
  "a warm fetcher cache": withLog(
    'touch "$0.seen"; grep -vFxf "$0.seen" "$log"; grep "copied source" "$log" >>"$0.seen"',
  ),
  "an input of build time": withMetadata("m.locks.nodes.microvm.buildTime = true"),
  "a wrapper that rejects expressions": 'case "$*" in *" --expr "*) exit 1; esac',
  Lix: `lock=\${MICROVM_FLAKE#path:}/flake.lock previous=
for word; do [ "$previous" != --reference-lock-file ] || lock=$word; previous=$word; done
case "$*" in *--override-input*)
  if grep -qF ./site "$lock"; then echo "error: lock file contains mutable lock" >&2; exit 1; fi
esac`,
};
export type OtherNix = keyof typeof SCRIPTS;

/** Puts it on the PATH until the workplace is removed. */
export function imitate(name: OtherNix, at: Workplace): void {
  const bin = join(at.directory, "bin");
  mkdirSync(bin);
  const head = `#!/bin/sh\nreal='${at.nix.file}' node='${process.execPath}'`;
  writeFileSync(join(bin, "nix"), `${head}\n${SCRIPTS[name]}\nexec "$real" "$@"\n`, {
    mode: 0o755,
  });
  process.env["PATH"] = [bin, process.env["PATH"]].join(delimiter);
}
