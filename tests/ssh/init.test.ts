/** The login of `pulumi-microvm init` and survey.sh, against a real sshd. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseSurveyFacts } from "../../src/commands/setup/init/facts";
import { resolveHop, runSurvey } from "../../src/commands/setup/init/ssh";
import { SSH_CONFIG_VARIABLE } from "../../src/clients/ssh/userConfig";
import { keygen, startSshd, type Sshd } from "./sshd";

const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-init 100%-"));
const server = mkdtempSync(join(tmpdir(), "pulumi-microvm-sshd-"));
const place = (name: string): string => join(directory, name);
const quoted = (name: string): string => `"${place(name).replaceAll("%", "%%")}"`;
const FACTS = { interface: "", ask: "" };
let sshd: Sshd;
let userKey: string;
let asked: string[];

const to = (destination: string) =>
  resolveHop(destination, {
    scratch: directory,
    confirm: (name) => Promise.resolve(void asked.push(name)),
  });
const knows = (key: string): void =>
  writeFileSync(place("known"), `[127.0.0.1]:${sshd.port} ${key}\n`);

beforeAll(async () => {
  sshd = await startSshd(join(server, "sshd"));
  userKey = keygen(place("key"));
  const lines = [
    ...["Host far", "ProxyJump ops@near", "Host near far", "HostName 127.0.0.1"],
    ...["Host keyed", "HostName 127.0.0.1", `IdentityFile ${quoted("other")}`],
    ...["Host *", `Port ${sshd.port}`, "User root", `IdentityFile ${quoted("key")}`],
    ...["IdentityAgent none", `UserKnownHostsFile ${quoted("known")}`, "StrictHostKeyChecking no"],
    ...["GlobalKnownHostsFile /dev/null", "RequestTTY force"],
  ];
  writeFileSync(place("config"), `${lines.join("\n")}\n`);
});
beforeEach(() => {
  process.env[SSH_CONFIG_VARIABLE] = place("config");
  asked = [];
  knows(sshd.hostKey);
  sshd.authorize({ root: [userKey], ops: [userKey] });
});
afterAll(async () => {
  await sshd.stop();
  for (const one of [directory, server]) rmSync(one, { recursive: true });
});

test("an alias with a known key is resolved, and a user reads the host with sudo", async () => {
  const hop = await to("ops@near");
  expect(asked).toEqual([]);
  expect(hop).toMatchObject({
    address: "127.0.0.1",
    port: sshd.port,
    user: "ops",
    hostKey: sshd.hostKey,
  });
  const facts = parseSurveyFacts(await runSurvey(hop, FACTS));
  expect(facts).toMatchObject({ isNixos: false, reachedAt: "127.0.0.1", login: { uid: 1000 } });
  expect(facts.memoryMiB).toBeGreaterThan(0);
  expect(facts.links.map(({ kind }) => kind)).toContain("loopback");
});

test("each unknown key on the way needs a confirmation, and is not recorded", async () => {
  writeFileSync(place("known"), "");
  const hop = await to("far");
  expect(asked).toEqual(["ops@near", "far"]);
  expect(hop).toMatchObject({ user: "root", jump: { user: "ops", hostKey: sshd.hostKey } });
  expect((await runSurvey(hop, FACTS)).has("platform")).toBe(true);
  expect(readFileSync(place("known"), "utf8")).toBe("");
});

test("a changed key is refused without a question", async () => {
  knows(userKey);
  await expect(to("near")).rejects.toThrow(/near: its host key has changed/);
  expect(asked).toEqual([]);
});

test("an alias with its own key file stays in the site", async () => {
  expect(await to(`root@keyed:${sshd.port}`)).toMatchObject({ address: "keyed" });
});

test("a refused login names the user and the cause", async () => {
  sshd.authorize({});
  await expect(runSurvey(await to("near"), FACTS)).rejects.toThrow(
    /login as root failed: .*denied/,
  );
});
