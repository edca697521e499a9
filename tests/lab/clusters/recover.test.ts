/**
 * `recover` after each kind of loss, by the screens alone. The tests build on each other. The data
 * of claims is in pods/drill.
 */
import { dirname, join } from "node:path";
import { sha256 } from "../../../src/base/hash";
import { urnPrefixForStack } from "../../../src/base/urn";
import { labKey } from "../../../dev/lab/machines/keys";
import { soakDescribe } from "../../selection";
import { caFingerprint, clusterSite, each, expectMembers, kubectl, useCluster } from "../cluster";
import { shortenSilence } from "../heartbeats";
import { gone, processesBelow, send } from "../kill";
import {
  STACK,
  STACK_NAME,
  execute,
  ok,
  on,
  prepareStack,
  program,
  pulumi,
  startCli,
  unreachableRoute,
  up,
} from "../lab";
import { RECOVER, followScreen, killHost, loseState, reinstallHosts, reviveHost } from "../losses";
import { SiteCopy } from "../site";

// One test runs five recoveries.
jest.setTimeout(2_400_000);

soakDescribe("recover", () => {
  const site = new SiteCopy();
  const home = dirname(site.file);
  const oldState = join(home, "state.json");
  const shape = clusterSite({ controllers: 3, workers: 2 });
  const MEMBERS = { controllers: ["c1", "c2", "c3"], workers: ["w1", "w2"] };
  const ALL = [...MEMBERS.controllers, ...MEMBERS.workers];
  let ca: string;
  useCluster(site);
  afterAll(() => reinstallHosts("hv1", "hv2"));

  const marks = () => kubectl("c1", "get namespaces -o name");
  async function expectWholeCluster() {
    await expectMembers("c1", { ...MEMBERS, ca });
    expect(await marks()).toContain("before-backup");
  }

  /** Kills the command and all its processes when it has printed this. */
  async function killRecoveryAt(line: RegExp) {
    const running = startCli(...RECOVER);
    await running.printed(line);
    const all = processesBelow(running.pid, "");
    for (const pid of all) send(pid, "SIGKILL");
    await gone(all);
    // cli/workflows waits the whole two minutes for the lock of a killed command.
    await shortenSilence((...words) => execute("pulumi", ...words));
  }

  test("a cluster has a backup, with the key where the manual puts it", async () => {
    process.env["PULUMI_MICROVM_LAB_CONFIG"] = home;
    const key = join(home, "pulumi-microvm", "backup-key.txt");
    await execute("mkdir", dirname(key));
    await execute("age-keygen", "-o", key);
    shape["cluster.backup"] = { recipients: [(await execute("age-keygen", "-y", key)).trim()] };
    await site.set(shape);
    await up();
    ca = await caFingerprint("c1");
    await kubectl("c1", "create namespace before-backup");
    await ok(program("backup"));
    await kubectl("c1", "create namespace after-backup");
    await ok(pulumi("stack", "export", "--file", oldState, STACK));
  });

  test("a silent host is not gone, and neither is a forgotten one whose VMs answer", async () => {
    await unreachableRoute("add");
    const silent = await program(...RECOVER).finally(() => unreachableRoute("del"));
    expect(silent).toMatchObject({ code: 3, text: expect.stringContaining("forget: true") });
    await site.set({ ...shape, "hypervisors.hv2.forget": true, ...each(ALL, "hypervisor", "hv1") });
    const alive = await program(...RECOVER);
    await site.set(shape);
    expect(alive).toMatchObject({ code: 3, text: expect.stringContaining("may still run") });
  });

  test("a worker and one controller are lost: the cluster is not restored", async () => {
    await reinstallHosts("hv2");
    await site.set({ ...shape, "hypervisors.hv2.memory": undefined, "vms.w2.memory": "900GiB" });
    const crowded = await program(...RECOVER);
    await site.set(shape);
    expect(crowded.text).toMatch(/hv2: the VMs need .*; nothing was changed/);
    expect(await followScreen(["up"])).toMatch(/the cluster +stays as it is/);
    await expectWholeCluster();
    expect(await marks()).toContain("after-backup");
  });

  test("a host has lost only its disk: the printed command recovers it", async () => {
    await on(
      "hv2",
      "systemctl stop 'microvm@*' && rm -r /var/lib/microvms/* /var/lib/pulumi-microvm",
    );
    expect((await program("status")).text).toContain("recover --lost-disk hv2");
    expect((await program(...RECOVER)).code).toBe(3);
    await ok(program(...RECOVER, "--lost-disk", "hv2"));
    await expectWholeCluster();
  });

  test("only the state is lost", async () => {
    await loseState();
    await followScreen(["status"]);
    expect(await marks()).toContain("after-backup");
  });

  test("the quorum is lost, the state is old, and the command is killed at each step", async () => {
    await ok(program("backup"));
    await kubectl("c1", "create namespace too-late");
    await ok(pulumi("stack", "import", "--file", oldState, STACK));
    await killHost("hv1");
    await followScreen(["up"], async (screen) => {
      expect(screen).toContain("forget: true");
      await site.set({
        ...shape,
        "hypervisors.hv1.forget": true,
        ...each(ALL, "hypervisor", "hv2"),
      });
      await killRecoveryAt(/later changes are lost[^]*\bc1\b/);
      await killRecoveryAt(/restoring the backup/);
      expect((await program("status")).text).toContain("A recovery has not ended");
      await killRecoveryAt(/restarting the kubelets/);
      await killRecoveryAt(/removing the lost node[^]*\bc[23]\b/);
    });
    await expectWholeCluster();
    expect(await marks()).not.toContain("too-late");
  });

  test("the dead host returns, keeps its old controllers off, and status says so", async () => {
    await reviveHost("hv1");
    const status = await program("status");
    await reinstallHosts("hv1");
    expect(status).toMatchObject({
      code: 0,
      text: expect.stringContaining("hv1 is back, and keeps"),
    });
  });

  test("the last host has a new key and no backup: a new cluster is offered", async () => {
    const { privateKey, publicKey } = labKey("reinstalled");
    await reinstallHosts("hv2");
    const file = "/etc/ssh/ssh_host_ed25519_key";
    await on("hv2", `echo '${privateKey}' >${file}; rm ${file}.pub; systemctl reload ssh`);
    const text = await followScreen(["status"], async (screen) => {
      expect(screen).toContain(publicKey);
      await site.set({
        ...shape,
        "hypervisors.hv1.forget": true,
        ...each(ALL, "hypervisor", "hv2"),
        "hypervisors.hv2.ssh.hostKey": publicKey,
      });
    });
    expect(text).toContain("new, from Git");
    await expectMembers("c1", { ...MEMBERS, ca: await caFingerprint("c1") });
    expect(await caFingerprint("c1")).not.toBe(ca);
  });

  test("up names an abandoned recovery, and a destroy ends it", async () => {
    await reinstallHosts("hv2");
    await loseState();
    await prepareStack();
    await site.set({ vms: {} });
    await up();
    const stack = sha256(urnPrefixForStack({ project: "pulumi-microvm", stack: STACK_NAME }));
    await on("hv2", `touch /var/lib/pulumi-microvm/recovery.${stack}`);
    expect(await ok(program("up", "--yes"))).toContain("A recovery has not ended");
    await ok(pulumi("destroy", "--yes", "--skip-preview", STACK));
    expect(await on("hv2", "ls /var/lib/pulumi-microvm")).not.toContain("recovery");
  });
});
