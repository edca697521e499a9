/** The steps that a guest with k0s takes by itself, with a small k0s that behaves like the real. */
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { gzipSync } from "node:zlib";
import { dummyJoinToken } from "../../src/clients/k0s/joinToken";
import { parseGuestFacts } from "../../src/clients/host/facts/guestFacts";
import { parseEtcdPeers } from "../../src/clients/host/facts/k0sFacts";
import type { K0sFacts } from "../../src/clients/host/facts/k0sFacts";
import { findGuestPaths } from "../../src/clients/host/reads";
import { contextOf } from "../unit/provider/context";
import { distinctKills } from "./distinctKills";
import { CA, CA_FINGERPRINT, EXPIRED, installK0s } from "./fakeK0s";
import { NONCE, Sandbox } from "./sandbox";
import type { Ran } from "./sandbox";
import { CAN_MOUNT, testIf } from "../machine";
import { GUARD } from "../selection";

let box: Sandbox;
beforeEach(() => {
  box = new Sandbox();
});
afterEach(() => box.remove());

const RECORD = '{"version":1,"urn":"u","cluster":"production","digest":"d"}';
const kubeconfig = [
  "    server: https://192.0.2.21:9443",
  "    user: controller-bootstrap",
  "    token: abc123.0123456789abcdef",
].join("\n");
const TOKEN = gzipSync(kubeconfig).toString("base64");

const OWNER = { stack: "prod", project: "microvms" };
const OWN = { cluster: "production", ...OWNER };
const FOUND = { cluster: "production", record: RECORD, founds: "yes", seconds: "5", ...OWNER };
const found = (more = {}, killAt = 0): Ran => box.run("k0s-found", { ...FOUND, ...more }, killAt);
const join = (more = {}): Ran =>
  box.run("k0s-join", {
    cluster: "production",
    record: RECORD,
    token: TOKEN,
    seconds: "5",
    ...more,
  });
const read = (name: string): string | undefined =>
  fs.existsSync(box.path(name)) ? fs.readFileSync(box.path(name), "utf8").trim() : undefined;
const modeOf = (name: string): string => (fs.statSync(box.path(name)).mode & 0o777).toString(8);

function facts(): K0sFacts | undefined {
  fs.rmSync(box.path("systems", "current-system"), { force: true });
  return parseGuestFacts("kc1", box.ask(["guest-probe", "read"]).split("\n"), 0).k0s;
}

test("taints and labels are recorded and removed, and k0s does not start for it", () => {
  installK0s(box);
  box.run("k0s-taints", { taints: "a=b:NoSchedule,c:NoExecute", labels: "d=e" });
  expect(facts()).toMatchObject({ taints: "a=b:NoSchedule,c:NoExecute", unit: "inactive" });
  expect(facts()?.labels).toBe("d=e");
  box.run("k0s-taints", { taints: "", labels: "" });
  expect(facts()).toMatchObject({ taints: undefined, labels: undefined, unit: "inactive" });
});

test("a founding whose k0s ends without data is not awaited, and can be repeated", () => {
  installK0s(box);
  const program = fs.readFileSync(box.path("bin/k0s"), "utf8");
  box.write("bin/k0s", '#!/bin/sh\nrm -rf "$BOX/units/k0s.service" "$BOX/data/etcd"; exit 1');
  expect(found().output).toContain("k0s ended before it created the cluster");
  box.write("bin/k0s", program);
  expect(found()).toMatchObject({ code: 0 });
});

