/**
 * The provider, the engine or the connections are stopped at mutations of a VM's create and update.
 * The next `up` converges, the journal of the host contains each mutation once, and no process
 * remains. tests/scripts/crash.test.ts has every kill point within an operation.
 */
import {
  ENGINE,
  Gate,
  NEVER,
  PROVIDER,
  cutLinks,
  gone,
  killedAt,
  processesBelow,
  send,
  signal,
  startUp,
} from "../kill";
import { journalEnd, mutations } from "../journal";
import { answers, cancel, expectNoChanges, on, reboot, state, until, up } from "../lab";
import type { Started } from "../lab";
import { SiteCopy, ONLY_KW2 } from "../site";
import { sample, stepsUpTo } from "../../sample";
import { soakTest } from "../../selection";

const site = new SiteCopy(false, ONLY_KW2);
const gate = new Gate("hv2");
const kw7 = {
  hypervisor: "hv2",
  profile: "worker",
  ip: "198.18.0.37",
  mac: "02:00:00:00:00:37",
  volumes: { var: { size: "64MiB", mountPoint: "/var/lib/data", onDelete: "delete" } },
};
const there = { "vms.kw7": kw7 };
/** What a failed test may leave on the host without an entry in the state. */
const LEFT = ["/var/lib/microvms/kw7"]
  .concat(["volumes/kw7.var.json", "trash/kw7.*"].map((path) => `/var/lib/pulumi-microvm/${path}`))
  .join(" ");
const changed = { "vms.kw7": { ...kw7, memory: "208MiB" } };

beforeAll(async () => {
  await site.use();
  await gate.install();
});
beforeEach(async () => {
  await gate.open();
  await cancel();
  await takeBack();
  await site.reset();
  await up();
  await on("hv2", `rm -rf ${LEFT}`);
});
afterAll(async () => {
  await gate.remove();
  await site.release();
});

/** Adopts what a failed run left on the host without an entry in the state. */
async function takeBack(): Promise<void> {
  const vms = await on("hv2", "ls /var/lib/pulumi-microvm/vms 2>/dev/null || true");
  const isThere = vms.includes("kw7");
  if (isThere && !(await state()).has("MicroVm kw7")) {
    await site.set(there);
    await up();
  }
}

/** How to stop a run that waits at the gate. `ends`: the run ends before the gate opens. */
interface Cut {
  act: (running: Started) => Promise<unknown>;
  ends: boolean;
}

/** Stops a run at its mutations, each time from the same start. Returns the number of mutations. */
async function cutAtEachStep(from: object, to: object, cut: Cut): Promise<number> {
  await reset(from);
  await gate.stopAt(NEVER);
  await site.set({ ...to });
  await up();
  const last = (await gate.passed()).length;
  for (const step of stepsUpTo(last)) {
    await reset(from);
    await cutAt(step, to, cut);
  }
  return last;
}

async function reset(to: object): Promise<void> {
  await site.set({ ...to });
  await up();
  await on("hv2", "[ -e /var/lib/pulumi-microvm/vms/kw7.json ] || rm -rf /var/lib/microvms/kw7");
}

/** Stops a run at one mutation, and then converges what it left. */
async function cutAt(step: number, to: object, cut: Cut): Promise<void> {
  const end = await journalEnd("hv2");
  await gate.stopAt(step);
  await site.set({ ...to });
  const running = startUp();
  // The step is part of the value, so that a failed test reports it.
  expect({ step, reached: await gate.reached(running) }).toEqual({ step, reached: true });
  // Includes the plugins of other packages.
  const plugins = processesBelow(running.pid, "/main.js 127.0.0.1:");
  expect(plugins.length).toBeGreaterThan(0);
  await cut.act(running);
  if (cut.ends) expect((await running.ended).code).not.toBe(0);
  await gate.open();
  const { code, text } = await running.ended;
  if (!cut.ends && code !== 0) throw new Error(`the run did not continue: ${text}`);
  await gone(plugins);
  await cancel();
  if (cut.ends) await up();
  await expectNoChanges();
  await expectOnce(end);
}

/** The journal contains each mutation of the VM once. */
async function expectOnce(end: string): Promise<void> {
  const lines = (await mutations("hv2", end)).filter((line) => line.includes("kw7"));
  expect(lines.length).toBeGreaterThan(0);
  expect(lines).toEqual([...new Set(lines)]);
}

const killed = (text: string): Cut => ({
  act: (running) => gone(signal(running, text, "SIGKILL")),
  ends: true,
});
const CTRL_C: Cut = {
  act: (running) => Promise.resolve(signal(running, ENGINE, "SIGINT")),
  ends: true,
};
const CTRL_C_TWICE: Cut = {
  act: async (running) => {
    signal(running, ENGINE, "SIGINT");
    // Two signals at once could count as one. The engine may end after the first.
    await Promise.race([running.printed(/\^C received; cancelling/), running.ended]);
    for (const pid of processesBelow(running.pid, ENGINE)) send(pid, "SIGINT");
  },
  ends: true,
};

