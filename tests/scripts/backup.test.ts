/** Backups on their way: made in a guest, kept on a hypervisor, and restored in a guest. */
import { execFileSync, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { ADMIN_ACCOUNT } from "../../src/clients/k0s/adminAccount";
import { assembleScript } from "../../src/clients/ssh/script";
import { installK0s } from "./fakeK0s";
import { MACHINE, NONCE, Sandbox } from "./sandbox";
import type { Ran } from "./sandbox";
import { GUARD, killPoints } from "../selection";

let box: Sandbox;
beforeEach(() => {
  box = new Sandbox();
});
afterEach(() => box.remove());

const namesIn = (...path: string[]): string[] =>
  fs.existsSync(box.path(...path)) ? fs.readdirSync(box.path(...path)).sort() : [];
const FOUND = {
  founds: "yes",
  cluster: "production",
  record: "{}",
  seconds: "5",
  stack: "prod",
  project: "microvms",
};

/** Files of the sandbox, without its programs, that contain a text. */
function filesWith(text: string): string[] {
  const { stdout } = spawnSync("grep", ["-rl", text, box.root], { encoding: "utf8" });
  return stdout.split("\n").filter((path) => path !== "" && !path.startsWith(box.path("bin")));
}

describe("in a guest", () => {
  const SHARE = ["etc", "pulumi-microvm", "backups"];
  const recipients = "age1a,ssh-ed25519 AAAA";
  const backUp = (killAt = 0): Ran => box.run("k0s-backup", { recipients }, killAt);
  beforeEach(() => {
    installK0s(box);
    expect(box.run("k0s-found", FOUND)).toMatchObject({ code: 0 });
  });

  test("the archive is encrypted for all recipients, and no plain text stays", () => {
    expect(backUp()).toMatchObject({ code: 0 });
    const [name = "", ...more] = namesIn(...SHARE);
    expect(more).toEqual([]);
    expect(name).toMatch(/^\d{8}T\d{6}Z\.tar\.gz\.age$/);
    const path = box.path(...SHARE, name);
    expect(fs.readFileSync(path, "utf8")).toMatch(/^for age1a ssh-ed25519 AAAA /);
    expect(fs.statSync(path).mode & 0o777).toBe(0o600);
    expect(fs.readFileSync(box.path("k0s/private"), "utf8")).toBe("700\n");
    // Its name in the archive. A restore needs it at the top.
    expect(fs.readFileSync(box.path("k0s/entry"), "utf8")).toBe("snapshot\n");
    expect(filesWith("PLAINTEXT")).toEqual([]);
  });

  test.each([
    ["k0s/backup-fails", "Error: no space"],
    ["k0s/age-fails", "age: error: malformed recipient"],
  ])("%s: an error, and nothing is left", (fault, reason) => {
    box.write(fault, "");
    expect(backUp().output).toContain(`fail operation\tthe backup failed: ${reason}`);
    expect(namesIn(...SHARE)).toEqual([]);
    expect(filesWith("PLAINTEXT")).toEqual([]);
  });

  test(`killed at any step, it leaves no half of a backup under a name ${GUARD}`, () => {
    const { steps } = backUp();
    expect(steps).toBeGreaterThan(5);
    for (const killAt of killPoints(steps)) {
      fs.rmSync(box.path(...SHARE), { recursive: true });
      backUp(killAt);
      for (const name of namesIn(...SHARE).filter((one) => one.endsWith(".age"))) {
        expect(fs.readFileSync(box.path(...SHARE, name), "utf8")).toContain("\n");
      }
      expect(backUp()).toMatchObject({ code: 0 });
      expect(filesWith("PLAINTEXT")).toEqual([]);
    }
  });

  describe("by the schedule", () => {
    const node = "kc1";
    /** Seconds since the epoch. At 0, the first controller by name comes first. */
    let now: number;
    beforeEach(() => {
      now = 0;
      const date = '[ "$1" != +%s ] || exec cat "$BOX/now"\nPATH=$REAL_PATH exec date "$@"\n';
      fs.writeFileSync(box.path("bin/date"), `#!/bin/sh\n${date}`, { mode: 0o755 });
    });
    const fire = (): string => {
      const timer = box.moved(assembleScript("k0s-backup-timer"));
      const moved = timer.replaceAll("/proc/sys/kernel/hostname", box.path("hostname"));
      // systemd starts a unit with SIGPIPE ignored.
      box.write("timer", `trap '' PIPE\n${moved}`);
      box.write("hostname", `${node}\n`);
      box.write("keys", "age1a\n");
      box.write("now", String(now));
      const { stdout, stderr } = spawnSync("/bin/sh", [box.path("timer"), box.path("keys"), "2"], {
        encoding: "utf8",
        cwd: box.root,
        env: box.environment(0),
      });
      return stdout + stderr;
    };
    /** The last one is this machine. */
    const members = (...names: string[]): void => {
      const lines = names.map((name, index) => `${name}\t192.0.2.${index + 1}\tscheduled\n`);
      box.write("k0s/controllers", `${lines.join("")}${node}\t192.0.2.9\tscheduled\n`);
    };

    test("the first controller whose API answers makes it, and the others do not", () => {
      members("0a", "0b");
      box.write("k0s/answers-192.0.2.2", "");
      expect(fire()).toContain("0b makes the backup");
      expect(namesIn(...SHARE)).toEqual([]);
      fs.rmSync(box.path("k0s/answers-192.0.2.2"));
      expect(fire()).toContain("a backup is in");
      expect(namesIn(...SHARE)).toHaveLength(1);
      expect(filesWith("PLAINTEXT")).toEqual([]);
    });

    test("the journal has no error if the turn is found before the list has ended", () => {
      members(...Array.from({ length: 3000 }, (_, index) => `later-${index}`));
      const journal = fire();
      expect(journal).toContain("a backup is in");
      expect(journal).not.toContain("error");
    });

    test.each([
      ["hour", 3600],
      ["day", 24 * 3600],
      ["week", 7 * 24 * 3600],
    ])("another controller makes it each %s, so that it is on another hypervisor", (_, seconds) => {
      members("0a", "0b");
      for (const address of ["192.0.2.1", "192.0.2.2"]) box.write(`k0s/answers-${address}`, "");
      const turns = [0, 1, 2, 3].map((count) => {
        now = count * seconds;
        return /^(\S+) makes the backup/m.exec(fire())?.[1] ?? node;
      });
      expect(turns).toEqual(["0a", "0b", node, "0a"]);
    });

    test("an imported controller has no timer, and gets no turn", () => {
      box.write("k0s/controllers", `0a\t192.0.2.1\t\n${node}\t192.0.2.9\t\n`);
      box.write("k0s/answers-192.0.2.1", "");
      expect(fire()).toContain("a backup is in");
      expect(fs.readFileSync(box.path("k0s/annotated"), "utf8")).toBe(
        `etcdmember ${node} pulumi-microvm/backups=scheduled\n`,
      );
    });

    test("the number in the share is limited, and a failure costs no old one", () => {
      members();
      fs.mkdirSync(box.path(...SHARE), { recursive: true });
      const old = [10, 11, 12].map((day) => `202512${day}T000000Z.tar.gz.age`);
      for (const name of old) fs.writeFileSync(box.path(...SHARE, name), "");
      box.write("k0s/age-fails", "");
      expect(fire()).toContain("the backup failed: age: error: malformed recipient");
      expect(namesIn(...SHARE)).toEqual(old);
      fs.rmSync(box.path("k0s/age-fails"));
      fire();
      expect(namesIn(...SHARE)).toEqual([old[2], expect.stringMatching(/^\d{8}T/)]);
    });
  });

  describe("a restore", () => {
    const own = { machine_id: MACHINE, operation: "restore", wait_seconds: "1" };
    const parameters = { ...own, names: "kc1 kc2 kw1", account: "uid-2" };
    const restore = (data = "PLAINTEXT"): string => box.ask(["k0s-restore"], parameters, data);
    const setAside = (): Ran =>
      box.run("k0s-set-aside", { reason: "restore", only: "etcd pki manifests" });
    const join = (killAt = 0): Ran =>
      box.run("k0s-join", { cluster: "production", record: "{}", token: "", seconds: "5" }, killAt);
    /** In the sandbox, kc1 is the only member of etcd. */
    const fill = (): void => {
      box.write("k0s/controllers", "kc1\nkc2\n");
      box.write("k0s/leases", "k0s-ctrl-kc1\nk0s-ctrl-kc2\nk0s-endpoint-reconciler\nkw1\n");
      box.write("k0s/nodes", "kw1\t{}\nkw2\t{}\nby-hand\t\n");
      box.write("k0s/configmaps", "worker-config-default-1.36\n");
      box.write("k0s/pv", "data Delete\nkept Retain\nscratch Delete\n");
      box.write(
        "k0s/pvc",
        "data class=a apps/v1/StatefulSet\nkept class=\nscratch class=a v1/Pod\n class=a v1/Pod\n",
      );
    };
    /** The volumes that kube-controller-manager could have released for erasure. */
    const erasable = (): string[] => [
      ...new Set(fs.readFileSync(box.path("k0s/pv-at-start"), "utf8").match(/^\S+(?= Delete)/gm)),
    ];
    /** systemd starts the unit, if its condition allows that. */
    const boot = (): void =>
      void spawnSync(box.path("bin/systemctl"), ["start"], { env: box.environment(0) });
    const deleted = (): string[] => {
      const path = box.path("k0s/deleted");
      const lines = fs.existsSync(path) ? fs.readFileSync(path, "utf8").trim().split("\n") : [];
      return [...new Set(lines)];
    };
    const OLD = ["etcdmember kc2", "lease k0s-ctrl-kc2", "node kw2"];

    test("needs a controller whose data was set aside, and leaves no plain text", () => {
      expect(restore()).toContain("k0s was started in the meantime; nothing was restored");
      box.run("k0s-stop", { reason: "restore", pod_seconds: "" });
      expect(restore()).toContain("there is data of a cluster; nothing was restored");
      setAside();
      expect(restore()).toContain(`${NONCE} done`);
      expect(fs.existsSync(box.path("data/etcd/member/snap/db"))).toBe(true);
      expect(filesWith("PLAINTEXT")).toEqual([]);
    });

    test.each([
      ["the next join", () => join()],
      ["the next founding", () => box.run("k0s-found", FOUND)],
    ])("%s removes what belongs to the old members, until the restore ends", (_, start) => {
      setAside();
      restore();
      fill();
      expect(start()).toMatchObject({ code: 0 });
      expect(deleted()).toEqual(OLD);
      expect(erasable()).toEqual(["scratch"]);
      expect(fs.readFileSync(box.path("k0s/annotated"), "utf8")).toMatch(/\/restored=\d{10}\n/);
      // Workers that restart now get the address of this controller.
      const patch = /^kubectl patch configmap worker-config-default-1\.36 .* --patch=(.*)$/m;
      const [, patched = ""] = patch.exec(fs.readFileSync(box.path("k0s/patched"), "utf8")) ?? [];
      expect(JSON.parse(patched)).toEqual({
        metadata: { annotations: null },
        data: { apiServerAddresses: '["192.0.2.21:6443"]' },
      });
      // The kubelets may not have restarted.
      expect(fs.existsSync(box.path("data/pulumi-microvm/restored"))).toBe(true);
      expect(box.run("k0s-restore-end", {})).toMatchObject({ code: 0 });
      fs.rmSync(box.path("k0s/deleted"));
      expect(start()).toMatchObject({ code: 0 });
      expect(deleted()).toEqual([]);
    });

    test.each([
      ["uid-1", "uid-2", true],
      ["uid-1", "", true],
      ["uid-2", "uid-2", false],
    ])("the backup has the account %j, the stack %j: revoked is %s", (old, account, isRevoked) => {
      setAside();
      box.ask(["k0s-restore"], { ...parameters, account }, "PLAINTEXT");
      fill();
      box.write("k0s/account", old);
      expect(join()).toMatchObject({ code: 0 });
      expect(deleted().includes(`serviceaccount ${ADMIN_ACCOUNT}`)).toBe(isRevoked);
    });

    test(`the next start ends that, if it was killed at any step ${GUARD}`, () => {
      setAside();
      restore();
      fill();
      box.save();
      const { steps } = join();
      expect(steps).toBeGreaterThan(5);
      for (const killAt of killPoints(steps)) {
        box.restore();
        join(killAt);
        boot();
        expect(join()).toMatchObject({ code: 0 });
        expect([deleted(), erasable()]).toEqual([OLD, ["scratch"]]);
      }
    });

    test("the cluster does not start while a volume cannot be retained", () => {
      setAside();
      restore();
      fill();
      box.write("k0s/no-patch", "");
      const { output } = box.run("k0s-found", { ...FOUND, seconds: "1" });
      expect(output).toMatch(/could not be retained: denied by a webhook\t.* remove \S+\/stopped /);
      boot();
      expect(namesIn("units")).toEqual([]);
      fs.rmSync(box.path("data/pulumi-microvm/stopped"));
      expect(box.run("k0s-found", FOUND)).toMatchObject({ code: 0 });
    });

    test.each([
      ["k0s-stop", { had_quorum: "no" }, "the cluster has a quorum again"],
      ["k0s-set-aside", { had_quorum: "no" }, "the cluster has a quorum again"],
      ["k0s-set-aside", { had_data: "no" }, "it has got data of a cluster"],
      ["k0s-set-aside", { controllers: "kc2 kc11" }, "the cluster has the controller kc1,"],
    ])("%s changes nothing if the question was about %j", (name, change, says) => {
      const listed = { had_data: "yes", had_quorum: "yes", controllers: "kc2 kc1" };
      const given = { reason: "restore", only: "etcd", pod_seconds: "", ...listed };
      expect(box.run(name, { ...given, ...change }).output).toContain(`fail unconfirmed\t${says}`);
      expect([namesIn("units"), namesIn("data", "etcd")]).toEqual([["k0s.service"], ["member"]]);
      expect(box.run(name, given)).toMatchObject({ code: 0 });
    });

    test("a founding after a failed restore removes nothing", () => {
      setAside();
      restore("PLAINT");
      fill();
      expect(box.run("k0s-found", FOUND)).toMatchObject({ code: 0 });
      expect(deleted()).toEqual([]);
    });

    test("an archive that is cut off is an error", () => {
      setAside();
      expect(restore("PLAINT")).toContain("k0s restored nothing: Error: unexpected EOF");
      expect(filesWith("PLAINTEXT")).toEqual([]);
    });

    test("a restore that runs out of space leaves no data, and can be repeated", () => {
      setAside();
      const before = namesIn("data");
      box.write("k0s/restore-fails", "");
      expect(restore()).toContain("k0s restored nothing: Error: no space");
      expect(namesIn("data")).toEqual(before);
      fs.rmSync(box.path("k0s/restore-fails"));
      expect(restore()).toContain(`${NONCE} done`);
      expect(namesIn("data")).toEqual(expect.arrayContaining(["etcd", "pki"]));
    });
  });
});

describe("on a hypervisor", () => {
  const SHARE = ["microvms", "kc1", "etc", "pulumi-microvm", "backups"];
  const KEPT = ["state", "backups", "production"];
  const nameOf = (day: number): string => `202512${day}T000000Z.tar.gz.age`;
  const collect = (keep = 3, killAt = 0): Ran =>
    box.run("backup-collect", { cluster: "production", vms: "kc1 kc2", keep: `${keep}` }, killAt);
  const put = (...days: number[]): void => {
    fs.mkdirSync(box.path(...SHARE), { recursive: true });
    for (const day of days) fs.writeFileSync(box.path(...SHARE, nameOf(day)), `backup ${day}`);
  };

  test("takes what a controller has made, and keeps the newest", () => {
    put(10, 11, 12, 13);
    expect(collect()).toMatchObject({ code: 0 });
    expect(namesIn(...SHARE)).toEqual([]);
    expect(namesIn(...KEPT)).toEqual([11, 12, 13].map(nameOf));
    expect(fs.readFileSync(box.path(...KEPT, nameOf(13)), "utf8")).toBe("backup 13");
    expect(fs.statSync(box.path("state", "backups")).mode & 0o777).toBe(0o700);
    expect(collect(1)).toMatchObject({ code: 0 });
    expect(namesIn(...KEPT)).toEqual([nameOf(13)]);
  });

  test("takes no links, no pipes, and no other names of a guest", () => {
    put(10);
    box.write("secret", "secret");
    fs.symlinkSync(box.path("secret"), box.path(...SHARE, nameOf(11)));
    execFileSync("mkfifo", [box.path(...SHARE, nameOf(12))]);
    fs.writeFileSync(box.path(...SHARE, "-rf.tar.gz.age"), "");
    fs.writeFileSync(box.path(...SHARE, ".part"), "");
    expect(collect()).toMatchObject({ code: 0 });
    expect(namesIn(...KEPT)).toEqual([nameOf(10)]);
  });

  describe("a file with holes", () => {
    const path = (): string => box.path(...SHARE, nameOf(11));
    const onSleep = (text: string): void =>
      fs.writeFileSync(box.path("bin/sleep"), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    beforeEach(() => {
      put(10, 11);
      fs.truncateSync(path(), 8 * 1024 * 1024);
    });

    test("is not taken, because the copy would exceed the quota of the guest", () => {
      onSleep("");
      expect(collect()).toMatchObject({ code: 0 });
      expect(namesIn(...KEPT)).toEqual([nameOf(10)]);
    });

    test("is taken if the file system has only counted its blocks late", () => {
      onSleep(`head -c 8388608 /dev/urandom >"${path()}"`);
      expect(collect()).toMatchObject({ code: 0 });
      expect(namesIn(...KEPT)).toEqual([10, 11].map(nameOf));
    });
  });

  test("lists only what has the name of a backup", () => {
    put(10);
    collect();
    put(11);
    for (const name of ["\u001b[2J1210T000000Z", "ZZZZZZZZTZZZZZZZ", "2026\n210T000000Z"]) {
      fs.writeFileSync(box.path(...SHARE, `${name}.tar.gz.age`), "junk");
    }
    fs.symlinkSync(box.path("secret"), box.path(...SHARE, nameOf(12)));
    const { output } = box.run("backup-list", { cluster: "production", vms: "kc1 kc2" });
    const lines = output.split("\n").filter((line) => line.startsWith("backup\t"));
    expect(lines).toEqual([`backup\t${nameOf(10)}\t9\tkept`, `backup\t${nameOf(11)}\t9\tshared`]);
  });

  test("a guest neither replaces a kept backup nor pushes it out", () => {
    put(10);
    collect();
    fs.writeFileSync(box.path(...SHARE, nameOf(10)), "junk");
    const future = "99991231T000000Z.tar.gz.age";
    fs.writeFileSync(box.path(...SHARE, future), "junk");
    fs.writeFileSync(box.path(...SHARE, "ZZZZZZZZTZZZZZZZ.tar.gz.age"), "junk");
    expect(collect(1)).toMatchObject({ code: 0 });
    expect(namesIn(...KEPT)).toEqual([nameOf(10)]);
    expect(fs.readFileSync(box.path(...KEPT, nameOf(10)), "utf8")).toBe("backup 10");
  });

  test("does not follow a directory that a guest has replaced", () => {
    fs.mkdirSync(box.path("elsewhere"));
    fs.writeFileSync(box.path("elsewhere", nameOf(10)), "");
    fs.mkdirSync(join(box.path(...SHARE), ".."), { recursive: true });
    fs.symlinkSync(box.path("elsewhere"), box.path(...SHARE));
    expect(collect().output).toContain("is a symbolic link, or was moved");
    expect(namesIn("elsewhere")).toEqual([nameOf(10)]);
  });

  test(`killed at any step, it loses no backup ${GUARD}`, () => {
    put(10, 11);
    box.save();
    const { steps } = collect(2);
    for (const killAt of killPoints(steps)) {
      box.restore();
      collect(2, killAt);
      expect(collect(2)).toMatchObject({ code: 0 });
      expect(namesIn(...KEPT)).toEqual([10, 11].map(nameOf));
      expect(fs.readFileSync(box.path(...KEPT, nameOf(10)), "utf8")).toBe("backup 10");
    }
  });

  test("a copy gets its name only if all of it has arrived", () => {
    const digest = createHash("sha256").update("backup 10").digest("hex");
    const parameters = { cluster: "production", name: nameOf(10), digest, keep: "3" };
    expect(box.ask(["backup-write"], parameters, "backup")).toContain("only a part of the backup");
    expect(namesIn(...KEPT)).toEqual([]);
    expect(box.ask(["backup-write"], parameters, "backup 10")).toContain("done");
    expect(namesIn(...KEPT)).toEqual([nameOf(10)]);
  });
});