describe("the facts", () => {
  test("pods get the nameservers behind the stub of systemd-resolved", () => {
    installK0s(box);
    fs.rmSync(box.path("systems", "current-system"), { force: true });
    box.write("resolv.conf", "nameserver 127.0.0.53\noptions edns0");
    box.write("resolved.conf", "# a comment\nnameserver 192.0.2.1\nnameserver ::2\nsearch a b");
    const { podSettings } = parseGuestFacts("kc1", box.ask(["guest-probe", "read"]).split("\n"), 0);
    expect(podSettings).toMatchObject({ nameserver: "192.0.2.1 ::2", search: "a b", options: "" });
  });

  test("a guest without the unit has none", () => {
    expect(facts()).toBeUndefined();
  });

  test("a disk counts once, and one without a limit of inodes has enough", () => {
    installK0s(box);
    const lines = "'Used Avail IUsed IFree Mounted on' '90 10 5 0 /var' '90 10 5 0 /var'";
    box.stub("df", `printf '%s\\n' ${lines} '1 9 0 0 /other'; exit 1`);
    expect(facts()?.shortages).toEqual([
      { mountPoint: "/var", of: "space", isFull: false },
      { mountPoint: "/var", of: "inodes", isFull: true },
    ]);
  });

  test("a unit that never ran", () => {
    installK0s(box);
    box.stub("df", "exit 1");
    expect(facts()).toEqual({
      role: "controller",
      cluster: "production",
      unit: "inactive",
      hasData: false,
      token: "none",
      stopped: undefined,
      isRestored: false,
      record: undefined,
      caFingerprint: undefined,
      caExpires: undefined,
      identity: undefined,
      apiCertificate: undefined,
      certificatesExpire: undefined,
      version: undefined,
      isApiReady: false,
      etcdMembers: undefined,
      etcdAlarms: expect.objectContaining({ isRead: false }),
    });
  });

  test("a running controller", () => {
    installK0s(box);
    expect(found()).toMatchObject({ code: 0 });
    const running = facts();
    expect(running?.identity?.expires.getUTCFullYear()).toBe(2110);
    expect(running?.apiCertificate?.subject).toBe("CN=kubernetes");
    expect(running?.certificatesExpire?.getUTCFullYear()).toBe(2100);
    expect(running?.caExpires?.getUTCFullYear()).toBe(2126);
    expect(running).toMatchObject({
      unit: "active",
      hasData: true,
      record: RECORD,
      caFingerprint: CA_FINGERPRINT,
      version: "v1.36.3+k0s.2",
      isApiReady: true,
      etcdMembers: { kc1: "https://192.0.2.21:2380" },
    });
  });

  test("etcd is outdated if it panics in this start of k0s, and the API does not answer", () => {
    installK0s(box);
    found();
    const panic = "panic: tocommit(9) is out of range [lastIndex(7)]. Was the raft log corrupted";
    const logs = (component: string): void => {
      const line = `level=info msg="${panic}" component=${component} stream=stderr`;
      box.stub("journalctl", `case $* in *_SYSTEMD_INVOCATION_ID=1f) echo '${line}' ;; esac`);
    };
    logs("etcd");
    expect(facts()?.isEtcdOutdated).toBeUndefined();
    box.write("k0s/slow", "9");
    expect(facts()?.isEtcdOutdated).toBe(true);
    logs("kubelet");
    expect(facts()?.isEtcdOutdated).toBeUndefined();
  });

  test("a worker has the CA only in the kubeconfig of its kubelet", () => {
    installK0s(box, "worker");
    const ca = Buffer.from(CA).toString("base64");
    box.write("data/kubelet.conf", `- cluster:\n    certificate-authority-data: ${ca}\n`);
    expect(facts()).toMatchObject({ hasData: true, caFingerprint: CA_FINGERPRINT });
  });

  test("a worker whose certificate has expired has nothing to resume with", () => {
    installK0s(box, "worker");
    box.write("data/kubelet.conf", "");
    fs.mkdirSync(box.path("data/kubelet/pki"), { recursive: true });
    box.write("data/kubelet/pki/kubelet-client-current.pem", CA);
    expect(facts()?.hasData).toBe(true);
    box.write("data/kubelet/pki/kubelet-client-current.pem", EXPIRED);
    expect(facts()?.hasData).toBe(false);
  });

  test("a restore that has not ended, only with its data", () => {
    installK0s(box);
    fs.mkdirSync(box.path("data/pulumi-microvm"));
    box.write("data/pulumi-microvm/restored", "kc1\n");
    expect(facts()?.isRestored).toBe(false);
    fs.mkdirSync(box.path("data/etcd/member/snap"), { recursive: true });
    box.write("data/etcd/member/snap/db", "");
    expect(facts()?.isRestored).toBe(false);
    fs.mkdirSync(box.path("data/etcd/member/wal"));
    expect(facts()?.isRestored).toBe(true);
  });

  test("the alarms of etcd", () => {
    installK0s(box);
    expect(found()).toMatchObject({ code: 0 });
    box.write("k0s/alarms", '{"header":{},"alarms":[{"memberID":"1","alarm":"NOSPACE"}]}');
    expect(facts()?.etcdAlarms).toEqual({ isRead: true, value: ["NOSPACE"] });
    box.write("k0s/alarms", '{"header":{}}');
    expect(facts()?.etcdAlarms).toEqual({ isRead: true, value: [] });
    box.stub("curl", "exit 28");
    const reason = "its etcd does not answer (curl ended with code 28)";
    expect(facts()?.etcdAlarms).toMatchObject({ isRead: false, reason });
  });

  test("a status that blocks is given up, and hides no other fact", () => {
    installK0s(box, "worker");
    expect(join({ token: workerToken() })).toMatchObject({ code: 0 });
    box.write("k0s/blocked", "");
    expect(facts()).toMatchObject({ unit: "active", version: undefined, hasData: true });
  });

  test("a controller whose status blocks shows that its API answers", () => {
    installK0s(box);
    expect(found()).toMatchObject({ code: 0 });
    box.write("k0s/blocked", "");
    const etcdMembers = { kc1: "https://192.0.2.21:2380" };
    expect(facts()).toMatchObject({ version: undefined, isApiReady: true, etcdMembers });
  });

  test.each([
    ["none", ""],
    ["real", TOKEN],
    ["dummy", dummyJoinToken("controller")],
    ["invalid", "text"],
  ])("a token file with %s", (kind, text) => {
    installK0s(box);
    box.write("k0stoken", text);
    expect(facts()?.token).toBe(kind);
  });
});

