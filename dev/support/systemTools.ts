/**
 * The programs that the checks and the tests without a lab call. What the machine lacks is unpacked
 * from its distribution's packages into the cache, which needs no root. prepare.sh puts it on PATH.
 */
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { errorText } from "../../src/contract/errors";
import { makeOnce } from "./cache";
import { isOnPath, run } from "./command";
import { cacheDirectory } from "./paths";
import { say, step } from "./progress";

/** Debian's package -> its programs. */
const PACKAGES: Readonly<Record<string, readonly string[]>> = {
  shellcheck: ["shellcheck"],
  flake8: ["flake8"],
  e2fsprogs: ["mkfs.ext4", "mke2fs", "e2fsck", "e2label", "resize2fs", "debugfs"],
  xfsprogs: ["mkfs.xfs", "xfs_admin", "xfs_db", "xfs_growfs", "xfs_logprint"],
  git: ["git"],
  jq: ["jq"],
  openssl: ["openssl"],
};

const PYTHON_PROGRAMS = ["flake8"];
/** Their first line names /usr/bin/python3, which may be among the unpacked files. */
const WITH_PYTHON = `export PYTHONPATH="$root/usr/lib/python3/dist-packages"
PATH=$root/usr/bin:/usr/bin exec python3`;

const tools = join(cacheDirectory, "tools");

/** Never fails: a check or a test whose program is missing reports that itself. */
export async function ensureTools(): Promise<void> {
  const missing = Object.entries(PACKAGES).filter(([, programs]) => !programs.every(isOnPath));
  if (missing.length === 0 || !isOnPath("apt-get")) return;
  const names = missing.map(([name]) => name);
  const root = join(tools, names.join("+"));
  try {
    await makeOnce(root, (partial) =>
      step(`unpacking ${names.join(", ")} into ${tools}`, () => unpack(names, partial)),
    );
    for (const program of missing.flatMap(([, programs]) => programs)) writeWrapper(root, program);
  } catch (error) {
    say(`tests: install ${names.join(", ")}. The download failed: ${errorText(error)}`);
  }
}

/** Also unpacks the dependencies that the machine lacks. The state of the machine's apt stays. */
async function unpack(packages: readonly string[], root: string): Promise<void> {
  const state = join(root, "apt");
  const lists = join(state, "lists");
  const archives = join(state, "archives");
  for (const one of [lists, archives]) mkdirSync(join(one, "partial"), { recursive: true });
  const settings = [`Dir::State::Lists=${lists}`, `Dir::Cache=${state}`, "Debug::NoLocking=1"];
  const apt = [
    "apt-get",
    "-q",
    ...[...settings, "Acquire::Retries=3"].flatMap((one) => ["-o", one]),
  ];
  await run([...apt, "update"]);
  const only = ["--download-only", "--reinstall", "--no-install-recommends"];
  await run([...apt, "install", "-y", ...only, ...packages]);
  for (const file of readdirSync(archives).filter((name) => name.endsWith(".deb"))) {
    await run(["dpkg-deb", "--extract", join(archives, file), root]);
  }
  rmSync(state, { recursive: true });
}

function writeWrapper(root: string, program: string): void {
  const folder = ["usr/bin", "usr/sbin", "sbin"].find((one) =>
    existsSync(join(root, one, program)),
  );
  if (folder === undefined) throw new Error(`no package has ${program}`);
  const text = `#!/bin/sh
root='${root.replaceAll("'", "'\\''")}'
for one in "$root"/usr/lib/*-linux-gnu "$root"/lib/*-linux-gnu; do libraries=$one:$libraries; done
export LD_LIBRARY_PATH="\${libraries%:}" GIT_EXEC_PATH="$root/usr/lib/git-core"
export GIT_TEMPLATE_DIR="$root/usr/share/git-core/templates"
${PYTHON_PROGRAMS.includes(program) ? WITH_PYTHON : "exec"} "$root/${folder}/${program}" "$@"
`;
  mkdirSync(join(tools, "bin"), { recursive: true });
  writeFileSync(join(tools, "bin", program), text, { mode: 0o755 });
}
