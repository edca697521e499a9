/** The remedies of a failed login, each followed to an empty preview, against a real sshd. */
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { HOST_CHECK_NAMES } from "../../src/contract/names";
import { errorText } from "../../src/base/errors";
import { followRemedy } from "../remedies/follow";
import type { Operator } from "../remedies/follow";
import { Stack } from "../scripts/stack";
import { STUBS } from "../scripts/stubs";
import { soakTest } from "../selection";
import { addToAgent, configure, file, newKey, open, read } from "./operator";
import { site, sshd, useOperator } from "./operator";

useOperator();

interface Site {
  host?: { address?: string; user?: string };
  agent?: false;
  identityFiles?: string[];
}

const checks = Object.fromEntries(HOST_CHECK_NAMES.map((check) => [check, "off"]));
const PROGRAM = { "Hypervisor hv1": { host: "hv1", bridge: "br0", nic: "eno1", checks } };

function newOperator(): Operator<Site> {
  let current: Site = {};
  const stack = new Stack("lab", () => ({
    hosts: JSON.stringify({ hv1: { ...site().hop, ...current.host } }),
    agent: String(current.agent ?? true),
    identityFiles: JSON.stringify((current.identityFiles ?? []).map(file)),
  }));
  const up = (wanted: Site): Promise<void> => {
    current = wanted;
    return stack.up(PROGRAM);
  };
  return {
    up,
    refusal: (wanted) => up(wanted).then(() => Promise.reject(new Error("accepted")), errorText),
    expectEmptyPreview: async () => expect(await stack.preview(PROGRAM)).toEqual([]),
  };
}

const WITH_KEY = { identityFiles: ["id"] };

/** The root of the sshd runs no systemd, so it gets the stubs of the sandbox. */
async function installStubs(): Promise<void> {
  const commands = ["systemd-run", "systemctl", "logger"].map(
    (name) =>
      `cat >${name} <<'END'\n#!/bin/sh\nBOX=/box REAL_PATH=$PATH\n${STUBS[name] ?? ""}\nEND`,
  );
  const script = ["set -e; mkdir -p /box; cd /usr/local/sbin", ...commands, "chmod +x *"];
  const client = await open(site({ identityFiles: [file("id")] }));
  const channel = await client.exec(script.join("\n"));
  await once(channel.resume(), "close").finally(() => client.end());
  expect(channel.exitCode).toBe(0);
}

beforeEach(async () => {
  const key = newKey("id");
  sshd.authorize({ root: [key], ops: [key] });
  await installStubs();
});

const nothing = (): void => undefined;

/** No name server is asked: DNS has no labels of this length. */
const knowNoName = (): void => configure("Host hv1.invalid", `HostName ${"x".repeat(64)}.%h`);

soakTest.each<[what: string, remedy: string, prepare: () => void, refused: Site, mended: Site]>([
  ["there is no key to log in with", "Add a private key file", nothing, { agent: false }, WITH_KEY],
  ["the SSH agent has no usable key", "a key file to ssh.identityFiles", nothing, {}, WITH_KEY],
  ["there is no key", "remove ssh.agent: false", () => addToAgent("id"), { agent: false }, {}],
  [
    "refused every key",
    "or its file to ssh.identityFiles",
    () => void newKey("other"),
    { identityFiles: ["other"] },
    { identityFiles: ["other", "id"] },
  ],
  [
    "identity file",
    "remove it from ssh.identityFiles",
    () => writeFileSync(file("other"), "no key", { mode: 0o600 }),
    { identityFiles: ["other", "id"] },
    WITH_KEY,
  ],
  [
    "the SSH agent cannot be used",
    "add a key file to ssh.identityFiles",
    () => void (process.env["SSH_AUTH_SOCK"] = file("gone")),
    {},
    WITH_KEY,
  ],
  [
    "hv1.invalid",
    "Correct the address in the site",
    knowNoName,
    { ...WITH_KEY, host: { address: "hv1.invalid" } },
    WITH_KEY,
  ],
  [
    "sudo asks for a password",
    "set ssh.user in the site to root",
    nothing,
    { ...WITH_KEY, host: { user: "alice" } },
    WITH_KEY,
  ],
  [
    "User alice of your SSH configuration has no sudo",
    "set ssh.user in the site to another user",
    () => {
      configure("Host alias", "HostName 127.0.0.1", "User alice");
      sshd.authorize({ ops: [read("id.pub")] });
    },
    { ...WITH_KEY, host: { address: "alias" } },
    { ...WITH_KEY, host: { address: "alias", user: "ops" } },
  ],
])("a login is mended: %s: %s", async (what, remedy, prepare, refused, mended) => {
  prepare();
  await followRemedy(newOperator(), { refused, says: [what, remedy], steps: [mended] });
});
