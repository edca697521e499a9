/**
 * systemd does not respond for a moment, for example while it re-executes: that is never a fact.
 */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { runText, sent, wrap } from "./background";
import { installK0s } from "./fakeK0s";
import { system, vm } from "./operations";
import { Sandbox } from "./sandbox";

let box: Sandbox;
beforeEach(() => {
  box = new Sandbox();
  box.skipPauses();
});
afterEach(() => box.remove());

/** This number of systemctl calls fails without a response. */
const silence = (calls: number): void => box.write("silent", `${calls}\n`);
const left = (): number => Number(readFileSync(box.path("silent"), "utf8"));

/** The facts of a probe by kind, and its other lines. */
function probe(): string[] {
  box.write("run/operations/op/output", "inner done\n");
  const { output } = box.run("operate", { operation: "op", nonce_inner: "inner" });
  return output.split("\n");
}

function replace(name: string, text: string): void {
  writeFileSync(box.path("bin", name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
}

/** Units that are installed and enabled. */
const UNITS = `multi-user.target static -
microvm@.service linked -
install-microvm-kw1.service enabled enabled
pulumi-microvm-autostart.service enabled enabled`;

describe("a probe", () => {
  beforeEach(() => {
    expect(box.run("microvm-apply", vm()).code).toBe(0);
    box.write("units/libvirtd.socket", "");
    replace("virsh", "");
  });

  test("retries and reports the same facts", () => {
    const facts = (lines: string[]): string[] =>
      lines.filter((line) => /^(libvirtd|unit|active|invocation)\t/.test(line));
    const whole = facts(probe());
    expect(whole).toContain("libvirtd\tactive\tactive");
    expect(whole).toContain("active\tmicrovm@kc1.service\tactive");
    for (const calls of [1, 2, 3]) {
      silence(calls);
      expect(facts(probe())).toEqual(whole);
      expect(left()).toBe(0);
    }
  });

  test("reports unknown if there is still no response", () => {
    const real = readFileSync(box.path("bin/systemctl"), "utf8");
    replace("systemctl", `case $1 in is-active | list-unit-files) exit 1 ;; esac\n${real}`);
    const lines = probe();
    expect(lines).toContain("silent\tlibvirtd");
    expect(lines).toContain("silent\tunits");
    expect(lines.some((line) => /^(unit|libvirtd)\t/.test(line))).toBe(false);
    expect(lines).toContain("probed");
  });

  test("accepts a host without the units", () => {
    const lines = probe();
    expect(lines).toContain("unit\tpulumi-microvm-autostart.service\t");
    expect(lines.some((line) => line.startsWith("silent\t"))).toBe(false);
    replace("systemctl", `[ "$1" != list-unit-files ] || { echo '${UNITS}'; exit 0; }\nexit 3`);
    expect(probe().filter((line) => line.startsWith("unit\t"))).toEqual([
      "unit\tmicrovm@.service\tinstalled",
      "unit\tinstall-microvm-kw1.service\tenabled",
      "unit\tpulumi-microvm-autostart.service\tenabled",
    ]);
  });

  test("never reports a VM with an unknown state as stopped", () => {
    const real = readFileSync(box.path("bin/systemctl"), "utf8");
    replace("systemctl", `[ "$1" != list-units ] || exit 1\n${real}`);
    expect(probe().join("\n")).toMatch(
      /^n0nce fail operation\tthe host did not answer: systemctl list-units\t/m,
    );
  });

  test("retries libvirtd unless it exceeds its time limit", () => {
    const tries = (text: string): { answers: boolean; tries: number } => {
      box.write("tries", "");
      replace("virsh", `echo >>"$BOX/tries"\n${text}`);
      const answers = probe().includes("libvirtd\tanswers\tyes");
      return { answers, tries: readFileSync(box.path("tries"), "utf8").length };
    };
    expect(tries('[ "$(wc -l <"$BOX/tries")" -gt 2 ]')).toEqual({ answers: true, tries: 3 });
    expect(tries("exit 1")).toEqual({ answers: false, tries: 5 });
    expect(tries("exit 124")).toEqual({ answers: false, tries: 1 });
  });

  test("asks libvirtd only for its URI, because for its version it starts QEMU", () => {
    replace("virsh", 'echo "$*" >"$BOX/asked"');
    probe();
    expect(readFileSync(box.path("asked"), "utf8")).toBe("-c qemu:///system uri\n");
  });

  test("has the time of its end, however long libvirtd takes", () => {
    box.write("now", "1000\n");
    replace("date", 'cat "$BOX/now"');
    replace("virsh", 'echo 1050 >"$BOX/now"');
    expect(probe()).toContain("clock\t1050");
  });

  describe("of closures", () => {
    const root = (): string => `${box.path("store")}/${"0".repeat(32)}-runner`;
    const INVALID = (): string => `invalid\t${root()}`;
    const ofClosures = (): string[] =>
      probe().filter((line) => /^(closure|invalid|silent\tclosures)/.test(line));

    beforeEach(() => {
      mkdirSync(box.path("gcroots/pulumi-microvm/kc1"), { recursive: true });
      writeFileSync(root(), "");
      symlinkSync(root(), box.path("gcroots/pulumi-microvm/kc1/runner"));
    });

    test("asks nix-store again", () => {
      replace("nix-store", `[ -e "$BOX/asked" ] || { : >"$BOX/asked"; exit 1; }\necho '${root()}'`);
      expect(ofClosures()).toEqual([`closure\tkc1/runner\t${root()}`, INVALID()]);
    });

    test("says if nix-store does not answer, instead of valid paths", () => {
      replace("nix-store", "exit 1");
      expect(ofClosures()).toContain("silent\tclosures");
    });

    test("is not confused by a root that is not a store path", () => {
      symlinkSync("/etc", box.path("gcroots/pulumi-microvm/kc1/other"));
      replace("nix-store", `case $* in *' /etc'*) exit 1 ;; esac`);
      expect(ofClosures().sort()).toEqual([
        "closure\tkc1/other\t/etc",
        `closure\tkc1/runner\t${root()}`,
        "invalid\t/etc",
      ]);
    });
  });

  test("reports that the bridges could not be read", () => {
    replace("ip", "exit 1");
    expect(probe()).toContain("silent\tbridges");
  });

  test.each([
    ["Intel", "flags\t\t: fpu vmx sse2", true],
    ["AMD", "flags\t\t: fpu svm sse2", true],
    ["ARM", "CPU implementer\t: 0x41", true],
    ["a VM without nested virtualization", "flags\t\t: fpu sse2", false],
  ])("reports whether the processor can run KVM: %s", (_, line, expected) => {
    box.write("cpuinfo", `processor\t: 0\n${line}\n`);
    expect(probe().includes("kvm\tflags")).toBe(expected);
  });

  test("lists file systems that can contain images, and the sizes of local ones", () => {
    replace(
      "df",
      `echo 'Avail Filesystem Mounted on'
echo '5 /dev/sda1 /'
echo '7 /dev/sdb1 /data/a:b c'
echo '- /dev/sdc1 /hidden'
echo '9 tmpfs /run/user/0'`,
    );
    const remote = "nas:/export /data nfs4 rw 0 0\n//nas/share /share cifs rw 0 0\n";
    box.write("mounts", `/dev/sda1 / ext4 rw 0 0\n${remote}nas:/x /run/x nfs4 rw 0 0\n`);
    expect(probe().filter((line) => line.startsWith("file-system"))).toEqual([
      "file-system\tnas:/export\t/data\t",
      "file-system\t//nas/share\t/share\t",
      "file-system\t/dev/sda1\t/\t5",
      "file-system\t/dev/sdb1\t/data/a:b c\t7",
    ]);
  });
});

describe("an operation", () => {
  test.each([1, 2, 3, 4])("continues after %d calls without a response", (calls) => {
    silence(calls);
    expect(box.run("microvm-apply", vm())).toMatchObject({ code: 0 });
    expect(left()).toBe(0);
    silence(calls);
    expect(box.run("microvm-remove", vm())).toMatchObject({ code: 0 });
    expect(left()).toBe(0);
  });

  test("fails if systemd never reports the state of a VM, and starts nothing", () => {
    silence(1000);
    const { code, output } = box.run("microvm-apply", vm());
    expect(code).toBe(1);
    expect(output).toMatch(/fail operation\tthe host did not answer: systemctl is-active\t/);
    expect(box.journal().join()).not.toContain("starting");
  });

  test("fails in a guest without blaming the host", () => {
    installK0s(box);
    replace("systemctl", "exit 1");
    const own = { cluster: "production", record: "{}", stack: "prod", project: "microvms" };
    const { output } = box.run("k0s-found", { ...own, founds: "no", seconds: "5" });
    expect(output).toMatch(/fail operation\tthe guest did not answer: systemctl is-active\t/);
  });

  // Of a direct connection, of dbus-daemon, of dbus-broker, and of a bus that closes.
  test.each([
    "Failed to wait for response: Connection reset by peer",
    "Failed to start x: Message recipient disconnected from message bus without replying",
    "Failed to start x: Remote peer disconnected",
    "Failed to start x: Connection terminated",
  ])("waits for the job of a request whose response was lost: %s", (words) => {
    const real = readFileSync(box.path("bin/systemctl"), "utf8");
    replace(
      "systemctl",
      `if [ "$1" = start ] && [ ! -e "$BOX/lost" ]; then
  : >"$BOX/lost"
  echo '${words}' >&2
  exit 1
fi
${real}`,
    );
    expect(box.run("microvm-apply", vm())).toMatchObject({ code: 0 });
    expect(box.contents()["microvms/kc1/booted"]).toMatch(/^-> /);
  });

  test("does not retry a unit that failed", () => {
    const real = readFileSync(box.path("bin/systemctl"), "utf8");
    replace(
      "systemctl",
      `[ "$1" != start ] || { echo >>"$BOX/starts"; echo 'Job for it failed.' >&2; exit 1; }\n` +
        real,
    );
    expect(box.run("microvm-apply", vm()).output).toContain("did not start");
    expect(readFileSync(box.path("starts"), "utf8")).toBe("\n");
  });
});

test("a unit has a description, or else the journal would show its whole script", async () => {
  wrap(box, "systemd-run", 'printf "%s\\n" "$@" >"$BOX/words"\nexec "$STUB" "$@"');
  const { text, parameters, payload } = sent(box, "microvm-apply", "op", vm());
  expect(await runText(box, text, parameters, payload)).toMatchObject({ code: 0 });
  expect(readFileSync(box.path("words"), "utf8")).toMatch(/^--description=.{1,80}$/m);
});

describe("a unit whose first systemd-run fails", () => {
  /** `first`: what the first call for each unit does before it fails; `again`: what others do. */
  function loseResponses(first: string, again = 'exec "$STUB" "$@"'): void {
    wrap(
      box,
      "systemd-run",
      `for word do
  case $word in --unit=*) lost=$BOX/lost-\${word#--unit=} ;; esac
done
if [ ! -e "$lost" ]; then
  : >"$lost"
  ${first}
  echo 'Failed to start transient service unit: Connection reset by peer' >&2
  exit 1
fi
${again}`,
    );
  }
  const RUN = '"$STUB" "$@"';
  const LOADED =
    "echo 'Failed to start transient service unit: Unit x was already loaded.' >&2; exit 1";
  const cases: [string, Parameters<typeof loseResponses>][] = [
    ["was not started", [":"]],
    ["has ended", [RUN]],
    ["still exists", [RUN, LOADED]],
  ];

  test.each(cases)("runs an operation once if it %s", async (_, lost) => {
    loseResponses(...lost);
    const { text, parameters, payload } = sent(box, "microvm-apply", "op", vm());
    expect(await runText(box, text, parameters, payload)).toMatchObject({ code: 0 });
    expect(readFileSync(box.path("journal"), "utf8").match(/^op: starting kc1$/gm)).toHaveLength(1);
  });

  test.each(cases.slice(0, 2))("switches the host once if it %s", (_, lost) => {
    const parameters = system(box);
    const file = "store/b/bin/switch-to-configuration";
    const text = readFileSync(box.path(file), "utf8");
    box.write(file, text.replace("#!/bin/sh\n", '#!/bin/sh\necho >>"$BOX/switches"\n'));
    loseResponses(...lost);
    expect(box.run("system-switch", parameters)).toMatchObject({ code: 0 });
    expect(box.running()).toEqual({ current: "b", phase: "switching" });
    expect(readFileSync(box.path("switches"), "utf8")).toBe("\n");
    expect(box.run("system-confirm", parameters)).toMatchObject({ code: 0 });
    expect(box.run("system-reboot", parameters)).toMatchObject({ code: 0 });
    expect(Object.keys(box.contents())).toContain("units/pulumi-microvm-reboot-PID.timer");
  });
});
