/**
 * The pod firewall with the real tc and real packets. The host, the worker and a device in the LAN
 * are network namespaces of this test, and a pair of veths is the tap.
 */
import { execFileSync, spawn, spawnSync } from "node:child_process";
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { on as eachEvent, once } from "node:events";
import { existsSync, mkdirSync } from "node:fs";
import { parseHostFacts } from "../../src/clients/host/facts/hostFacts";
import { assembleScript } from "../../src/clients/ssh/script";
import {
  podFirewallState,
  warnIfStartOpensPods,
} from "../../src/provider/resources/vm/podFirewall";
import { testIf } from "../machine";
import { vm } from "./operations";
import { Sandbox } from "./sandbox";
import type { Ran } from "./sandbox";

const PATH = `${process.env["PATH"] ?? ""}:/usr/sbin:/sbin`;
const env = { ...process.env, PATH };
const TRIAL = "ip link add pods0 type vxlan id 1 dstport 8472 && tc qdisc add dev pods0 clsact";
const withKernel = testIf(spawnSync("unshare", ["-n", "sh", "-c", TRIAL], { env }).status === 0);

const NETWORKS = ["198.19.0.0/17", "2001:db8:244::/56"];
const CLOSED = NETWORKS.join(" ");
const PODS = ["198.19.127.5", "2001:db8:244:ff::5"];
/** The node, and addresses of Services right behind the pod networks. */
const OTHERS = ["198.18.0.21", "2001:db8::21", "198.19.128.1", "2001:db8:244:100::1"];
const TAPS = ["vm-kc1", "second"];
const MAC = "02:00:00:00:00:21";

const RECEIVER = `require("dgram").createSocket("udp6")
  .on("message", (text) => process.stdout.write(text)).bind(9, () => console.log())`;

type Machine = ChildProcessWithoutNullStreams;
let host: Machine, worker: Machine, device: Machine;
let box: Sandbox;
let runner: string;

/** The program prints a line when it is ready. */
async function startMachine(...program: string[]): Promise<Machine> {
  const machine = spawn("unshare", ["-n", ...program], { env });
  await once(machine.stdout, "data");
  return machine;
}

const on = ({ pid }: Machine, script: string): string =>
  execFileSync("nsenter", ["-n", "-t", String(pid), "bash", "-ec", script], { env }).toString();

/** As each start of the VM does. */
function makeTap(): void {
  on(
    host,
    `ip link delete vm-kc1 2>/dev/null || true
    ip link add vm-kc1 up master br0 type veth peer name eth0 address ${MAC} netns ${worker.pid}`,
  );
  on(worker, "ip link set eth0 up");
}

async function makeSite(): Promise<void> {
  const idle = ["sh", "-c", "echo; exec cat"];
  [host, device, worker] = await Promise.all([
    startMachine(...idle),
    startMachine(...idle),
    startMachine(process.execPath, "-e", RECEIVER),
  ]);
  on(
    host,
    `ip link set lo up
    ip link add br0 up type bridge
    ip link add eno1 up master br0 type veth peer name eth0 netns ${device.pid}
    ip link add second up type veth`,
  );
  makeTap();
  on(
    worker,
    `ip link set lo up
    for one in ${[...PODS, ...OTHERS].join(" ")}; do ip address add $one dev lo; done
    ip link add pods0 up address ${MAC} type vxlan id 1 dstport 8472
    for file in /proc/sys/net/ipv4/conf/*/rp_filter; do echo 0 >$file; done`,
  );
  on(
    device,
    `ip link set eth0 up
    ip address add 198.18.0.9/24 dev eth0
    ip address add 2001:db8::9/64 dev eth0 nodad
    for node in 198.18.0.21 2001:db8::21; do ip neighbour add $node lladdr ${MAC} dev eth0; done
    ip route add 198.19.0.0/16 via 198.18.0.21
    ip route add 2001:db8:244::/48 via 2001:db8::21`,
  );
  box = new Sandbox();
  for (const name of ["ip", "tc"]) {
    box.stub(name, `PATH='${PATH}' exec nsenter -n -t ${host.pid} ${name} "$@"`);
  }
  runner = box.path("store", "runner");
  mkdirSync(`${runner}/share/microvm`, { recursive: true });
  box.write("store/runner/share/microvm/tap-interfaces", `${TAPS.join("\n")}\n`);
}

/** Runs the test with a worker that has been started with these networks. */
const withWorker = (closed: string, body: () => Promise<void> | void) => async () => {
  await makeSite();
  try {
    expect(apply(closed, "start")).toMatchObject({ code: 0 });
    expect(box.run("microvm-settle", vm({ runner, outcome: "confirmed" })).code).toBe(0);
    await body();
  } finally {
    for (const machine of [host, worker, device]) machine.kill();
    box.remove();
  }
};

const apply = (closed: string, update = "nothing"): Ran =>
  box.run("microvm-apply", vm({ runner, closed, known: "yes", update }));

/** An operation that has ended answers with a probe. */
function probe() {
  box.write("run/operations/op/output", "inner done\n");
  const { output } = box.run("operate", { nonce_inner: "inner" });
  return parseHostFacts("hv1", output.split("\n"), 0).vms.get("kc1");
}
const probed = (): unknown => podFirewallState(probe());

