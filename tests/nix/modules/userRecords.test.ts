/**
 * The accounts of a VM across restarts: /etc persists, and /var only with a volume. The module's
 * activation scripts run in a directory. With NIXPKGS_LIB, NixOS's own script for the accounts runs
 * between them; it requires root, and Perl with JSON and File::Slurp.
 */
import { execFileSync } from "node:child_process";
import { appendFileSync, existsSync, mkdirSync, mkdtempSync } from "node:fs";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { checkout } from "../../../dev/lab/paths";
import { evaluate } from "../nix";

const snippets = z.record(z.string(), z.object({ deps: z.array(z.string()), text: z.string() }));
const scriptsOf = (module: string) =>
  snippets.parse(evaluate(`(t.guest [ ${module} ]).system.activationScripts`));
const scripts = scriptsOf("{ }");
const before = scripts["users"]?.deps ?? [];
const after = Object.keys(scripts).filter((name) => scripts[name]?.deps.includes("users"));

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "pulumi-microvm-users-"));
  for (const directory of ["etc", "var/lib/nixos"]) mkdirSync(at(directory), { recursive: true });
});
afterEach(() => rmSync(root, { recursive: true }));

const at = (path: string): string => join(root, path);
const read = (path: string): string => readFileSync(at(path), "utf8");
const record = (name: string): string => `var/lib/nixos/${name}`;
const loseVar = (): void => rmSync(at("var"), { recursive: true });

/** A copy of a script that works below `root`. */
function confined(file: string): string {
  const text = readFileSync(file, "utf8").replaceAll(/\/(etc|var\/lib)\//g, `${root}$&`);
  writeFileSync(at("script"), text);
  return at("script");
}

/** An evaluation without a store does not copy the script, so this takes it from the checkout. */
function runSnippets(names: string[]): void {
  for (const name of names) {
    const text = scripts[name]?.text.replace(/\/nix\/store\/\w+-([\w.-]+)/, (_, file: string) =>
      confined(join(checkout, "nixos", "modules", "microvm", file)),
    );
    execFileSync("bash", ["-c", text ?? "false"]);
  }
}

describe("the records of NixOS", () => {
  const written = {
    "declarative-users": "alice root",
    "declarative-groups": "staff wheel",
    "uid-map": '{"alice":1000,"root":0}',
    "gid-map": '{"staff":999}',
    "auto-subuid-map": '{"alice":100000}',
  };
  function activateOnce(): void {
    runSnippets(before);
    for (const [name, text] of Object.entries(written)) writeFileSync(at(record(name)), text);
    runSnippets(after);
  }

  test("return after a restart without /var", () => {
    activateOnce();
    loseVar();
    runSnippets(before);
    const found = Object.keys(written).map((name) => [name, read(record(name)).trim()]);
    expect(Object.fromEntries(found)).toEqual(written);
  });

  test("on an older /var keep their ids, and learn who was declared since", () => {
    activateOnce();
    writeFileSync(at(record("uid-map")), '{"bob":1000}');
    writeFileSync(at(record("declarative-users")), "bob");
    runSnippets(before);
    expect(read(record("uid-map"))).toBe('{"bob":1000}');
    expect(read(record("declarative-users"))).toBe("bob alice root");
  });

  test("are recovered from the accounts if there is no copy", () => {
    writeFileSync(at("etc/passwd"), "alice:x:1000:100:::\nbob:x:1001:100:::\neve:x:1002:100:::\n");
    writeFileSync(
      at("etc/shadow"),
      "alice:!:1::::::\nbob:$6$x:1::::::\neve:!:20800:0:99999:7:::\n",
    );
    writeFileSync(at(record("uid-map")), '{"alice":1000}');
    runSnippets(before);
    expect(read(record("declarative-users")).trim()).toBe("alice bob");
    expect(JSON.parse(read(record("uid-map")))).toEqual({ alice: 1000, bob: 1001 });
  });

  test.each(["services.userborn", "systemd.sysusers"])("are left alone with %s", (option) => {
    expect(Object.keys(scriptsOf(`{ ${option}.enable = true; }`))).toEqual(["pulumi-microvm"]);
  });
});

const realLib = process.env["NIXPKGS_LIB"] ?? "";
const realScript = join(realLib, "..", "nixos", "modules", "config", "update-users-groups.pl");

if (realLib !== "" && existsSync(realScript)) {
  describe("with NixOS's script for the accounts, on a VM without /var", () => {
    /** Each user has a password, a group of its own, and is in wheel. */
    function updateAccounts(names: string[]): void {
      const users = names.map((name) => ({
        ...{ name, group: name, description: "", home: "/", shell: "/bin/sh" },
        ...{ hashedPassword: "$6$hash", autoSubUidGidRange: true },
      }));
      const groups = [
        { name: "wheel", gid: 1, members: names },
        ...names.map((name) => ({ name, members: [] })),
      ];
      writeFileSync(at("spec.json"), JSON.stringify({ mutableUsers: true, users, groups }));
      // Without a PATH, the script does not find this machine's nscd.
      const command = ["-c", 'perl=$(command -v perl); PATH=/none "$perl" "$@"', "sh"];
      execFileSync("sh", [...command, confined(realScript), at("spec.json")], { stdio: "pipe" });
    }
    function activate(...names: string[]): void {
      runSnippets(before);
      updateAccounts(names);
      runSnippets(after);
    }
    function restart(...names: string[]): void {
      loseVar();
      activate(...names);
    }
    const FILES = ["passwd", "shadow", "group", "subuid"];
    const filesWith = (name: string) => FILES.filter((file) => read(`etc/${file}`).includes(name));
    const idOf = (name: string, file = "passwd") =>
      new RegExp(`^${name}:(?:x:)?(\\d+)`, "m").exec(read(`etc/${file}`))?.[1];
    const idsOf = (name: string) => ["passwd", "group", "subuid"].map((file) => idOf(name, file));

    test("a removed user is gone, and its ids are reserved for its return", () => {
      restart("alice", "bob");
      const [alice, bob] = [idsOf("alice"), idsOf("bob")];
      expect(filesWith("bob")).toEqual(FILES);
      restart("alice");
      expect(filesWith("bob")).toEqual([]);
      restart("alice", "carol");
      expect(idsOf("carol").filter((id, index) => id === bob[index])).toEqual([]);
      restart("alice", "bob", "carol");
      expect([idsOf("alice"), idsOf("bob")]).toEqual([alice, bob]);
    });

    test.each([
      ["a live switch", activate],
      ["a restart", restart],
    ])("an existing guest keeps its ids and settles after %s", (_, upgrade) => {
      updateAccounts(["alice", "bob"]);
      loseVar();
      updateAccounts(["alice"]);
      appendFileSync(at("etc/passwd"), "eve:x:2000:100::/:/bin/sh\n");
      appendFileSync(at("etc/shadow"), "eve:!:20800:0:99999:7:::\n");
      const [alice, bob] = [idOf("alice"), idOf("bob")];
      expect(bob).toBeDefined();

      upgrade("alice");
      expect([idOf("alice"), idOf("bob"), idOf("eve")]).toEqual([alice, undefined, "2000"]);
      expect(read("etc/shadow")).not.toContain("bob");
      expect(read("etc/group")).toContain("wheel:x:1:alice\n");
      const settled = FILES.map((file) => read(`etc/${file}`));
      restart("alice");
      expect(FILES.map((file) => read(`etc/${file}`))).toEqual(settled);
      restart("alice", "bob");
      expect(idOf("bob")).toBe(bob);
    });
  });
}
