import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { packageDirectory } from "../../../../../src/base/packageFiles";
import { hostLines, lockedFetcher } from "../../../../../src/commands/setup/init/nixText";
import { installedGitPin, parseGitPin, packSelf } from "../../../../../src/commands/setup/init/pin";
import { PERMANENT_RECIPE } from "../../../../../src/commands/setup/init/recipe";
import {
  projectFiles,
  ciWorkflowFiles,
  writeMissingFiles,
} from "../../../../../src/commands/setup/init/repository";
import { hostOf } from "../../../../../dev/lab/contract/nixos/surveys";

const REV = "0123456789abcdef0123456789abcdef01234567";
const PIN = { url: "https://git.example.org/a/b.git", rev: REV };

test.each([
  ["git+https://git.example.org/a/b.git", "", "https://git.example.org/a/b.git"],
  ["git+https://me:secret@git.example.org/a/b.git", "", "https://git.example.org/a/b.git"],
  ["git+file:///srv/b", "", "file:///srv/b"],
  ["git+ssh://git@git.example.org:2222/a/b.git", "", "ssh://git@git.example.org:2222/a/b.git"],
  ["git+ssh://git@git.example.org:a/b.git", "", "ssh://git@git.example.org/a/b.git"],
  ["git+ssh://git@github.com/a/b.git", "github:a/b", "https://github.com/a/b.git"],
  [
    "git+ssh://git@github.com/a/b.git",
    "git+ssh://git@github.com/a/b",
    "ssh://git@github.com/a/b.git",
  ],
])("%s, asked as %j, is pinned at %s", (resolved, asked, url) => {
  expect(parseGitPin(`${resolved}#${REV}`, asked)).toEqual({ url, rev: REV });
});

test("an installed package has the pin of its lock file, or is packed as it is", async () => {
  const project = mkdtempSync(join(tmpdir(), "pulumi-microvm-pin-"));
  const root = join(project, "node_modules", "pulumi-microvm");
  const lock = (file: string, resolved: string): void => {
    const content = JSON.stringify({ packages: { "node_modules/pulumi-microvm": { resolved } } });
    writeMissingFiles(project, new Map([[file, { content }]]));
  };
  try {
    lock("package-lock.json", "file:../pulumi-microvm-0.1.0.tgz");
    expect(installedGitPin(root)).toBeUndefined();
    lock("node_modules/.package-lock.json", `git+${PIN.url}#${REV}`);
    expect(installedGitPin(root)).toEqual(PIN);

    const files = ["bin/run", "node_modules/other/index.js"];
    writeMissingFiles(
      root,
      new Map(files.map((file) => [file, { content: "x", isExecutable: true }])),
    );
    const listed = execFileSync("tar", ["-tvzf", "-"], { input: await packSelf(root, project) });
    expect(String(listed)).toMatch(/^-rwxr-xr-x .* package\/bin\/run\n$/);
  } finally {
    rmSync(project, { recursive: true });
  }
});

test("the flake and a host get the commit, and npm the compiled package", () => {
  const hosts = [hostOf(1, { git: "yes" })];
  const project = { name: "My.Site", stack: "1.10", hosts, hasWorkers: false };
  const files = new Map([
    ...projectFiles({ ...project, root: packageDirectory(), pin: PIN }),
    ...ciWorkflowFiles(packageDirectory(), "1.10", PERMANENT_RECIPE),
  ]);
  const text = (path: string): string => String(files.get(path)?.content);
  expect(text("package.json")).toContain('"pulumi-microvm": "file:vendor/pulumi-microvm.tgz"');
  expect(text(".npmrc")).toMatch(/^#.*\nyes=false\n$/);
  expect(text("flake.nix")).toContain(`pulumi-microvm.url = "git+${PIN.url}?rev=${REV}";`);
  expect(text("flake.nix")).toContain("# roles.worker");
  expect(text(".github/workflows/apply.yml")).toContain("STACK: ${{ vars.SITE_STACK || '1.10' }}");
  expect(text(".github/workflows/preview.yml")).toContain(
    "preview-${{ vars.SITE_STACK || '1.10' }}",
  );
  expect(hosts.map((host) => hostLines(host, "M", PIN))).toEqual([
    expect.stringContaining(`rev = "${REV}";`),
  ]);
  const collection = /^ +nix\.gc\..*/gm;
  expect(hostLines(hostOf(1), "M", PIN).match(collection)).toEqual(
    text("modules/host.nix").match(collection),
  );
  expect(hostLines(hostOf(1), "M", PIN)).toContain("pulumi-microvm = ./pulumi-microvm;");
});

test("a host gets the microvm.nix of flake.lock", () => {
  const locked = {
    type: "github",
    owner: "o",
    repo: "r",
    rev: REV,
    narHash: "sha256-x",
    lastModified: 1,
  };
  const nodes = { root: { inputs: { microvm: "microvm_2" } }, microvm_2: { locked } };
  expect(lockedFetcher(JSON.stringify({ root: "root", nodes }), "microvm")).toMatch(
    new RegExp(`url = "https://github.com/o/r/archive/${REV}.tar.gz";\\s+sha256 = "sha256-x";`),
  );
});