function workerToken(): string {
  const text = kubeconfig.replace("controller-bootstrap", "kubelet-bootstrap");
  return gzipSync(text).toString("base64");
}

describe("founding", () => {
  beforeEach(() => installK0s(box));

  test("starts once without a token, and consumes the mark", () => {
    box.write("k0s/slow", "2");
    box.write("k0s/no-kind", "2");
    box.write("k0stoken", TOKEN);
    expect(found()).toMatchObject({ code: 0 });
    expect(read("k0s/starts")).toBe("K0S_TOKEN_ARGUMENT=");
    // The provider can list etcd's members.
    expect(read("k0s/no-kind")).toBe("0");
    expect(read("run/k0s-found")).toBeUndefined();
    expect(read("data/pulumi-microvm/cluster.json")).toBe(RECORD);
    expect(modeOf("data/pki/pulumi-microvm.key")).toBe("600");
    expect(read("k0s/identities")).toMatch(/--groups=system:masters/);
  });

  test("stops k0s first if it tries to join by the token of an interrupted join", () => {
    box.write("k0stoken", TOKEN);
    box.write("units/k0s.service", "");
    expect(found()).toMatchObject({ code: 0 });
    expect(read("k0s/starts")).toBe("K0S_TOKEN_ARGUMENT=");
    expect(read("k0stoken")).toBeUndefined();
  });

  test("a second call changes nothing", () => {
    found();
    expect(found()).toMatchObject({ code: 0 });
    expect(read("k0s/starts")).toBe("K0S_TOKEN_ARGUMENT=");
    expect(read("k0s/identities")?.split("\n")).toHaveLength(1);
  });

  test("data that is there is resumed, without a mark", () => {
    found();
    box.run("k0s-stop", { reason: "destroyed", pod_seconds: "" });
    expect(found()).toMatchObject({ code: 0 });
    expect(read("k0s/starts")).toMatch(/^K0S_TOKEN_ARGUMENT=\nK0S_TOKEN_ARGUMENT=--token-file=/);
  });

  test("resumes, and founds nothing where the data is gone since it was seen", () => {
    const lost = found({ founds: "no" });
    expect(lost.output).toContain("fail data-loss\tthe data of the cluster production is gone");
    expect([read("run/k0s-found"), read("k0s/starts")]).toEqual([undefined, undefined]);
    found();
    box.run("k0s-stop", { reason: "destroyed", pod_seconds: "" });
    expect(found({ founds: "no" })).toMatchObject({ code: 0 });
  });

  test("an API that does not answer is an error that names the wait", () => {
    box.write("k0s/slow", "1000");
    const ran = found({ seconds: "1" });
    expect(ran.output).toContain("timed out after 1 s waiting until the API answers");
  });

  test("records its owner in the API, once the namespace exists", () => {
    expect(box.ask(["k0s-owner-check"], OWN)).toContain(
      "the owner of the cluster could not be read from its API",
    );
    box.write("k0s/no-namespace", "2");
    expect(found()).toMatchObject({ code: 0 });
    expect(read("k0s/owner")).toBe("prod\tmicrovms");
    expect(box.ask(["k0s-owner-check"], OWN)).toBe(`${NONCE} done\n`);
  });

  test("a cluster of another stack is refused and named, and gets no record of ours", () => {
    found();
    box.write("k0s/owner", "other\tmicrovms");
    fs.rmSync(box.path("data/pulumi-microvm/cluster.json"));
    const refusal = "fail owned\tthe cluster production belongs to the stack other of microvms\t";
    expect(found().output).toContain(refusal);
    expect(box.ask(["k0s-owner-check"], OWN)).toContain(refusal);
    expect(read("data/pulumi-microvm/cluster.json")).toBeUndefined();
    expect(read("k0s/owner")).toBe("other\tmicrovms");
  });

  test("a cluster of nobody gets the record when it is taken over", () => {
    found();
    fs.rmSync(box.path("k0s/owner"));
    expect(found()).toMatchObject({ code: 0 });
    expect(read("k0s/owner")).toBe("prod\tmicrovms");
  });

  test("a system for another cluster is refused before anything changes", () => {
    const ran = found({ cluster: "other" });
    expect(ran.output).toContain("fail foreign\tthe guest's system is for the cluster production");
    expect(read("k0s/starts")).toBeUndefined();
    expect(read("run/k0s-found")).toBeUndefined();
  });

  test(`ends right after it was killed at any step, and founds one cluster ${GUARD}`, () => {
    box.save();
    const points = distinctKills(box, () => found().steps);
    for (const killAt of points) {
      box.restore();
      expect(found({}, killAt).killed).toBe(true);
      expect(found()).toMatchObject({ code: 0 });
      const starts = read("k0s/starts")?.split("\n") ?? [];
      expect(starts.filter((line) => line === "K0S_TOKEN_ARGUMENT=")).toHaveLength(1);
      expect(read("run/k0s-found")).toBeUndefined();
    }
    expect(points.length).toBeGreaterThan(1);
  });
});

