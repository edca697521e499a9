/**
 * Random sequences of what happens to a cluster: changes, upgrades, killed providers, power
 * failures, lost disks, lost clusters that a backup restores. The cluster stays the same one, no
 * change of ours takes its quorum, and the second `up` is empty. Only in soak runs.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import {
  awaitNodes,
  caFingerprint,
  clusterSite,
  downtimes,
  expectMembers,
  kubectl,
  loseDisk,
  mostDown,
  useCluster,
  wipeData,
} from "../cluster";
import { Gate, PROVIDER, gone, processesBelow, send, startUp } from "../kill";
import { answers, cancel, expectNoChanges, lab, ok, program, reboot, up } from "../lab";
import { SiteCopy } from "../site";
import { Command, sequencesOf } from "../modelCommand";
import { soakTest } from "../../selection";

/** Each costs minutes. Every soak run draws other ones. */
const COMMANDS = 3;
const CONTROLLERS = ["c1", "c2", "c3"];
const WORKERS = ["w1", "w2"];
const HOST_OF: Readonly<Record<string, string>> = { c1: "hv1", c2: "hv2", c3: "hv1" };

const site = new SiteCopy();
const gate = new Gate("hv1");

/** What the site says of all members. */
interface Wish {
  minor: number;
  memoryMiB: number;
  restart: string;
}

class World {
  /** `searchOperator` skips this name. */
  private readonly directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-canary-"));
  private readonly key = join(this.directory, "key.txt");
  private wish: Wish = { minor: 36, memoryMiB: 256, restart: "0" };
  private ca = "";
  private recipient = "";

  async start(): Promise<void> {
    const made = await ok(lab(["exec", "age-keygen", "-o", this.key]));
    this.recipient = /age1\w+/.exec(made)?.[0] ?? "";
    await this.say({});
    await up();
    this.ca = await caFingerprint("c1");
    await kubectl("c1", "create configmap precious --from-literal=a=b");
  }

  async say(change: Partial<Wish>): Promise<void> {
    this.wish = { ...this.wish, ...change };
    const { minor, memoryMiB, restart } = this.wish;
    const own = [...CONTROLLERS, ...WORKERS].flatMap((name): [string, unknown][] => [
      [`vms.${name}.memory`, `${memoryMiB}MiB`],
      [`vms.${name}.restart`, restart],
    ]);
    await site.set({
      ...clusterSite({ controllers: 3, workers: 2 }),
      "cluster.k0sVersion": `1.${minor}`,
      "cluster.backup": { recipients: [this.recipient], keep: 1 },
      ...Object.fromEntries(own),
    });
  }

  /** The next value: each change is one. */
  next(key: keyof Wish): Promise<void> {
    const { minor, memoryMiB, restart } = this.wish;
    const values = {
      minor: { minor: minor + 1 },
      memoryMiB: { memoryMiB: memoryMiB === 256 ? 264 : 256 },
      restart: { restart: String(Number(restart) + 1) },
    };
    return this.say(values[key]);
  }

  async changed(key: keyof Wish): Promise<void> {
    await this.next(key);
    await up();
    expect(mostDown(await downtimes(CONTROLLERS))).toBe(1);
  }

  /** The run may end before that mutation. */
  async killed(key: keyof Wish, step: number): Promise<void> {
    await this.next(key);
    await gate.install();
    await gate.stopAt(step);
    const running = startUp();
    const plugins = (await gate.reached(running)) ? processesBelow(running.pid, PROVIDER) : [];
    for (const pid of plugins) send(pid, "SIGKILL");
    await gate.remove();
    await running.ended;
    await gone(plugins);
    await cancel();
  }

  /** All controllers lose their data after a backup. */
  async restored(): Promise<void> {
    const file = join(this.directory, "cluster.tar.gz.age");
    await ok(program("backup"));
    await ok(program("backup", "fetch", "-o", file));
    for (const name of CONTROLLERS) await wipeData(name);
    await ok(program("restore", file, "--identity", this.key, "--yes"));
  }

  remove(): void {
    rmSync(this.directory, { recursive: true });
  }

  async check(): Promise<void> {
    await up();
    await awaitNodes("c1", WORKERS, 120);
    await expectMembers("c1", { controllers: CONTROLLERS, workers: WORKERS, ca: this.ca });
    expect(await kubectl("c1", "get configmap precious -o jsonpath='{.data.a}'")).toBe("b");
    expect(await kubectl("c1", "get nodes -o jsonpath='{.items[*].spec.unschedulable}'")).toBe("");
    await expectNoChanges();
  }
}

async function powerFails(host: string): Promise<void> {
  await reboot(host, "--hard");
  await answers(host);
}

const keys = fc.constantFrom<keyof Wish>("minor", "memoryMiB", "restart");
const commands = [
  keys.map((key) => new Command<World>(`another ${key}`, (world) => world.changed(key))),
  fc
    .tuple(keys, fc.integer({ min: 1, max: 12 }))
    .map(
      ([key, step]) =>
        new Command<World>(`another ${key}, the provider killed at step ${step}`, (world) =>
          world.killed(key, step),
        ),
    ),
  fc
    .constantFrom("hv1", "hv2")
    .map((host) => new Command<World>(`the power of ${host} fails`, () => powerFails(host))),
  fc
    .constantFrom(...CONTROLLERS)
    .map(
      (name) =>
        new Command<World>(`${name} loses its disk`, () => loseDisk(HOST_OF[name] ?? "", name)),
    ),
  fc.constant(new Command<World>("all data is lost and restored", (world) => world.restored())),
];

useCluster(site);

soakTest(
  "any sequence of events",
  async () => {
    const world = new World();
    try {
      await world.start();
      const row = sequencesOf(commands, COMMANDS);
      await fc.assert(
        fc.asyncProperty(row, (sequence) =>
          fc.asyncModelRun(() => ({ model: {}, real: world }), sequence),
        ),
        // A shorter sequence would continue from this one, so a failed one cannot be shrunk.
        {
          seed: Number(process.env["MODEL_SEED"] ?? 20261220),
          numRuns: 1,
          endOnFailure: true,
          verbose: true,
        },
      );
    } finally {
      world.remove();
    }
  },
  7_200_000,
);
