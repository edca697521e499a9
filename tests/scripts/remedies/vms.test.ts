/** The remedies for VMs. */
import * as fs from "node:fs";
import type { WireMap } from "../../../src/base/wire";
import { keyPair, startScriptedHost } from "../../grpc/scriptedHost";
import type { ScriptedHost } from "../../grpc/scriptedHost";
import { followProcedure, followRemedy } from "../../remedies/follow";
import { soakDescribe, soakTest } from "../../selection";
import { storePath } from "../operations";
import { IMAGE, STOPPED, answerIp, box, expectData, host, operator, remove } from "./site";
import { stack, useSite, useStack, withVar } from "./site";
import type { Site } from "./site";

useStack();

function alias(from: string, to: string): void {
  stack.alias(`Volume ${from}-var`, `Volume ${to}-var`);
  stack.alias(`MicroVm ${from}`, `MicroVm ${to}`);
}

describe("a VM", () => {
  soakTest("gets the right source of its share", () =>
    followRemedy(operator, {
      refused: { vm: { restart: "1", shareSources: ["/var/lib/microvms/none"] } },
      says: ["the host has no such directory", "correct the share's source in the site"],
      steps: [{ vm: { restart: "1", shareSources: ["/var/lib/microvms/kc1"] } }],
    }),
  );

  soakTest("without a balloon loses its memoryTarget", () =>
    followRemedy(operator, {
      refused: { vm: { memoryTargetMiB: 64 } },
      says: ["the VMM has no balloon", "or remove memoryTarget"],
      steps: [{}],
    }),
  );

  soakTest("gets another name if an unknown VM has its own", async () => {
    fs.mkdirSync(box.path("microvms/kc8"));
    fs.symlinkSync(box.moved(storePath("b")), box.path("microvms/kc8/current"));
    await followRemedy(operator, {
      refused: { name: "kc8", volumes: {} },
      says: ["VM kc8 exists, but no stack has a record of it", "give this VM another name"],
      steps: [{ name: "kc9", volumes: {} }],
    });
  });

  soakTest("is renamed with renamedFrom, and with the new path of its image", async () => {
    alias("kc1", "kc9");
    const renamed = { name: "kc9", renamedFrom: "kc1" };
    const moved = "/var/lib/microvms/kc9/var.img";
    expect(await operator.refusal({ name: "kc9", volumes: {} })).toMatch("set renamedFrom to its");
    await followRemedy(operator, {
      refused: { ...renamed, ...withVar({ image: IMAGE }) },
      says: ["is in the directory of VM kc1", `Set image: ${moved}`],
      steps: [{ ...renamed, ...withVar({ image: moved }) }],
    });
    expectData(moved);
  });

  soakTest("without records gets them under its old name, and is then renamed", async () => {
    for (const kind of ["vms", "volumes"]) remove(`state/${kind}`)();
    alias("kc1", "kc9");
    const renamed = { name: "kc9", renamedFrom: "kc1" };
    await followRemedy(operator, {
      refused: renamed,
      says: ["this stack has no record of it", "Run up with the old name kc1 first"],
      steps: [() => alias("kc9", "kc1"), {}, () => alias("kc1", "kc9"), renamed],
    });
    expectData("/var/lib/microvms/kc9/var.img");
  });

  soakTest("that a forgotten host has kept is added to the site, and then removed", async () => {
    await followProcedure(operator, [{ host: { forget: true } }, { vm: null }, {}, { vm: null }]);
    expect(fs.existsSync(box.path("units/microvm@kc1.service"))).toBe(false);
    expectData();
  });

  soakTest("without a record is added to the site, and then removed", async () => {
    remove("state/vms/kc1.json")();
    await followRemedy(operator, {
      refused: { vm: null },
      says: ["VM kc1 has no ownership record", "Add it to the site and run up"],
      steps: [{}, { vm: null }],
    });
    expect(fs.existsSync(box.path("units/microvm@kc1.service"))).toBe(false);
    expectData();
  });

  soakTest.each<[string, Site, () => void]>([
    ["gets another name", { name: "kc9", volumes: {} }, () => undefined],
    ["starts when that is deleted", { name: "kc8", volumes: {} }, () => answerIp({})],
  ])("whose interface is in use %s", async (_, site, byHand) => {
    answerIp({ "-d -o link show dev vm-kc8": "7: vm-kc8: <BROADCAST,UP,LOWER_UP> veth" });
    await followRemedy(operator, {
      refused: { name: "kc8", volumes: {} },
      says: ["needs the interface vm-kc8", "Give this VM another name", "ip link delete vm-kc8"],
      steps: [byHand, site],
    });
  });

  soakTest("keeps its MAC after the state was lost", async () => {
    const withMac = (mac: string): Site => ({ vm: { mac, runner: storePath("b") } });
    const warnings = async (site: Site): Promise<string> =>
      (await stack.dryRun(useSite(site))).join("\n");
    await operator.up(withMac("02:00:00:00:00:21"));
    stack.restore(new Map());
    await followRemedy(
      { ...operator, refusal: warnings },
      {
        refused: withMac("02:00:00:00:00:22"),
        says: ['To keep it, set mac: "02:00:00:00:00:21"'],
        steps: [withMac("02:00:00:00:00:21")],
      },
    );
  });
});