test("a worker does not found a cluster", () => {
  installK0s(box, "worker");
  expect(found().output).toContain("the guest's unit k0s runs a worker, not a controller");
});

describe("tokens", () => {
  beforeEach(() => {
    installK0s(box);
    found();
    box.write("k0s/token", TOKEN);
  });

  const mint = (member: string): string =>
    box.ask(["k0s-token"], { role: "worker", expiry: "15m", member });

  test("a token is printed for the provider, and its Secret gets a label", () => {
    expect(mint("kw1")).toContain(`token\t${TOKEN}\n`);
    expect(read("k0s/tokens")).toMatch(/--role=worker --expiry=15m pulumi-microvm\/joins=kw1$/);
  });

  test("only the tokens of the member are invalidated, once the API answers", () => {
    const others = "aaaaaa by hand\nbbbbbb pulumi-microvm/joins=kw10";
    box.write("k0s/tokens", `${others}\n`);
    mint("kw1");
    box.write("k0s/slow", "2");
    const invalidate = (): Ran => box.run("k0s-token-invalidate", { member: "kw1", seconds: "5" });
    expect(invalidate()).toMatchObject({ code: 0 });
    expect(read("k0s/tokens")).toBe(others);
    expect(invalidate()).toMatchObject({ code: 0 });
  });
});

describe("joining", () => {
  beforeEach(() => installK0s(box));

  test("puts the token in a private file, and starts with it", () => {
    fs.mkdirSync(box.path("run", "operations", "op"), { recursive: true });
    box.write("run/operations/op/parameters", `token=${TOKEN}\n`);
    expect(join()).toMatchObject({ code: 0 });
    expect(modeOf("k0stoken")).toBe("600");
    expect(read("k0s/starts")).toBe(`K0S_TOKEN_ARGUMENT=--token-file=${box.path("k0stoken")}`);
    // Nothing else keeps the token.
    expect(read("run/operations/op/parameters")).toBeUndefined();
    expect(read("journal")).not.toContain(TOKEN);
  });

  test("replaces the token by the dummy", () => {
    join();
    const dummy = dummyJoinToken("controller");
    expect(box.run("k0s-join-end", { dummy })).toMatchObject({ code: 0 });
    expect(read("k0stoken")).toBe(dummy);
    expect(modeOf("k0stoken")).toBe("600");
    expect(facts()?.token).toBe("dummy");
    // The loss of the founder must not take the only identity along.
    expect(modeOf("data/pki/pulumi-microvm.key")).toBe("600");
  });

  test("a token that the condition rejects is an error", () => {
    expect(join({ token: dummyJoinToken("controller") }).output).toContain("k0s did not start");
  });

  test("the error of a controller that gets no vote has a remedy for the others", () => {
    box.write("k0s/blocked", "");
    expect(join({ seconds: "1" }).output).toMatch(
      /waiting until k0s runs: .*\tIf etcd lists it, restart k0s on the other.* Check the log/,
    );
  });
});