function runAtStart(): number | null {
  const script = box.moved(assembleScript("firewall-at-start"));
  return spawnSync("/bin/sh", ["-c", script, "sh", "kc1"], { env: box.environment(0) }).status;
}

/** The addresses at which the worker gets a packet. The last packet goes to the node. */
async function reached(): Promise<string[]> {
  const sent = [...PODS, ...OTHERS].map((one) => `echo ${one} >/dev/udp/${one}/9`);
  on(device, [...sent, "echo end >/dev/udp/198.18.0.21/9"].join("\n"));
  let text = "";
  for await (const chunk of eachEvent(worker.stdout, "data")) {
    text += String(chunk);
    if (text.endsWith("end\n")) break;
  }
  return text.split("\n").slice(0, -2);
}

withKernel(
  "a device in the LAN reaches the node and Services, but pods only through the tunnel",
  withWorker(CLOSED, async () => {
    expect(await reached()).toEqual(OTHERS);
    expect(probed()).toEqual({ closedNetworks: NETWORKS, openTaps: [] });
    on(
      device,
      `ip link add pods0 up type vxlan id 1 dstport 8472 remote 198.18.0.21
      for pod in ${PODS.join(" ")}; do
        ip neighbour add $pod lladdr ${MAC} dev pods0
        ip route add $pod dev pods0
      done`,
    );
    expect(await reached()).toEqual([...PODS, ...OTHERS]);
  }),
);

withKernel(
  "a running worker gets the rule, other networks, and loses it; filters of others stay",
  withWorker("", async () => {
    expect(await reached()).toEqual([...PODS, ...OTHERS]);
    const foreign = "dev vm-kc1 egress pref 9000";
    on(host, `tc qdisc add dev vm-kc1 clsact; tc filter add ${foreign} u32 match u32 0 0`);
    expect(apply(CLOSED).code).toBe(0);
    expect(await reached()).toEqual(OTHERS);
    expect(apply("198.19.0.0/17").code).toBe(0);
    expect(await reached()).toEqual([PODS[1], ...OTHERS]);
    expect(apply("").code).toBe(0);
    expect(await reached()).toEqual([...PODS, ...OTHERS]);
    expect(probed()).toEqual({ closedNetworks: [], openTaps: [] });
    expect(on(host, `tc filter show ${foreign}`)).toContain("match");
  }),
);

withKernel(
  "the probe finds each tap that lacks a part of the rule, and the next run restores it",
  withWorker(CLOSED, () => {
    on(host, "tc filter delete dev second egress pref 7480 handle 800::801 u32");
    expect(probed()).toMatchObject({ openTaps: ["second"] });
    on(host, "tc qdisc delete dev vm-kc1 clsact");
    expect(probed()).toMatchObject({ openTaps: TAPS });
    expect(apply(CLOSED).code).toBe(0);
    expect(probed()).toMatchObject({ openTaps: [] });
  }),
);

withKernel(
  "the VM's unit closes a new tap without the provider",
  withWorker(CLOSED, async () => {
    makeTap();
    expect(probed()).toMatchObject({ openTaps: ["vm-kc1"] });
    expect(runAtStart()).toBe(0);
    on(worker, "echo 0 >/proc/sys/net/ipv4/conf/eth0/rp_filter");
    expect(await reached()).toEqual(OTHERS);
  }),
);

withKernel(
  "a rule that can be neither read nor set counts as missing, and fails a run and a start",
  withWorker(CLOSED, () => {
    box.stub("tc", "echo 'Error: no such module' >&2; exit 2");
    expect(probed()).toMatchObject({ openTaps: TAPS });
    expect(apply(CLOSED).output).toMatch(/not set on vm-kc1 of VM kc1: Error: no such module\t/);
    expect(runAtStart()).toBe(1);
  }),
);

withKernel(
  "a host whose unit would not set the rule at a start is a fault",
  withWorker(CLOSED, () => {
    const faults = (): unknown[] => {
      const log = { warning: jest.fn(), notice: jest.fn() };
      warnIfStartOpensPods({ log, urn: "" }, { host: "hv1", name: "kc1" }, probe());
      return log.notice.mock.calls.flat();
    };
    box.write("etc/microvm@.service", "ExecStartPost=-+/bin/sh /nix/store/a-memory-at-start %i");
    const text: unknown = expect.stringMatching(/kc1 loses its pod firewall[^]*Switch hv1/);
    expect(faults()).toMatchObject([{ kind: "fault", text }]);
    box.write("etc/microvm@.service", "ExecStartPost=+/bin/sh /nix/store/b-firewall-at-start %i");
    expect(faults()).toEqual([]);
  }),
);

withKernel(
  "a start fails if a tap does not appear, because it could appear later without the rule",
  withWorker(CLOSED, () => {
    on(host, "ip link delete second");
    expect(runAtStart()).toBe(1);
  }),
);

withKernel(
  "a removed VM leaves no record for the next one of its name",
  withWorker(CLOSED, () => {
    expect(existsSync(box.path("state/closed/kc1"))).toBe(true);
    expect(box.run("microvm-remove", vm()).code).toBe(0);
    expect(existsSync(box.path("state/closed/kc1"))).toBe(false);
  }),
);