soakDescribe("a VM with an address", () => {
  const [ADDRESS, OTHER] = ["198.18.0.21", "198.18.0.22"];
  const [MAC, FOREIGN] = ["02:00:00:00:00:21", "02:00:00:00:00:99"];
  const at = (more: WireMap = {}): Site => ({ vm: { address: ADDRESS, mac: MAC, ...more } });
  /** It proves its host key, and refuses each login. */
  let guest: ScriptedHost;

  beforeAll(async () => {
    guest = await startScriptedHost(keyPair().publicKey);
    for (const address of [ADDRESS, OTHER]) host.ssh.tunnels.set(`${address}:22`, guest.port);
  });
  afterAll(() => guest.stop());
  beforeEach(async () => {
    box.write("microvms/kc1/etc/ssh/ssh_host_ed25519_key.pub", `${guest.hostKey}\n`);
    await operator.up({ vm: STOPPED });
  });

  function lanHas(address: string, mac: string): void {
    const states = "nud reachable nud stale nud delay nud probe";
    answerIp({
      [`-o route get ${address}`]: `${address} dev br0 src 198.18.0.11`,
      [`neighbour show to ${address} dev br0 ${states}`]: `${address} lladdr ${mac} REACHABLE`,
      "-4 neighbour show": `${address} dev br0 lladdr ${mac} REACHABLE`,
    });
  }

  test.each<[string, string, string, WireMap]>([
    ["Set another ip", ADDRESS, FOREIGN, { address: OTHER }],
    ["set hypervisors.hv1.checks.address: warn", ADDRESS, FOREIGN, { addressCheck: "warn" }],
    ["Set another mac", OTHER, MAC, { mac: "02:00:00:00:00:22" }],
  ])("that the LAN has already: %s", async (remedy, address, mac, change) => {
    lanHas(address, mac);
    await followRemedy(operator, {
      refused: at(),
      says: ["is already in use by another device", remedy],
      steps: [at(change)],
    });
  });

  test("whose live switch cannot begin is restarted", async () => {
    const live = { hardware: "same", liveSwitch: true, closureInfo: storePath("system") };
    const next = { ...live, runner: storePath("b"), toplevel: storePath("b") };
    await operator.up(at(live));
    // The guest reports its system, also the new one as soon as it has booted that.
    const [report, b] = ["microvms/kc1/etc/pulumi-microvm/system", box.moved(storePath("b"))];
    fs.mkdirSync(box.path(report, ".."));
    fs.symlinkSync(box.moved(storePath("system")), box.path(report));
    // A report counts only if the unit has an earlier start time.
    fs.renameSync(box.path("bin/systemctl"), box.path("bin/timeless"));
    const timed = 'timeless "$@" | sed "/^Id=/a ExecMainStartTimestamp=@1"';
    box.stub("systemctl", `case $* in *ExecMainStart*) ${timed} ;; *) timeless "$@" ;; esac`);
    const hasBooted = `[ "$BOX/microvms/kc1/booted" -ef ${b} ]`;
    box.write("attack", `if ${hasBooted}; then PATH=$REAL_PATH ln -sfn ${b} "$BOX/${report}"; fi`);
    await followRemedy(operator, {
      refused: at(next),
      says: ["the live switch was not started", "change the text of its `restart`"],
      steps: [at({ ...next, restart: "now" })],
    });
    expect(fs.readlinkSync(box.path("microvms/kc1/booted"))).toBe(box.moved(storePath("b")));
  });
});
