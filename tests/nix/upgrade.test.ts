/** `upgrade` with the real Git, Nix and npm, and small packages that have no dependencies. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { withoutCommandMarks } from "../../src/contract/commands";
import { packSelf } from "../../src/commands/setup/init/pin";
import { vendoredFiles, writeMissingFiles } from "../../src/commands/setup/init/repository";
import { upgradeCommand, upgradeToOwnRelease } from "../../src/commands/setup/upgrade";
import { toPackageSpec } from "../../src/commands/setup/upgrade/release";
import type { Terminal } from "../../src/commands/terminal/terminal";
import { read } from "../documents";
import { Workplace } from "./flakes";

const COPY = "vendor/pulumi-microvm";
const FEATURES = ["--extra-experimental-features", "nix-command flakes"];

let at: Workplace;
let project: string;
let printed: string;
const terminal: Terminal = {
  print: (text) => (printed = withoutCommandMarks(text)),
  note: () => undefined,
  paint: (_, text) => text,
  during: (_, work) => work(),
};

function put(directory: string, files: Record<string, string>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }
}

const get = (path: string): string => readFileSync(join(project, path), "utf8");
const execute = (cwd: string, program: string, ...words: string[]): string =>
  execFileSync(program, words, { cwd, encoding: "utf8", stdio: "pipe" }).trim();
const changes = (): string => execute(project, "git", "status", "--porcelain");

function commit(directory: string): string {
  const author = ["-c", "user.name=t", "-c", "user.email=t@example.org"];
  execute(directory, "git", "init", "--quiet");
  execute(directory, "git", "add", "--all");
  execute(directory, "git", ...author, "commit", "--quiet", "--allow-empty", "--message=next");
  return execute(directory, "git", "rev-parse", "HEAD");
}

/** Publishes a release, and installs it as npx does. Its CLI writes its arguments to a file. */
function publish(version: string, isFromGit = true) {
  const files = {
    "package.json": JSON.stringify({ name: "pulumi-microvm", version }),
    "flake.nix": "{ outputs = _: { }; }\n",
    "nixos/module.nix": `# ${version}\n`,
    [`src/provider/scripts/${version}.sh`]: "true\n",
    "bin/cli/main.js": `fs = require("fs");
      fs.writeFileSync(process.argv[3] + "/called", "${version} " + process.argv[4]);
      process.exit(5);`,
  };
  const repository = join(at.directory, "published");
  put(repository, files);
  const rev = commit(repository);
  execute(repository, "git", "tag", `v${version}`);
  const modules = join(at.directory, version, "node_modules");
  put(join(modules, "pulumi-microvm"), files);
  const resolved = isFromGit ? `git+file://${repository}#${rev}` : "file:a.tgz";
  const packages = { "node_modules/pulumi-microvm": { resolved } };
  put(modules, { ".package-lock.json": JSON.stringify({ packages }) });
  return { root: join(modules, "pulumi-microvm"), url: `git+file://${repository}?rev=${rev}` };
}

const flake = (url: string): string => `{
  # pulumi-microvm.url = "an old note";
  inputs.pulumi-microvm.url = "${url}"; # mine
  outputs = _: { };
}
`;
const host = (pin: string): string => `let\n  pulumi-microvm = ${pin};\nin { mine = true; }\n`;

/** As `init` has left it, with a host that imports the copy. */
beforeEach(async () => {
  at = new Workplace();
  project = join(at.directory, "project");
  const { root, url } = publish("0.18.0");
  const dependencies = { "pulumi-microvm": `file:${COPY}.tgz` };
  put(project, {
    ".gitignore": "node_modules\n",
    "Pulumi.yaml": "name: home\n",
    "package.json": JSON.stringify({ name: "home", dependencies }),
    "flake.nix": flake(url),
    "hosts/hv1.nix": host("./pulumi-microvm"),
  });
  writeMissingFiles(project, vendoredFiles(root));
  writeFileSync(join(project, `${COPY}.tgz`), await packSelf(root, ""));
  execute(project, "npm", "install", "--no-audit", "--offline");
  commit(project);
  execute(project, "nix", "flake", "lock", ...FEATURES);
  commit(project);
});
afterEach(() => at.remove());

const upgrade = (root: string) => upgradeToOwnRelease(terminal, project, root);

test("all parts get the release, the user's files stay, and a repeat changes nothing", async () => {
  put(project, { [`${COPY}/NOTES`]: "mine" });
  const { root, url } = publish("0.19.0");
  expect(await upgrade(root)).toBe(0);
  expect(get("flake.nix")).toBe(flake(url));
  expect(get("flake.lock")).toContain(url.slice(-40));
  for (const place of [COPY, "node_modules/pulumi-microvm"]) {
    expect(get(`${place}/nixos/module.nix`)).toBe("# 0.19.0\n");
    expect(existsSync(join(project, place, "src/provider/scripts/0.18.0.sh"))).toBe(false);
  }
  expect(get(`${COPY}/NOTES`)).toBe("mine");
  expect(printed).toMatch(/now has pulumi-microvm 0\.19\.0[^]*1\. Copy .* to hv1[^]*2\. Review/);
  expect(printed).not.toContain("3.");

  commit(project);
  for (const again of [root, join(project, "node_modules/pulumi-microvm")]) {
    expect(await upgrade(again)).toBe(0);
    expect(printed).toMatch(/^The repository already has .* Nothing was changed\.$/);
    expect(changes()).toBe("");
  }
});

