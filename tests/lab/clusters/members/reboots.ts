/**
 * A hypervisor with members of a cluster reboots for another kernel: they are drained first, and
 * the cluster keeps running. People drain a hypervisor by hand.
 */
import { sample } from "../../../sample";
import { soakDescribe, soakTest } from "../../../selection";
import { ApiGate } from "../../apiGate";
import { awaitNodes, clusterSite, kubectl } from "../../cluster";
import { Gate, killAt } from "../../kill";
import {
  STACK,
  bootId,
  destroy,
  expectNoChanges,
  failingPreview,
  failingUp,
  on,
  program,
  pulumi,
  removeClusterBackups,
  until,
  up,
} from "../../lab";
import { GOOD, SYSTEM } from "../../ownSystem";
import { WORKERS, begin, flake, siteOf } from "./members";

const system = (rebootPolicy: string): object => ({ ...SYSTEM, rebootPolicy });

let kernels = 1;
const setKernel = (): void => {
  kernels += 1;
  flake.write("hypervisor/kernel", `lab kernel ${kernels} of a host with members\n`);
};

/** Only hv2 may reboot: it has c2, w2 and w3, while hv1 has two of three controllers. */
function want(changes: Record<string, unknown> = {}): Promise<void> {
  const base = {
    "cluster.maxUnavailable": 1,
    "hypervisors.hv1.system": system("never"),
    "hypervisors.hv2.system": system("ifRequired"),
  };
  return siteOf({ ...base, ...changes });
}

const bootedSystem = (host: string): Promise<string> => on(host, "readlink -f /run/booted-system");
const currentSystem = (host: string): Promise<string> =>
  on(host, "readlink -f /run/current-system");

/** Nodes that are cordoned, and members with a mark of a drain. */
async function heldNodes(): Promise<string> {
  const found = await kubectl("c1", "get nodes,etcdmembers -o json");
  return (found.match(/"unschedulable": true|pulumi-microvm\/(cordon|drain)/g) ?? []).join();
}

/** All members are back, schedulable, and hv2 runs what it has booted. */
async function expectBack(): Promise<void> {
  await awaitNodes("c1", WORKERS);
  expect(await heldNodes()).toBe("");
  expect(await bootedSystem("hv2")).toBe(await currentSystem("hv2"));
  await expectNoChanges();
}

/** Two pods, on w2 and w3. `budget`: how many must run at any time. */
const web = (budget: number): string => `
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  replicas: 2
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      containers: [{ name: web, image: web }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: web }
spec: { minAvailable: ${budget}, selector: { matchLabels: { app: web } } }
`;
const apply = (text: string): Promise<string> =>
  on("c1", `k0s kubectl apply -f - <<'END'\n${text}\nEND`);
const AVAILABLE = "wait --for=condition=Available deployment/web --timeout=60s";
const podNodes = async (): Promise<string[]> =>
  (await kubectl("c1", "get pods -l app=web -o jsonpath='{.items[*].spec.nodeName}'"))
    .split(" ")
    .sort();
/** One event for each pod that was made. The cluster deletes them after an hour. */
const podEvents = async (): Promise<string[]> =>
  (await kubectl("c1", "get events --field-selector reason=SuccessfulCreate -o name")).split("\n");

