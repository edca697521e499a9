/**
 * Real kernels, kubelets, containers, Cilium and Ceph under `pulumi up`. Each scenario continues
 * with the cluster of the previous one.
 */
import { STOPPING } from "../../src/contract/loadBalancer";
import { NETWORKS } from "../../dev/lab/realK0s/site";
import { WORKER_ADDRESS } from "../lab/cluster";
import {
  awaitBuilt,
  bootId,
  destroy,
  execute,
  expectNoChanges,
  failing,
  ok,
  on,
  previewText,
  program,
  until,
} from "../lab/lab";
import { apply, applyText, createImage, kube, manifest } from "./kube";
import { SERVICE_ADDRESS, answerInLan, callFromLan, withRoutes } from "./lan";
import { AN_HOUR_MS, QemuSite, WORKERS, up } from "./site";

jest.setTimeout(2 * AN_HOUR_MS);

const site = new QemuSite();
const RESTARTED = { "vms.c1.restart": "once" };
const MORE_MEMORY = { ...RESTARTED, "profiles.worker.memory": "4GiB" };

awaitBuilt("k0s");
beforeAll(() => site.open());
afterAll(() => site.close());

const bootIds = (): Promise<string[]> => Promise.all(WORKERS.map(bootId));
const report = (text: string): boolean => process.stderr.write(`${text}\n`);

/** A field of the pod with this label on a node. */
const ofPod = (label: string, node: string, field = "metadata.name"): Promise<string> =>
  kube(
    `get pods -A -l ${label} --field-selector spec.nodeName=${node},status.phase=Running ` +
      `-o jsonpath='{.items[0].${field}}'`,
  );

/** The name of the pod that answers the client on a node. */
async function call(node: string, address: string): Promise<string> {
  const client = await ofPod("app=client", node);
  return kube(`exec ${client} -- curl --silent --fail --max-time 30 http://${address}:8080`);
}

/** The worker that answers ARP for the address of the Service. */
const announcer = (): Promise<string> =>
  kube("get -n kube-system lease cilium-l2announce-default.web -o jsonpath={.spec.holderIdentity}");

/** The clients must get answers during `work`. Some calls may time out on a stalled machine. */
async function expectService(during: string, work: () => Promise<unknown>): Promise<void> {
  const onAll = (command: string): Promise<string[]> =>
    Promise.all(WORKERS.map((node) => on(node, `${command} /var/calls/statuses`)));
  await onAll("truncate --size 0");
  await work();
  const statuses = (await onAll("cat")).flatMap((text) => text.match(/\d+/g) ?? []);
  const failed = statuses.filter((status) => status !== "200").length;
  report(`${during}: ${failed} of ${statuses.length} calls failed`);
  expect(failed).toBeLessThan(statuses.length / 100);
}

/** `work` restarts the writer's node. The writer has one file for each boot. */
async function expectLastWrite(
  work: () => Promise<unknown>,
  { node, writer } = { node: "kq1", writer: "writer" },
): Promise<void> {
  const boot = await bootId(node);
  const written = (): Promise<string> =>
    until("the writer", 900, () => kube(`exec deployment/${writer} -- grep . /volume/${boot}`));
  expect(await written()).not.toContain("last");
  await work();
  expect(await bootId(node)).not.toBe(boot);
  const lines = (await written()).split("\n");
  expect(lines).toEqual([...lines.slice(1).map((_, index) => String(index + 1)), "last"]);
}

test("up installs Cilium, and a pod reaches a pod on the other node, and a Service", async () => {
  await site.set();
  await ok(up());
  expect(await kube("get -n kube-system ds/cilium -o jsonpath='{.status.numberReady}'")).toBe("2");
  await apply("web.yaml", "deployment/web", "daemonset/client");

  const service = await kube("get service web -o jsonpath='{.spec.clusterIP}'");
  for (const [from, to] of Object.entries({ kq1: "kq2", kq2: "kq1" })) {
    const address = await ofPod("app=web", to, "status.podIP");
    expect(await call(from, address)).toBe(await ofPod("app=web", to));
    expect(await call(from, service)).toMatch(/^web-/);
  }
  await expectNoChanges();
});

