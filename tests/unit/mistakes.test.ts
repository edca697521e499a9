/** The most likely mistakes of a new user, and their messages. */
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { missingFlakeMessage } from "../../src/evaluation/evaluate";
import { withNixHint } from "../../src/evaluation/hint";
import { siteArgs } from "../../components/program";
import { section } from "../documents";
import { MISTAKES, documented } from "../troubleshooting";
import { SITE, faultsOf } from "./site/cases";

const TESTS = join(__dirname, "..");

/** The text of all tests. */
function tests(): string {
  const files = readdirSync(TESTS, { recursive: true, encoding: "utf8" });
  const texts = files
    .filter((file) => file.endsWith(".test.ts"))
    .map((file) => readFileSync(join(TESTS, file), "utf8"));
  return texts.join("\n");
}

test("some test produces the message of each mistake", () => {
  const calls = tests().matchAll(/documented\(\s*"([^"]+)"(?:, (\d))?/g);
  const used = new Set([...calls].map(([, name = "", nth = "0"]) => `${name} ${nth}`));
  const needed = Object.entries(MISTAKES).flatMap(([name, excerpts]) =>
    excerpts.map((_, nth) => `${name} ${nth}`),
  );
  expect(needed.filter((one) => !used.has(one))).toEqual([]);
});

test("the manual's table of Pulumi's errors has only such messages", () => {
  const table = section("docs/troubleshooting.md", "Errors of Pulumi itself");
  const quoted = [...table.matchAll(/^\| `(.*?)` \|/gm)].map(([, message]) => message);
  expect(quoted).not.toEqual([]);
  expect(Object.values(MISTAKES).flat()).toEqual(expect.arrayContaining(quoted));
});

test.each<[RegExp, (site: string) => string, string]>([
  [documented("wrong key"), (s) => s.replace("vcpu: 1", "vcpus: 1"), "profiles.worker.vcpus"],
  [documented("duplicate address"), (s) => s.replace("192.0.2.32", "192.0.2.31"), "vms.kw2.ip"],
  [documented("duplicate address"), (s) => s.replace("00:00:32", "00:00:31"), "vms.kw2.mac"],
  [documented("wrong subnet"), (s) => s.replace("192.0.2.31", "192.0.3.31"), "vms.kw1.ip"],
])("a fault of the site file is %s", (message, edit, where) => {
  const fault = faultsOf(edit(SITE)).find((one) => one.includes(` ${where}: `));
  expect(fault).toMatch(/^stacks\/x\.yaml:\d+:\d+ /);
  expect(fault).toMatch(message);
});

describe("old Node", () => {
  const { versions } = process;
  afterEach(() => Object.defineProperty(process, "versions", { value: versions }));

  test("the program ends before it reads anything", async () => {
    Object.defineProperty(process, "versions", { value: { ...versions, node: "20.20.2" } });
    await expect(siteArgs()).rejects.toThrow(documented("old Node"));
    await expect(siteArgs()).rejects.toThrow("https://nodejs.org/en/download");
  });
});

describe("flake not found", () => {
  let root: string;
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "pulumi-microvm-flake-"));
    mkdirSync(join(root, "systems"));
  });
  afterEach(() => rmSync(root, { recursive: true }));

  test("a directory without flake.nix is named, with what to correct", () => {
    for (const flake of [root, `path:${root}`, join(root, "none")]) {
      const message = missingFlakeMessage(flake) ?? "";
      expect(message).toMatch(documented("flake not found"));
      expect(message).toContain(`${flake} has no flake.nix; correct \`flake\` in the site file`);
    }
  });

  test("Nix looks for the flake of a plain path upward, and for no other", () => {
    writeFileSync(join(root, "flake.nix"), "");
    expect(missingFlakeMessage(join(root, "systems"))).toBeUndefined();
    expect(missingFlakeMessage(`path:${root}`)).toBeUndefined();
    expect(missingFlakeMessage(`path:${root}/systems`)).toContain("has no flake.nix");
  });

  test("flakes elsewhere, and those with parameters, are Nix's own business", () => {
    for (const flake of ["github:me/site", "git+file:/none", "path:/none?dir=x", "site"]) {
      expect(missingFlakeMessage(flake)).toBeUndefined();
    }
  });

  test.each([
    "error: getting status of '/nix/store/x-source/new.nix': No such file or directory",
    "error: path '/nix/store/x-source/new.nix' does not exist",
    "error: Path 'new.nix' in the repository \"/srv/site\" is not tracked by Git.",
  ])("a file that git does not know: %s", (message) => {
    mkdirSync(join(root, ".git"));
    // A mistyped name.
    expect(withNixHint(root, message)).toBe(message);
    writeFileSync(join(root, "new.nix"), "");
    for (const flake of [join(root, "systems"), `git+file:${root}?dir=a`, `git+file://${root}`]) {
      expect(withNixHint(flake, message)).toMatch(documented("flake not found", 1));
      expect(withNixHint(flake, message)).toContain(`run: git -C ${root} add -A`);
    }
    expect(withNixHint(`path:${root}`, message)).toBe(message);
    expect(withNixHint("github:me/site", message)).toBe(message);
  });

  test("a path with a space is named as it is on disk", () => {
    const flake = join(root, "my systems");
    mkdirSync(flake);
    expect(missingFlakeMessage(`path:${root}/my%20systems`)).toBeDefined();
    writeFileSync(join(flake, "flake.nix"), "");
    expect(missingFlakeMessage(`path:${root}/my%20systems`)).toBeUndefined();
    mkdirSync(join(flake, ".git"));
    const message = "error: path '/nix/store/x-source/flake.nix' does not exist";
    expect(withNixHint(`git+file:${root}/my%20systems`, message)).toContain(
      `git -C '${flake}' add`,
    );
  });

  test("a machine without a network is not a matter of git", () => {
    const message =
      "warning: the group 'nixbld' specified in 'build-users-group' does not exist\nerror:\n" +
      "  error: unable to download 'https://example.org/a': Could not resolve hostname (6)";
    expect(withNixHint(root, message)).toContain("Check the network");
    expect(withNixHint(root, message)).not.toContain("git -C");
  });

  test("another error of Nix has no hint", () => {
    expect(withNixHint("/srv/site", "error: syntax error")).toBe("error: syntax error");
  });
});

test("a flake input that is older than the site's keys gets a remedy", () => {
  const message = "error: mkSite:\n  site.json has version 2; mkSite supports version 1";
  expect(withNixHint("/srv/site", message)).toContain("Update that input");
});

test.each([
  "error: The option `boot.initrd.systemd.enable' can no longer be used since it's been removed.",
  "error:\nFailed assertions:\n- The option definition `boot.initrd.systemd.enable' in " +
    "`/nix/store/x-source/nixos-modules/microvm/optimization.nix' no longer has any effect",
])("a microvm.nix that is older than NixOS gets a remedy: %s", (message) => {
  expect(withNixHint("/srv/site", message)).toContain("run: nix flake update microvm");
  const other = message.replace("boot.initrd.systemd", "sound");
  expect(withNixHint("/srv/site", other)).toBe(other);
});