export function reboots(): void {
  beforeAll(async () => {
    await begin();
    flake.write("hypervisor/start.sh", GOOD);
    await want();
    await up();
  });
  afterAll(async () => {
    await kubectl("c1", "delete --ignore-not-found deployment/web pdb/web");
    // If hv1 reboots later, it keeps its kernel.
    const booted = await bootedSystem("hv1");
    await on("hv1", `nix-env --profile /nix/var/nix/profiles/system --set ${booted}`);
    await on("hv1", `${booted}/bin/switch-to-configuration boot`);
  });

  soakTest(
    "a budget and a pod without a controller refuse the drain, and no node changes",
    async () => {
      await kubectl("c1", "cordon w1");
      await apply(web(2));
      await kubectl("c1", AVAILABLE);
      await kubectl("c1", "uncordon w1");
      expect(await podNodes()).toEqual(["w2", "w3"]);
      await kubectl("c1", `run debug --image=web --overrides='{"spec":{"nodeName":"w2"}}'`);
      const boots = await Promise.all([bootId("hv2"), bootId("c2"), bootId("w2")]);
      setKernel();
      await want();
      const texts = [await failingPreview(), await failingUp()];
      await kubectl("c1", "delete pod debug");
      for (const text of texts) {
        expect(text).toMatch(/cannot be drained, .*PodDisruptionBudget default\/web/);
        expect(text).toMatch(/cannot be drained, .*default\/debug/);
      }
      expect(await heldNodes()).toBe("");
      expect(await Promise.all([bootId("hv2"), bootId("c2"), bootId("w2")])).toEqual(boots);
    },
  );

  soakTest(
    "hv2 reboots after its members are drained, and the API answers all the time",
    async () => {
      await apply(web(1));
      const [boot, made] = [await bootId("hv2"), await podEvents()];
      await want();
      expect((await pulumi("preview", STACK)).text).toMatch(
        /hv2: reboots: .*; c2, w2 and w3 are drained first, healthy controllers 3 -> 2 of 3/,
      );
      const asks =
        "rm -f /run/asks /run/fails; touch /run/asks; while [ -e /run/asks ]; do " +
        "k0s kubectl get nodes --request-timeout=20s >/dev/null 2>>/run/fails; sleep 1; done";
      await on("c1", `systemd-run -q -E PATH --collect sh -c '${asks}'`);
      await up();
      expect(await on("c1", "rm /run/asks; cat /run/fails")).toBe("");
      expect(await bootId("hv2")).not.toBe(boot);
      await expectBack();
      // Each pod moved once, to the only other node.
      expect(await podNodes()).toEqual(["w1", "w1"]);
      expect((await podEvents()).filter((name) => !made.includes(name))).toHaveLength(2);
      const { stdout } = await pulumi("stack", "output", "hypervisors", "--json", STACK);
      expect(JSON.parse(stdout)).toMatchObject({
        hv1: { rebootRequired: true },
        hv2: { rebootRequired: false },
      });
    },
  );

  soakTest("a layout in which the reboot costs the quorum is refused in the preview", async () => {
    await want({ "hypervisors.hv1.system": system("ifRequired") });
    const text = await failingPreview().finally(() => want());
    expect(text).toMatch(/hv1: cannot reboot: .* quorum: c1 and c3 are 2 of its 3 controllers/);
    expect(text).toMatch(/rebootPolicy: never for this hypervisor, or spread the controllers/);
  });

  soakTest(
    "people drain and undrain a hypervisor; an up in between leaves it drained",
    async () => {
      const refused = await program("drain", "hv1");
      expect(refused).toMatchObject({ code: 1 });
      expect(refused.text).toMatch(/hv1 is not drained: .* c1 and c3 are 2 of its 3 controllers/);
      expect(refused.text).toContain("set cluster.running: false");
      expect(await heldNodes()).toBe("");
      for (let time = 1; time <= 2; time += 1) {
        const { code, text } = await program("drain", "hv2");
        expect([code, text]).toEqual([0, expect.stringMatching(/hv2 is drained: c2, w2, w3\./)]);
      }
      await expectNoChanges();
      await up();
      const { text: listed } = await program("status");
      expect(listed).toMatch(/w2 .* worker +drained/);
      // It has no node.
      expect(listed).toMatch(/c2 .* controller +drained/);
      const marks = "get nodes w2 w3 -o jsonpath='{.items[*].spec.unschedulable}'";
      expect(await kubectl("c1", marks)).toBe("true true");
      for (let time = 1; time <= 2; time += 1) {
        expect(await program("undrain", "hv2")).toMatchObject({ code: 0 });
      }
      await expectBack();
    },
  );

  soakDescribe("the provider is killed during a reboot: the next up ends it", () => {
    const api = new ApiGate("hv1", "c1");
    const host = new Gate("hv2");
    beforeAll(async () => {
      await api.install();
      await host.install();
    });
    afterAll(async () => {
      await api.remove();
      await host.remove();
    });

    const steps: [string, Gate, string][] = [
      ["a pod is evicted", api, "CREATE pods/eviction web"],
      ["the host goes down", host, "rebooting into"],
      ["the boot is confirmed", host, "the default of the next boot"],
    ];
    test.each(sample("a reboot", steps, 1))("%s", async (_, gate, text) => {
      await kubectl("c1", "cordon w1");
      await kubectl("c1", "rollout restart deployment/web");
      await kubectl("c1", "rollout status deployment/web --timeout=60s");
      await kubectl("c1", "uncordon w1");
      const boot = await bootId("hv2");
      setKernel();
      await want();
      await killAt(gate, text);
      // Once the VMs stop, the host continues by itself.
      if (text === "rebooting into") {
        await until("the boot", 120, async () =>
          (await bootId("hv2")) === boot ? undefined : true,
        );
      }
      await up();
      expect(await bootId("hv2")).not.toBe(boot);
      await expectBack();
    });
  });
}

/** With a cluster of its own: the last tests of the file. */
export function rebootsInTurn(): void {
  const both = {
    ...clusterSite({ controllers: 1, workers: 2 }),
    "vms.w1.hypervisor": "hv2",
    "hypervisors.hv1.system": system("ifRequired"),
  };
  const boots = (): Promise<string[]> => Promise.all([bootId("hv1"), bootId("hv2")]);
  const resetSystems = (): void => {
    flake.reset();
    flake.write("hypervisor/start.sh", GOOD);
  };

  test("a boot that fails leaves the other host alone", async () => {
    await destroy();
    await removeClusterBackups();
    resetSystems();
    await want(both);
    await up();
    const before = await boots();
    const booted = [await bootedSystem("hv1"), await bootedSystem("hv2")];
    setKernel();
    flake.write("hypervisor/init.sh", "#!/bin/sh\necho no root >&2\nexit 1\n");
    await want(both);
    const text = await failingUp();
    expect(text).toMatch(/(hv\d): the boot of .* failed; it came back on /);
    expect(text).toMatch(/hv\d: skipped: the switch or the reboot of hv\d failed earlier/);
    const after = await boots();
    expect(after.filter((id) => before.includes(id))).toHaveLength(1);
    expect([await bootedSystem("hv1"), await bootedSystem("hv2")]).toEqual(booted);
    await until("the nodes to be schedulable", 60, async () =>
      (await heldNodes()) === "" ? true : undefined,
    );
  });

  test("each host comes back before the next one goes down", async () => {
    const before = await boots();
    resetSystems();
    setKernel();
    await want(both);
    await up();
    expect((await boots()).filter((id) => before.includes(id))).toEqual([]);
    await awaitNodes("c1", ["w1", "w2"]);
    expect(await heldNodes()).toBe("");
    await expectNoChanges();
  });
}