test("a client outside the cluster gets an answer from the address of the Service", async () => {
  const curl = ["curl", "--silent", "--fail", "--noproxy", "*", "--max-time", "30"];
  const answer = await until("an answer", 300, () =>
    execute(...curl, `http://${SERVICE_ADDRESS}:8080`),
  );
  expect(answer).toMatch(/^web-/);
  const { text } = await program("status");
  expect(text).toMatch(new RegExp(`^default/web +${SERVICE_ADDRESS} +${await announcer()}`, "m"));
});

test("a device in the LAN that routes through a worker reaches Services, but no pod", async () => {
  const names = await Promise.all(WORKERS.map((node) => ofPod("app=web", node)));
  const pods = await Promise.all(WORKERS.map((node) => ofPod("app=web", node, "status.podIP")));
  const clusterIp = await kube("get service web -o jsonpath='{.spec.clusterIP}'");
  const nodePort = await kube("get service web -o jsonpath='{.spec.ports[0].nodePort}'");
  const directAnswers = () => Promise.all([...pods, clusterIp].map((one) => answerInLan(one)));
  /** The pod on the node that takes the call and the other one answer by different paths. */
  const expectBothPods = async (address: string, port?: string): Promise<void> => {
    const answers = new Set<string | undefined>();
    await until(`both pods behind ${address}`, 300, async () => {
      answers.add(await answerInLan(address, port));
      return answers.size < names.length ? undefined : true;
    });
    expect(answers).toEqual(new Set(names));
  };

  await withRoutes([NETWORKS.pods, NETWORKS.services], WORKER_ADDRESS(1), async () => {
    expect(await directAnswers()).toEqual([undefined, undefined, undefined]);

    await site.set({ "cluster.podFirewall": false });
    await ok(up());
    // Cilium itself refuses the cluster IP.
    expect(await directAnswers()).toEqual([...names, undefined]);
    await site.set();
    await ok(up());
    expect(await directAnswers()).toEqual([undefined, undefined, undefined]);

    await expectBothPods(SERVICE_ADDRESS);
    await expectBothPods(WORKER_ADDRESS(1), nodePort);
  });
  // A pod still reaches the LAN.
  const greeting = "bash -c 'head -1 </dev/tcp/198.18.0.12/22'";
  expect(await kube(`exec ${await ofPod("app=client", "kq1")} -- ${greeting}`)).toMatch(/^SSH-/);
});

test("the address answers again after a restart of the only controller", async () => {
  await site.set(RESTARTED);
  expect(await previewText()).toMatch(/unreachable[^]*default\/web|default\/web[^]*unreachable/);
  const before = await bootId("c1");
  await callFromLan("the restart of the controller", () => ok(up()));
  expect(await bootId("c1")).not.toBe(before);
});

test("the other worker takes the address when the announcing one is killed", async () => {
  const killed = await announcer();
  const before = await bootId(killed);
  // Later scenarios need its images.
  await on(killed, "sync");
  await callFromLan("the killed worker", async () => {
    const host = `hv${WORKERS.indexOf(killed) + 1}`;
    await on(host, `systemctl kill --signal=KILL microvm@${killed}`);
    await until("another announcer", 300, async () =>
      WORKERS.filter((name) => name !== killed).includes(await announcer()) ? true : undefined,
    );
    // systemd starts the VM again. Until then, the API may show the pods of the previous boot.
    await until(`the client on ${killed}`, 1200, async () => {
      const isBack = (await bootId(killed)) !== before;
      return isBack ? call(killed, await ofPod("app=web", killed, "status.podIP")) : undefined;
    });
    await kube("wait -n kube-system --for=condition=Ready pods -l k8s-app=cilium --timeout=14m");
    await kube("rollout status deployment/web --timeout=14m");
  });
  await expectNoChanges();
});

