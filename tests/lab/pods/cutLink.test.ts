/**
 * A host is given up although only its link is cut. Its old cluster returns, and writes to the same
 * store. Then the new host is lost too. The tests build on each other.
 */
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { HOSTS } from "../../../dev/lab/machines/network";
import { sshCommand, sshTarget } from "../../../dev/lab/machines/ssh";
import { run } from "../../../dev/support/command";
import { expectScreen } from "../../screens";
import { soakDescribe } from "../../selection";
import { each, kubectl } from "../cluster";
import { execute, expectNoChanges, ok, on, program, startCli, until, up } from "../lab";
import { RECOVER, cutLink, joinLink, killHost, reinstallHosts } from "../losses";
import { keepOldVmsOff, rescueFiles } from "../returnedHost";
import { EVERY_MINUTE, PodSite, RUN_TIMER, callApp, manifests } from "./podSite";

const SHOP = "30081";
const inNotes = (script: string) =>
  until("the app", 180, () => kubectl("kc1", `-n shop exec deployment/notes -- sh -c '${script}'`));

/** The VMs on hv2 have the names and the addresses of their successors. */
const onOld = (vm: string, command: string) =>
  run(sshCommand(...sshTarget(vm, HOSTS.slice(1)), command));

/** Each side has learned the other's hardware addresses. */
const forgetNeighbours = () => execute("ip", "neighbour", "flush", "all");

soakDescribe("a cut link", () => {
  const site = new PodSite();
  site.use();
  afterAll(() => reinstallHosts("hv1", "hv2"));
  let oldVolume: string;

  test("the shop has backups, and an app is younger than all of them", async () => {
    site.addApp("shop", manifests("shop"));
    await site.set({ "vms.kc1.hypervisor": "hv2" });
    await up();
    const setUpBackups = await site.prepareBackups();
    await ok(setUpBackups());
    await callApp(`${SHOP}/add/apples`);
    await ok(program("backup"));
    await callApp(`${SHOP}/add/unsaved`);
    oldVolume = await kubectl("kc1", "-n shop get pvc data -o jsonpath={.spec.volumeName}");
    site.addApp(
      "notes",
      manifests("notes")
        .split("---\n")
        .filter((_, at) => at % 2 === 0)
        .join("---\n"),
    );
    // The old cluster keeps this schedule, so its backups are due when it returns.
    await site.set({ "vms.kc1.hypervisor": "hv2", ...EVERY_MINUTE });
    await up();
    await inNotes("echo only copy >/data/text");
  });

  test("Ctrl-C ends a recovery with its next step, and status has no other", async () => {
    await cutLink("hv2");
    await site.set({ "hypervisors.hv2.forget": true, "vms.kw2.hypervisor": "hv1" });
    const running = startCli(...RECOVER);
    await running.printed(/restoring .*shop\/data/);
    process.kill(running.pid, "SIGINT");
    const { stdout, text } = await running.ended;
    expect(text).toMatch(/cancelled before its end\n.*recover/);
    expect(text).not.toContain("Repair the objects");
    expect(stdout).toMatch(/shop\/notes +is not restored: a directory without a volume/);
    const [directories = ""] = /^These directories[^]*?--pvc .*\n/m.exec(stdout) ?? [];
    expect(directories).toMatch(/reattach pvc-\S+ --pvc shop\/notes/);
    const status = (await program("status")).stdout;
    expect(status.match(/npx pulumi-microvm .*/g)).toEqual([expect.stringMatching(/recover$/)]);
  });

  test("the recovery names the directory of the young app, which reattach gives back", async () => {
    const { code, stdout } = await program(...RECOVER);
    expect({ code, stdout }).toMatchObject({
      code: 5,
      stdout: expect.stringMatching(/has ended. The site has/),
    });
    expect(stdout).not.toContain("shop/restore-");
    const [remedy = "", volume = ""] = /reattach (\S+) --pvc shop\/notes/.exec(stdout) ?? [];
    expect((await program("status")).stdout).toMatch(RegExp(`kw1: \\S+${volume}, .*last write`));
    await ok(program(...remedy.split(" "), "--yes"));
    expect(await inNotes("cat /data/text")).toBe("only copy");
    expect(await callApp(`${SHOP}/add/figs`)).toBe("apples figs");
    await ok(program("pvc", "backup"));
  });

  test("the new kw2 holds its name", async () => {
    const nodes = await kubectl("kc1", "get nodes -l pulumi-microvm/generation=1 -o name");
    expect(nodes).toBe("node/kw2");
    await kubectl("kc1", "get validatingadmissionpolicybinding pulumi-microvm-replaced-workers");
  });

  test("purge erases a directory without a volume", async () => {
    const name = "pvc-00000000-0000-0000-0000-000000000001";
    await on("kw1", `mkdir -p /var/a/b/c/${name}/files`);
    await ok(program("purge", name, "--confirm", name));
    expect(await on("kw1", "ls /var/a/b/c")).toBe("");
  });

  test("the old cluster returns, and makes the newest backups", async () => {
    // A cluster's first check only notes the backups of the others.
    await program("pvc", "check");
    // Otherwise, chance would decide which of two VMs gets a packet.
    await cutLink("hv1");
    await joinLink("hv2");
    await forgetNeighbours();
    expect(await onOld("kw2", RUN_TIMER)).toMatch(/shop\/data: /);
    await onOld("kc1", "systemctl start k0s-backup");
    await joinLink("hv1");

    const { stdout } = await program("status");
    expect(stdout).not.toMatch(/pulumi-microvm .*\b(up|recover)\b/);
    await keepOldVmsOff("hv2", stdout);
    await until("the shop", 300, () => callApp(SHOP));
  });

  test("the daily check and status report the second writer", async () => {
    const check = await program("pvc", "check");
    const status = await program("status");
    for (const { code, text } of [check, status]) {
      expect(text).toContain("A second cluster backs up another volume as shop/data:");
      expect(text).toContain("A second cluster sends its backups");
      expect(code).toBe(5);
    }
    const [finding = ""] = /^fault A second .* shop\/data:[^]*?\n\n/m.exec(status.stdout) ?? [];
    expect(finding).toContain("pvc accept shop/data");
    expect(finding).toMatch(/The other volume: last backed up/);
    const claims = [...status.stdout.matchAll(/another volume as (\S+):/g)].map(([, one]) => one);
    await ok(program("pvc", "accept", ...claims));
    // The backup of the cluster has the last result of the check, which a recovery would report.
    await ok(program("pvc", "check"));
    await ok(program("backup"));
  });

  test("the last writes come out of the old host while its VMs stay off", async () => {
    const { volume, files, stdout, target } = await rescueFiles("hv2", "shop/data");
    expectScreen("docs/recovery.md", "pvc-rescue", stdout.replace(files, "rescued"));
    expect(volume).toBe(oldVolume);
    expect(readdirSync(join(files, "files"))).toEqual(["apples", "unsaved"]);
    rmSync(target, { recursive: true });
  });

  test("the new host is lost: each row that the real line had backed up returns", async () => {
    await killHost("hv1");
    await reinstallHosts("hv2");
    const vms = each(["kc1", "kw1", "kw2"], "hypervisor", "hv2");
    await site.set({ "hypervisors.hv1.forget": true, ...vms });
    // The state has the controller of the restored cluster, so nothing is asked.
    await ok(program(...RECOVER));
    expect(await callApp(SHOP)).toBe("apples figs");
    expect(await inNotes("cat /data/text")).toBe("only copy");
    await expectNoChanges();
  });
});