describe("stopping", () => {
  beforeEach(() => {
    installK0s(box);
    found();
  });

  test("k0s does not start again, also with its data, until it may", () => {
    expect(box.run("k0s-stop", { reason: "it left the cluster", pod_seconds: "" })).toMatchObject({
      code: 0,
    });
    spawnSync("systemctl", ["start", "k0s.service"], { env: box.environment(0) });
    expect(facts()).toMatchObject({ unit: "inactive", stopped: "it left the cluster" });
    expect(read("k0s/said")).toContain("k0s does not start: it was stopped: it left the cluster");
    expect(join()).toMatchObject({ code: 0 });
    expect(facts()).toMatchObject({ unit: "active", stopped: undefined });
  });

  test("the version is recorded as long as k0s is stopped, and stays that of the data", () => {
    const stop = (): Ran => box.run("k0s-stop", { reason: "destroyed", pod_seconds: "" });
    expect(stop()).toMatchObject({ code: 0 });
    // The next system has another one.
    const program = fs.readFileSync(box.path("bin/k0s"), "utf8");
    fs.writeFileSync(box.path("bin/k0s"), program.replace("echo v1.36.3", "echo v1.38.1"));
    expect(stop()).toMatchObject({ code: 0 });
    expect(facts()).toMatchObject({ stopped: "destroyed", stoppedVersion: "v1.36.3+k0s.2" });
    expect(found()).toMatchObject({ code: 0 });
    expect(facts()).toMatchObject({ stopped: undefined, stoppedVersion: undefined });
  });

  const restart = (): Ran => box.run("k0s-restart", { server: "https://192.0.2.24:6443" });

  test("k0s restarts only if it runs", () => {
    expect(restart()).toMatchObject({ code: 0 });
    box.run("k0s-stop", { reason: "it left the cluster", pod_seconds: "" });
    expect(restart()).toMatchObject({ code: 0 });
    expect(read("k0s/restarts")).toBe("restart");
  });

  test("a restart changes only the server of the kubelet, which may be gone", () => {
    const kubelet = (address: string): string =>
      `- cluster:\n    server: https://${address}:6443\n  name: default-cluster`;
    box.write("data/kubelet.conf", `${kubelet("192.0.2.21")}\n`);
    expect(restart()).toMatchObject({ code: 0 });
    expect(read("data/kubelet.conf")).toBe(kubelet("192.0.2.24"));
    expect(modeOf("data/kubelet.conf")).toBe("600");
  });

  test("k0s of a system that has no unit any more is known, and stops", () => {
    fs.rmSync(box.path("etc/k0s.service"));
    expect(facts()).toMatchObject({ cluster: "production", unit: "active", isApiReady: true });
    const stop = (): Ran => box.run("k0s-stop", { reason: "it left the cluster", pod_seconds: "" });
    expect(stop()).toMatchObject({ code: 0 });
    expect(facts()).toMatchObject({ unit: "inactive", stopped: "it left the cluster" });
    expect(stop()).toMatchObject({ code: 0 });
    // A reboot.
    fs.rmSync(box.path("run/k0s.service"));
    expect(facts()).toBeUndefined();
  });

  test("the state of an old membership is moved, not copied, and not lost", () => {
    const inode = fs.statSync(box.path("data/etcd")).ino;
    fs.mkdirSync(box.path("data/containerd/images"), { recursive: true });
    expect(box.run("k0s-set-aside", { reason: "another cluster", only: "" })).toMatchObject({
      code: 0,
    });
    expect(facts()).toMatchObject({ hasData: false, unit: "inactive", caFingerprint: undefined });
    const [left = ""] = fs.readdirSync(box.path("data")).filter((one) => one.startsWith("left-"));
    expect(fs.statSync(box.path("data", left, "etcd")).ino).toBe(inode);
    // Images can be pulled again.
    for (const place of ["", left]) {
      expect(fs.existsSync(box.path("data", place, "containerd"))).toBe(false);
    }
    expect(read(`data/${left}/pulumi-microvm/reason`)).toBe("another cluster");
    expect(read(`data/${left}/pulumi-microvm/cluster.json`)).toBe(RECORD);
  });

  testIf(CAN_MOUNT)("a mount below the data is named, and nothing is moved", () => {
    fs.mkdirSync(box.path("data/kubelet/pod"), { recursive: true });
    spawnSync("mount", ["-t", "tmpfs", "none", box.path("data/kubelet/pod")]);
    try {
      const ran = box.run("k0s-set-aside", { reason: "another cluster", only: "" });
      expect(ran.output).toContain(`${box.path("data/kubelet/pod")} is a mount`);
      expect(fs.existsSync(box.path("data/etcd"))).toBe(true);
    } finally {
      spawnSync("umount", [box.path("data/kubelet/pod")]);
    }
  });

  test(`setting aside continues after a kill at any step ${GUARD}`, () => {
    box.save();
    const setAside = (): number => box.run("k0s-set-aside", { reason: "r", only: "" }).steps;
    for (const killAt of distinctKills(box, setAside)) {
      box.restore();
      box.run("k0s-set-aside", { reason: "r", only: "" }, killAt);
      expect(box.run("k0s-set-aside", { reason: "r", only: "" })).toMatchObject({ code: 0 });
      const kept = fs
        .readdirSync(box.path("data"))
        .filter((one) => one.startsWith("left-"))
        .flatMap((one) => fs.readdirSync(box.path("data", one)));
      expect([...kept].sort()).toEqual(
        expect.arrayContaining(["etcd", "kubelet.conf", "pki", "pulumi-microvm"]),
      );
      expect(facts()?.hasData).toBe(false);
    }
  });
});