describe("the provider is killed", () => {
  // The host finishes an operation without the provider, so one step of each resource is enough.
  // The test "while its VM starts" does this for the VM.
  const ofCreate = ["GC root kw7/runner", "creating volume kw7.var"];
  soakTest.each(sample("a create", ofCreate, 1))("at %s", async (text) => {
    await site.set(there);
    await killedAt(gate, text);
    await expectNoChanges();
  });

  soakTest("at each step of an update", async () => {
    const steps = await cutAtEachStep(there, changed, killed(PROVIDER));
    expect(steps).toBeGreaterThanOrEqual(2);
  });

  const notRunning = { "vms.kw7": { ...kw7, running: false } };
  const kept = (onDelete: string): object => ({
    "vms.kw7": { ...kw7, volumes: { var: { ...kw7.volumes.var, onDelete } } },
  });

  const ONE_STEP: [string, object, object, string][] = [
    ["stopping a VM", there, notRunning, "stopping kw7"],
    ["starting a stopped VM", notRunning, there, "starting kw7 at boot from now on"],
    ["moving a volume to the trash", kept("trash"), {}, "moving volume kw7.var"],
    ["retaining a volume", kept("retain"), {}, "keeping volume kw7.var"],
  ];
  for (const [title, from, to, text] of sample("one step", ONE_STEP, 1)) {
    const run = async (): Promise<void> => {
      await site.set({ ...from });
      await up();
      await site.set({ ...to });
      await killedAt(gate, text);
      await expectNoChanges();
      // Takes the retained volume back, so that the test can delete it.
      await site.set(there);
      await up();
    };
    soakTest(`at ${title}`, run);
  }

  async function killedWhen(when: () => Promise<true | undefined>): Promise<void> {
    await site.set(there);
    const running = startUp();
    await until("the moment to kill", 180, when);
    await gone(signal(running, PROVIDER, "SIGKILL"));
    expect((await running.ended).code).not.toBe(0);
  }

  async function expectCreated(end: string): Promise<void> {
    await up();
    expect(await on("kw7", "hostname")).toBe("kw7");
    await expectNoChanges();
    await expectOnce(end);
  }

  soakTest("while its operation waits for the host's lock", async () => {
    const end = await journalEnd("hv2");
    const lock = "flock /run/pulumi-microvm/locks/host sleep infinity";
    await on("hv2", `systemd-run -q -E PATH --unit=test-lock ${lock}`);
    const operations = "systemctl list-units --plain --no-legend 'pulumi-microvm-*-*'";
    await killedWhen(async () => ((await on("hv2", operations)) === "" ? undefined : true));
    await on("hv2", "systemctl stop test-lock");
    await expectCreated(end);
  });

  soakTest("while its VM starts", async () => {
    const end = await journalEnd("hv2");
    const unit = "/run/systemd/system/microvm@kw7.service.d";
    const waits = 'ExecStartPre=/bin/sh -c "until [ -e /run/go ]; do sleep 0.1; done"';
    await on(
      "hv2",
      `mkdir -p ${unit} && printf '%s\\n' '[Service]' '${waits}' >${unit}/wait.conf && ` +
        "systemctl daemon-reload",
    );
    const active = "systemctl is-active microvm@kw7 || true";
    await killedWhen(async () => ((await on("hv2", active)) === "activating" ? true : undefined));
    expect((await state()).get("MicroVm kw7")).toBeUndefined();
    await on("hv2", `touch /run/go; rm ${unit}/wait.conf`);
    await expectCreated(end);
    await on("hv2", "rm /run/go");
  });
});

/** The last step of a create: the start of the VM. */
const START = 8;

describe("a run is cut in another way", () => {
  soakTest("it continues after a restart of sshd", async () => {
    const restarted: Cut = { act: () => cutLinks("hv2", "systemctl restart ssh"), ends: false };
    await cutAt(START, there, restarted);
  });

  soakTest("it continues while systemd re-executes itself, and misses nothing there", async () => {
    await reset(there);
    // Ends with the file: `systemctl stop` may get no answer.
    await on(
      "hv2",
      "touch /run/re-execute; systemd-run -q -E PATH --collect sh -c " +
        "'while [ -e /run/re-execute ]; do systemctl daemon-reexec; sleep 1; done'",
    );
    try {
      const end = await journalEnd("hv2");
      await site.set({ "vms.kw7": { ...kw7, restart: "while systemd re-executes itself" } });
      const text = await up();
      expect(text).not.toMatch(/not installed|is inactive|not enabled|did not answer/);
      expect(await mutations("hv2", end)).toContain("restarting kw7");
      await expectNoChanges();
    } finally {
      await on("hv2", "rm /run/re-execute");
    }
  });

  soakTest.each<[string, Cut]>([
    ["the next up continues after one Ctrl-C", CTRL_C],
    ["the engine ends at once after two Ctrl-C", CTRL_C_TWICE],
    ["the provider ends when the engine is killed", killed(ENGINE)],
  ])("%s", (_, cut) => cutAt(START, there, cut));

  soakTest.each(sample("a reboot", [1, START], 1))(
    "the next up continues after a reboot at step %i",
    rebootAt,
  );
});

async function rebootAt(step: number): Promise<void> {
  await gate.stopAt(step);
  await site.set(there);
  const running = startUp();
  expect(await gate.reached(running)).toBe(true);
  await reboot("hv2");
  await running.ended;
  await answers("hv2");
  await up();
  expect(await on("kw7", "hostname")).toBe("kw7");
  await expectNoChanges();
}