test("a memory edit rolls both workers, and the Service keeps answering", async () => {
  await site.set(MORE_MEMORY);
  const figures = await callFromLan("the roll", () =>
    expectService("the roll", async () => {
      expect(await ok(up())).not.toContain("no other node has taken the addresses");
    }),
  );
  // A lease that has to expire gives a silence of 15 s, which is 60 calls.
  for (const { silentSeconds, failed } of figures) {
    expect(silentSeconds).toBeLessThan(10);
    expect(failed).toBeLessThan(60);
  }
  expect(await kube("get nodes --show-labels")).not.toContain(STOPPING);

  for (const node of WORKERS) {
    const kibibytes = await on(node, "awk '/^MemTotal/ { print $2 }' /proc/meminfo");
    expect(Number(kibibytes)).toBeGreaterThan(3 * 2 ** 20);
  }
  await expectNoChanges();
});

test("a change that breaks the agent stops at the first worker, and can be undone", async () => {
  const before = await bootIds();
  // The agent still becomes ready, but no pod gets an address.
  const noTunnel = '{ boot.extraModprobeConfig = "install vxlan /bin/false"; }';
  await site.set({ ...MORE_MEMORY, "profiles.worker.startTimeout": "5m" }, noTunnel);
  await expectService("the broken change", async () => {
    expect(await failing(up())).toMatch(/not ready: .*the network of pod kube-system/);
  });
  const restarted = async (): Promise<string[]> =>
    bootIds().then((now) => WORKERS.filter((_, index) => now[index] !== before[index]));
  const [broken = "", ...others] = await restarted();
  expect(others).toEqual([]);
  // The agent is not merely slow.
  const cause = "grep -r 'failed to setup vxlan' /var/log/pods/*/cilium-agent";
  await until("the agent to fail", 600, () => on(broken, cause));

  await site.set(MORE_MEMORY);
  await expectService("the undo", () => ok(up()));
  expect(await restarted()).toEqual([broken]);
  await expectNoChanges();
});

test("the last write to a volume of Ceph survives a restart without a drain", async () => {
  // As with the template's only worker, no other node takes the pods.
  await kube("cordon kq2");
  await kube("delete --ignore-not-found deployment/web daemonset/client");
  await apply("ceph.yaml", "deployment/mon", "deployment/osd");
  await createImage("lines");
  await apply("writer.yaml", "deployment/writer");

  await site.set({ ...MORE_MEMORY, "vms.kq1.restart": "once" });
  await expectLastWrite(async () => {
    await ok(up());
    expect(await kube("get deployments mon osd -o jsonpath='{..readyReplicas}'")).toBe("1 1");
  });
});

test("the last write also survives a destroy, after which up resumes the cluster", async () => {
  await site.set(MORE_MEMORY);
  await expectLastWrite(() => destroy().then(() => ok(up())));
});

test("a stop of the cluster ends a writer on one worker before Ceph on the other", async () => {
  await kube("uncordon kq2");
  await createImage("far");
  const onOtherNode = manifest("writer.yaml")
    .replaceAll("writer", "far-writer")
    .replace("hostname: kq1", "hostname: kq2")
    .replace("image: lines", "image: far");
  await applyText(onOtherNode, "deployment/far-writer");
  const cephBoot = await bootId("kq1");
  const writerBoot = await bootId("kq2");
  // At most the difference of the clocks, because kq2 is read later and both are rounded down.
  const clock = async (node: string): Promise<number> => Number(await on(node, "date +%s"));
  const cephAheadSeconds = (await clock("kq1")) - (await clock("kq2")) - 1;

  const stopAndStart = async (): Promise<void> => {
    await site.set({ ...MORE_MEMORY, "cluster.running": false });
    expect(await ok(up())).not.toContain("end only with its VM");
    await site.set(MORE_MEMORY);
    await ok(up());
  };
  await expectLastWrite(stopAndStart, { node: "kq2", writer: "far-writer" });

  const lastWrite = await kube(`exec deployment/far-writer -- stat -c %Y /volume/${writerBoot}`);
  for (const daemon of ["ceph-mon", "ceph-osd"]) {
    // A pod that is killed leaves no record.
    const record = await on("kq1", `cat /var/lib/rook/${daemon}-${cephBoot}`);
    report(`${daemon}: exit code and time of SIGTERM: ${record}; the last write: ${lastWrite}`);
    const [code, signalled] = record.split(" ").map(Number);
    expect(code).toBe(0);
    expect(signalled).toBeGreaterThanOrEqual(Number(lastWrite) + cephAheadSeconds);
  }
});
