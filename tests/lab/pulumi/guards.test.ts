/**
 * Each guard of data holds for plain Pulumi as for our commands, and its remedy works. To add a
 * guard, add a row to `GUARDS`. CI has a cheaper test of each.
 */
import { sha256 } from "../../../src/base/hash";
import { formatVmMarks, makeVmIdentity, toVmMark } from "../../../src/recovery/contract/vmMarks";
import { soakTest } from "../../selection";
import { caFingerprint, clusterSite, kubectl, useCluster } from "../cluster";
import { MAIN, STACK, STACK_NAME, bootId, consentIn, destroy, expectNoChanges } from "../lab";
import {
  failing,
  lab,
  ok,
  on,
  prepareStack,
  program,
  removeClusterBackups,
  state,
  up,
} from "../lab";
import type { Ended } from "../lab";
import { RECOVER, loseState } from "../losses";
import { SiteCopy } from "../site";
import { WITHOUT_PROC } from "./withoutProc";

const site = new SiteCopy(false, {
  ...clusterSite({ controllers: 1, workers: 0 }),
  "vms.c1.role": "controller+worker",
});
useCluster(site);

type Verb = "up" | "destroy";

interface Guard {
  name: string;
  verb: Verb;
  /** Brings the deployed site into danger. Returns a reader of what a refusal must not change. */
  arrange: () => Promise<() => Promise<unknown>>;
  says: RegExp;
  /** Follows the remedy in the refusal. Returns the variables for the repeated command. */
  remedy: (refusal: string) => Promise<string[]>;
}

const passConsent = (refusal: string): Promise<string[]> => Promise.resolve([consentIn(refusal)]);

const STORAGE = { accessModes: ["ReadWriteOnce"], storageClassName: "" };
const APP = [
  {
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { generateName: "data-" },
    spec: { ...STORAGE, capacity: { storage: "1Mi" }, hostPath: { path: "/var/data" } },
  },
  {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name: "data" },
    spec: { ...STORAGE, resources: { requests: { storage: "1Mi" } } },
  },
  {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "app" },
    spec: {
      selector: { matchLabels: { app: "app" } },
      template: {
        metadata: { labels: { app: "app" } },
        spec: {
          tolerations: [{ key: "node-role.kubernetes.io/control-plane", operator: "Exists" }],
          containers: [{ name: "app", image: "lab.invalid/app:1" }],
          volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }],
        },
      },
    },
  },
];

const STACK_DIGEST = sha256(`urn:pulumi:${STACK_NAME}::pulumi-microvm::`);
const MARKS = `/var/lib/pulumi-microvm/recovery.${STACK_DIGEST}.vms`;

const GUARDS: Guard[] = [
  {
    name: "an abandoned VM starts",
    verb: "up",
    async arrange() {
      await on("hv1", "systemctl stop microvm@c1");
      const record = await on("hv1", "cat /var/lib/pulumi-microvm/volumes/c1.var.json");
      const successor = makeVmIdentity([JSON.parse(record)], { vmId: "ab", since: 0 });
      await on("hv1", `echo ${formatVmMarks([toVmMark("c1", successor)])} >${MARKS}`);
      return () => on("hv1", "systemctl show microvm@c1 --property=ActiveState");
    },
    // c1 still starts with its host, and a rehearsal leaves the same mark.
    says: /the site may have replaced this c1[^]*recover/,
    async remedy() {
      await ok(program(...RECOVER, "--keep", "c1"));
      return [];
    },
  },
  {
    name: "an empty state takes VMs over",
    verb: "up",
    async arrange() {
      await loseState();
      await prepareStack();
      return () => on("hv1", "cat /var/lib/pulumi-microvm/hosts/*.json");
    },
    says: /hv1 is not in the state, but has VMs of .*: c1\./,
    remedy: passConsent,
  },
  {
    name: "the pod of a Terminating PVC ends",
    verb: "up",
    async arrange() {
      const objects = JSON.stringify({ apiVersion: "v1", kind: "List", items: APP });
      await ok(lab(["ssh", "c1", "k0s kubectl create -f -"], objects));
      await kubectl("c1", "rollout status deployment/app --timeout=120s");
      await kubectl("c1", "delete pvc data --wait=false");
      await site.set({ "vms.c1.restart": `${Date.now()}` });
      return () => Promise.all([bootId("c1"), kubectl("c1", "get pvc data -o name")]);
    },
    says: /the PVC default\/data is being deleted[^]*reattach default\/data/,
    async remedy() {
      await kubectl("c1", "delete deployment app --cascade=foreground");
      return [];
    },
  },
  {
    name: "a new cluster begins beside backups",
    verb: "up",
    async arrange() {
      await ok(program("backup"));
      await destroy();
      return () => caFingerprint("c1").catch(() => "no cluster");
    },
    says: /new, empty cluster, but the backup \S+ of an earlier one is on hv[^]*recover/,
    remedy: passConsent,
  },
  {
    name: "a destroy deletes what only the site file protects",
    verb: "destroy",
    async arrange() {
      await site.set({ "vms.c1.volumes.var.protect": true });
      const listResources = async (): Promise<string[]> => [...(await state()).keys()].sort();
      return () => Promise.all([bootId("c1"), caFingerprint("c1"), listResources()]);
    },
    says: /protects c1.var [^]*remove protect/,
    async remedy() {
      await site.reset();
      return [];
    },
  },
];

interface Command {
  name: string;
  /** Each of these must refuse. */
  refused: Record<Verb, string[][]>;
  repeated: Record<Verb, string[]>;
}

const plain = (...words: string[]): string[] => ["pulumi", ...words, "--non-interactive", STACK];
const ours = (...words: string[]): string[] => [process.execPath, MAIN, STACK, ...words];
const AT_ONCE = ["--yes", "--skip-preview"];

const COMMANDS: Command[] = [
  {
    name: "plain Pulumi",
    refused: {
      up: [plain("preview"), plain("up", ...AT_ONCE)],
      destroy: [[], [WITHOUT_PROC]].flatMap((settings) => [
        [...settings, ...plain("destroy", "--preview-only")],
        [...settings, ...plain("destroy", ...AT_ONCE)],
      ]),
    },
    repeated: { up: plain("up", "--yes"), destroy: plain("destroy", ...AT_ONCE) },
  },
  {
    name: "our command",
    // Without a terminal, the question of `up` gets no answer.
    refused: { up: [ours("up")], destroy: [ours("destroy", "--confirm", STACK_NAME)] },
    repeated: { up: ours("up", "--yes"), destroy: ours("destroy", "--confirm", STACK_NAME) },
  },
];

const run = (words: string[], variables: string[] = []): Promise<Ended> =>
  lab(["exec", "env", ...variables, ...words]);

async function deploySite(): Promise<void> {
  await site.reset();
  if ((await state().catch(() => undefined))?.has("K0sNode c1") === true) return;
  await removeClusterBackups();
  await up();
}

describe.each(COMMANDS)("$name refuses", ({ refused, repeated }) => {
  soakTest.each(GUARDS)("that $name", async ({ verb, arrange, says, remedy }) => {
    await deploySite();
    const readGuarded = await arrange();
    const before = await readGuarded();
    let refusal = "";
    for (const words of refused[verb]) {
      refusal = await failing(run(words));
      expect(refusal).toMatch(says);
    }
    expect(await readGuarded()).toEqual(before);
    await ok(run(repeated[verb], await remedy(refusal)));
    if (verb === "up") await expectNoChanges();
    else expect((await state()).size).toBe(0);
  });
});
