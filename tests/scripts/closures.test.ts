/** A closure that is built on its host. */
import { once } from "node:events";
import { existsSync, readFileSync, readdirSync, realpathSync } from "node:fs";
import { createServer } from "node:net";
import { wrap } from "./background";
import { closure } from "./operations";
import { Sandbox } from "./sandbox";

let box: Sandbox;
beforeEach(() => (box = new Sandbox()));
afterEach(() => box.remove());

test("has its record during the build, so that the state of a cancelled run has it too", () => {
  const record = box.path("state", "closures", "kc1.json");
  wrap(box, "nix-store", `[ "$1" != --realise ] || [ ! -e ${record} ] || : >"$BOX/recorded"`);
  const parameters = closure({ derivations: "/nix/store/x.drv" });
  expect(box.run("closure-apply", parameters)).toMatchObject({ code: 0 });
  expect(existsSync(box.path("recorded"))).toBe(true);
});

test("is built by the host's Nix daemon, if it has one", async () => {
  wrap(box, "nix-store", `[ "$1" != --realise ] || echo "\${NIX_REMOTE:-none}" >>"$BOX/stores"`);
  const parameters = closure({ derivations: "/nix/store/x.drv" });
  expect(box.run("closure-apply", parameters)).toMatchObject({ code: 0 });
  const daemon = createServer().listen(box.path("nix-daemon"));
  await once(daemon, "listening");
  expect(box.run("closure-apply", parameters)).toMatchObject({ code: 0 });
  daemon.close();
  expect(readFileSync(box.path("stores"), "utf8")).toBe("none\ndaemon\n");
});

test("whose build exceeds its time limit fails with a remedy, and the next run builds it", () => {
  const parameters = closure({ derivations: "/nix/store/x.drv", build_seconds: "1" });
  wrap(box, "nix-store", '[ "$1" != --realise ] || exec /bin/sleep 30');
  const { code, output } = box.run("closure-apply", parameters);
  expect(code).toBe(1);
  expect(output).toMatch(/fail operation\t.* did not finish within 1 s\tIncrease buildTimeout/);
  wrap(box, "nix-store", "");
  expect(box.run("closure-apply", { ...parameters, build_seconds: "60" }).code).toBe(0);
});

test.each([
  ["its output", ""],
  ["its derivation", "/nix/store/x.drv"],
])("reports that the garbage collector has deleted %s", (_, derivations) => {
  wrap(box, "nix-store", "exit 1");
  expect(box.run("closure-apply", closure({ derivations })).output).toMatch(
    /fail collected\t.* is not in the host's Nix store: its garbage collector/,
  );
});

test("has temporary GC roots from before its copy until it has its own", () => {
  const path = `/nix/store/${"a".repeat(32)}-runner`;
  box.addToStore(path);
  const expected = { key: "kc1", paths: box.moved(path) };
  expect(box.run("closure-expect", expected)).toMatchObject({ code: 0 });
  const [name = ""] = readdirSync(box.path("gcroots/auto"));
  const root = box.path("gcroots/auto", name);
  expect(realpathSync(root)).toBe(box.moved(path));
  expect(box.run("closure-apply", closure())).toMatchObject({ code: 0 });
  expect(existsSync(root)).toBe(false);
});

describe("whose build fails", () => {
  function failWith(printed: string): string {
    box.write("printed", printed);
    wrap(box, "nix-store", '[ "$1" != --realise ] || { cat "$BOX/printed" >&2; exit 100; }');
    return box.run("closure-apply", closure({ derivations: "/nix/store/x.drv" })).output;
  }

  // As Nix 2.26 prints it. In a NixOS system, many derivations depend on the one that fails.
  test("reports the failed derivation and its log, not those that depend on it", () => {
    const dependant = "error: 1 dependencies of derivation '/nix/store/etc.drv' failed to build\n";
    const output = failWith(`building '/nix/store/web.drv'...
error: builder for '/nix/store/web.drv' failed with exit code 1;
       last 2 log lines:
       > compiling
       > error: no such option
       For full logs, run:
         nix log /nix/store/web.drv
${dependant.repeat(9)}`);
    expect(output).toMatch(
      /\tthe build failed on the host: error: builder for .*web\.drv.* > error: no such option /,
    );
    expect(output).not.toMatch(/fail operation.*etc\.drv/);
  });

  test("reports the last lines if Nix has printed no error", () => {
    expect(failWith("terminate called\n")).toContain("failed on the host: terminate called");
  });
});
