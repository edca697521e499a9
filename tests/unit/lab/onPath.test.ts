/** Programs of the lab's cluster that are on PATH already. */
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FLUX, GITEA_SOURCE } from "../../../dev/lab/kubernetes/addOns";
import { copyFromCondaForge } from "../../../dev/lab/kubernetes/condaForge";
import { copyFromPath } from "../../../dev/lab/kubernetes/onPath";
import { SOURCES, type Source } from "../../../dev/lab/kubernetes/programs";

const scratch = mkdtempSync(join(tmpdir(), "pulumi-microvm-path-"));
const path = process.env["PATH"];
let count = 0;

afterEach(() => {
  process.env["PATH"] = path;
});
afterAll(() => rmSync(scratch, { recursive: true }));

function kubernetes(): Source {
  const source = SOURCES.find(({ name }) => name === "kubernetes");
  if (source === undefined) throw new Error("no source");
  return source;
}

/** Puts programs on PATH that print a version, and returns an empty directory for the copies. */
function onPath(versions: { [program: string]: string }): string {
  const directory = join(scratch, String(count++));
  const target = join(directory, "target");
  mkdirSync(target, { recursive: true });
  for (const [program, text] of Object.entries(versions)) {
    writeFileSync(join(directory, program), `#!/bin/sh\necho '${text}'\n`);
    chmodSync(join(directory, program), 0o755);
  }
  process.env["PATH"] = `${directory}:/usr/bin:/bin`;
  return target;
}

const all = {
  "kube-apiserver": "Kubernetes v1.36.9",
  "kube-controller-manager": "Kubernetes v1.36.9",
  "kube-scheduler": "Kubernetes v1.36.9",
  kubectl: "Client Version: v1.36.9",
};

test("programs of the same minor version are copied", async () => {
  const target = onPath(all);
  expect(await copyFromPath(kubernetes(), target)).toBe(true);
  expect(readdirSync(target).sort()).toEqual(Object.keys(all).sort());
});

test.each([
  ["another minor version", { ...all, kubectl: "Client Version: v1.32.4-dispatcher" }],
  ["no version", { ...all, "kube-scheduler": "" }],
])("one with %s makes all of them come from elsewhere", async (_, versions) => {
  const target = onPath(versions);
  expect(await copyFromPath(kubernetes(), target)).toBe(false);
  expect(readdirSync(target)).toEqual([]);
});

test("a program that is missing makes all of them come from elsewhere", async () => {
  const target = onPath({ "kube-apiserver": "Kubernetes v1.36.9" });
  expect(await copyFromPath(kubernetes(), target)).toBe(false);
  expect(readdirSync(target)).toEqual([]);
});

test("Flux's controllers never come from PATH", async () => {
  const target = onPath(Object.fromEntries(FLUX.programs.map((program) => [program, ""])));
  expect(await copyFromPath(FLUX, target)).toBe(false);
});

describe("conda-forge", () => {
  function withMicromamba(script: string): string {
    const target = onPath({ micromamba: "" });
    writeFileSync(join(target, "..", "micromamba"), `#!/bin/sh\n${script}\n`);
    return target;
  }
  const installs = (version: string) => `while [ "$1" != --prefix ]; do shift; done
mkdir -p "$2/bin"
printf '#!/bin/sh\\necho gitea version ${version}\\n' >"$2/bin/gitea"
chmod +x "$2/bin/gitea"`;

  test.each([
    ["gives its program", installs("1.25.5"), ["gitea"]],
    ["is not used for another version", installs("1.21.0"), []],
    ["may be unreachable", "exit 1", []],
  ])("%s", async (_, script, programs) => {
    const target = withMicromamba(script);
    expect(await copyFromCondaForge(GITEA_SOURCE, target)).toBe(programs.length > 0);
    expect(readdirSync(target)).toEqual(programs);
  });
});