test("a release from a file gives the flake and a host that has fetched it the copy", async () => {
  rmSync(join(project, COPY), { recursive: true });
  put(project, { "hosts/hv1.nix": host('builtins.fetchGit { url = "https://a"; rev = "0"; }') });
  await upgrade(publish("0.19.0", false).root);
  expect(get("flake.nix")).toBe(flake(`path:./${COPY}`));
  expect(get("hosts/hv1.nix")).toBe(host("./pulumi-microvm"));
  expect(get(`${COPY}/nixos/module.nix`)).toBe("# 0.19.0\n");
});

test("an edit in the copy is refused before any change, and the remedy works", async () => {
  put(project, { [`${COPY}/nixos/module.nix`]: "# mine\n" });
  commit(project);
  const { root } = publish("0.19.0");
  await expect(upgrade(root)).rejects.toThrow("nor the new one: nixos/module.nix");
  expect(changes()).toBe("");
  rmSync(join(project, COPY), { recursive: true });
  expect(await upgrade(root)).toBe(0);
  expect(get(`${COPY}/nixos/module.nix`)).toBe("# 0.19.0\n");
});

test.each([
  ["flake.nix", "Nix cannot lock"],
  ["package.json", "npm cannot install"],
])("after a failure for %s, a repeat converges", async (file, error) => {
  const { root, url } = publish("0.19.0");
  const before = get(file);
  const broken = before.replace("outputs", "= outputs").replace("{", '{"workspaces": 1,');
  put(project, { [file]: broken });
  await expect(upgrade(root)).rejects.toThrow(error);
  put(project, { [file]: before });
  expect(await upgrade(root)).toBe(0);
  expect(get("flake.nix")).toBe(flake(url));
  expect(get("node_modules/pulumi-microvm/nixos/module.nix")).toBe("# 0.19.0\n");
  expect(printed).toContain("to hv1");
});

test("an older release is refused, and so is one that a pull has outdated", async () => {
  await expect(upgrade(publish("0.9.0").root)).rejects.toThrow("0.9.0 is older");
  put(project, { "package-lock.json": get("package-lock.json").replace("sha512-", "sha512-A") });
  await expect(upgrade(join(project, "node_modules/pulumi-microvm"))).rejects.toThrow(
    "than package-lock.json",
  );
});

test("each stack gets only its own steps", async () => {
  const site = read("templates/site/stacks/prod.yaml");
  const withBucket = site.replace(/^cluster:\n/m, "$&  backup: { bucket: 's3:https://a.org/b' }\n");
  const secret = (key: string): string => `  home:${key}: { secure: x }\n`;
  put(project, {
    "stacks/plain.yaml": site,
    "stacks/vault.yaml": withBucket,
    "Pulumi.vault.yaml": `secretsprovider: hashivault://a\nconfig:\n${secret("backupPassword")}`,
    "stacks/phrase.yaml": withBucket,
    "Pulumi.phrase.yaml":
      "encryptionsalt: x\nconfig:\n" + secret("backupPassword") + secret("backupAccessKey"),
  });
  commit(project);
  put(project, { "forgotten.nix": "" });
  await upgrade(publish("0.19.0").root);
  expect(printed.match(/backupPassphrase --stack \w+|backup setup --stack \w+/g)).toEqual([
    "backupPassphrase --stack vault",
    "backup setup --stack phrase",
  ]);
  expect(printed).toContain("git add: forgotten.nix");
  expect(printed).not.toContain("home.plain.site");
});

test("the steps name the former switch of the pod firewall, and pods that would open", async () => {
  const site = read("templates/site/stacks/prod.yaml");
  const ownNetwork = site.replace(/^gitops:[^]*?\n(?=\w|$(?![^]))/m, "");
  put(project, {
    "modules/worker.nix": "{ systemd.services.pod-firewall.enable = false; }\n",
    "stacks/plain.yaml": site,
    "stacks/own.yaml": ownNetwork,
    "stacks/stated.yaml": ownNetwork.replace(/^cluster:\n/m, "$&  podFirewall: true\n"),
  });
  commit(project);
  await upgrade(publish("0.19.0").root);
  expect(printed).toContain("Remove the unit pod-firewall from modules/worker.nix");
  expect(printed.match(/\w+(?= does not install Cilium)/g)).toEqual(["own"]);
});

test("with a tag, the release itself does the work, and its exit code counts", async () => {
  publish("0.19.0");
  expect(await upgradeCommand(terminal, { directory: project, release: "0.19.0" })).toBe(5);
  expect(get("called")).toBe("0.19.0 upgrade");
});

test("a release that does not exist changes nothing", async () => {
  const asked = upgradeCommand(terminal, { directory: project, release: "v9.9.9" });
  await expect(asked).rejects.toThrow(/npm cannot fetch git\+file:.*#v9\.9\.9/);
  expect(changes()).toBe("");
});

test("no word becomes a name for the registry, or an option of npm", () => {
  expect(toPackageSpec(project, "latest")).toMatch(/^git\+file:.*#latest$/);
  for (const word of ["", "pulumi-microvm@1", "--global", "https://a.org/b.tgz"]) {
    expect(() => toPackageSpec(project, word)).toThrow("names no release");
  }
  expect(() => toPackageSpec(project, "missing.tgz")).toThrow("there is no file");
});
