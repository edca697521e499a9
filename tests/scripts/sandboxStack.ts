/** A stack whose host hv1 is a sandbox behind a real SSH connection. */
import * as fs from "node:fs";
import { makeOwnershipRecord } from "../../src/base/ownership";
import { SecretValue } from "../../src/base/wire";
import { keyPair } from "../grpc/scriptedHost";
import type { Sandbox } from "./sandbox";
import { startSandboxHost } from "./sandboxHost";
import type { SandboxHost } from "./sandboxHost";
import { Stack } from "./stack";

export interface SandboxStack {
  stack: Stack;
  host: SandboxHost;
  stop: () => Promise<void>;
}

const operator = keyPair();

/** The claim of stack lab, which `Hypervisor` writes before the host has anything else of it. */
export function claimHost(box: Sandbox): void {
  fs.mkdirSync(box.path("state/hosts"));
  const urn = "urn:pulumi:lab::model::microvm:index:Hypervisor::hv1";
  box.write("state/hosts/host.json", `${makeOwnershipRecord(urn, {})}\n`);
}

/** Saves a host and a stack, so that tests share a set-up. Returns what puts both back. */
export function snapshot(box: Sandbox, stack: Stack, name = "snapshot"): () => void {
  const state = new Map(stack.state);
  const warnings = [...stack.warnings];
  box.save(name);
  return () => {
    box.restore(name);
    stack.restore(state);
    stack.warnings.splice(0, Infinity, ...warnings);
  };
}

export async function startSandboxStack(box: Sandbox): Promise<SandboxStack> {
  claimHost(box);
  const host = await startSandboxHost(box, operator.publicKey);
  const { ssh } = host;
  const hv1 = { address: "127.0.0.1", port: ssh.port, user: "root", hostKey: ssh.hostKey };
  const hosts = JSON.stringify({ hv1 });
  const privateKey = new SecretValue(operator.privateKey);
  const stack = new Stack("lab", () => ({ hosts, agent: "false", privateKey }));
  return { stack, host, stop: () => ssh.stop() };
}