test("what an interrupted run has set aside stays, also if the member has joined again", () => {
  installK0s(box);
  found();
  const earlier = box.path("data/setting-aside");
  fs.mkdirSync(earlier);
  fs.renameSync(box.path("data/etcd"), `${earlier}/etcd`);
  box.write("data/setting-aside/etcd/earlier", "");
  fs.rmSync(box.path("units/k0s.service"));
  expect(join()).toMatchObject({ code: 0 });
  const ran = box.run("k0s-set-aside", { reason: "it left the cluster", only: "" });
  expect(ran).toMatchObject({ code: 0 });
  const left = fs.readdirSync(box.path("data")).filter((one) => one.startsWith("left-"));
  const isEarlier = (one: string): boolean => fs.existsSync(box.path("data", one, "etcd/earlier"));
  expect(left.map((one) => [one.endsWith("-interrupted"), isEarlier(one)]).sort()).toEqual([
    [false, false],
    [true, true],
  ]);
  expect(fs.existsSync(earlier)).toBe(false);
});

test("a dead member is removed from etcd, once", () => {
  installK0s(box);
  found();
  const leave = (): Ran => box.run("k0s-leave", { address: "192.0.2.21" });
  expect(leave()).toMatchObject({ code: 0 });
  expect(read("k0s/members")).toBe('{"members":{}}');
  expect(leave()).toMatchObject({ code: 0 });
});

test("a path that cannot be read is not missing", async () => {
  const [there, absent, loop] = [box.path("a *\n$b"), box.path("no/such"), box.path("loop")];
  fs.mkdirSync(there);
  fs.symlinkSync(loop, loop);
  const ask = (_: unknown, script: string, parameters: Record<string, string>) =>
    Promise.resolve(box.ask([script], parameters).split("\n"));
  const seen = await findGuestPaths({ ask }, contextOf("u"), [there, absent, loop]);
  expect(Object.fromEntries(seen)).toEqual({ [there]: true, [absent]: false });
});

test("etcd says on its peer port who its members are", () => {
  installK0s(box);
  const asked = () => box.ask(["k0s-peers"], { address: "192.0.2.21" });
  expect(asked()).toContain("fail operation\tetcd did not list its members");
  const url = "https://192.0.2.21:2380";
  const members = [{ id: 1, peerURLs: [url], name: "kc1" }];
  box.write("k0s/peers", `${JSON.stringify(members)}\n`);
  const [, json] = asked().split("\n")[0]?.split("\t") ?? [];
  expect(parseEtcdPeers(json)).toEqual({ [url]: url });
});

test("the identity is made anew where it exists, and read by the provider only", () => {
  installK0s(box);
  found();
  expect(box.run("k0s-identity", {})).toMatchObject({ code: 0 });
  expect(read("k0s/identities")?.split("\n")).toHaveLength(2);
  const output = box.ask(["k0s-identity-read"]);
  expect(output).toContain(`key\t${Buffer.from("PRIVATE\n").toString("base64")}\n`);
  expect(output).toMatch(/^data\tyes\nca\t.+\ncertificate\t/);
  fs.rmSync(box.path("data/pki/pulumi-microvm.key"));
  expect(box.ask(["k0s-identity-read"])).toMatch(/^data\tyes\n\S+ done\n$/);
});
