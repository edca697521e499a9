/** Root in a guest cannot lead the provider's SSH connection to another machine. */
import { spawnSync } from "node:child_process";
import {
  SCRIPT_LOADER,
  encodeScriptStdin,
  assembleScript,
} from "../../../../src/clients/ssh/script";
import type { Parameters } from "../../../../src/clients/ssh/script";
import type { HostPool } from "../../../../src/provider/lifecycle/pool";
import { keyPair, startScriptedHost } from "../../../grpc/scriptedHost";
import type { ScriptedHost } from "../../../grpc/scriptedHost";
import { vmFacts } from "../../../grpc/vmFacts";
import { poolOf } from "../context";

const GUEST = "198.18.0.31";
const OTHER = "198.18.0.21";
const FORWARDED = `${GUEST} forwards SSH connections to ${OTHER}; nothing was changed`;

/** What a script prints on a machine whose sshd accepted the connection at this address. */
function printedAt(address: string, stdin: string): string {
  const env = { ...process.env, SSH_CONNECTION: `198.18.0.1 40000 ${address} 22` };
  return spawnSync("/bin/sh", ["-c", SCRIPT_LOADER], { input: stdin, env, encoding: "utf8" })
    .stdout;
}

test.each<[string, Parameters, string, string]>([
  ["runs in a guest at its own address", { guest_address: GUEST }, GUEST, "n0nce done"],
  ["runs on a hypervisor behind NAT", {}, OTHER, "n0nce done"],
  ["ends on another machine", { guest_address: GUEST }, OTHER, `wrong-machine\t${FORWARDED}\t`],
])("a script %s", (_, parameters, address, printed) => {
  const text = `${assembleScript("lib")}\nread_parameters\nfinish\n`;
  const stdin = encodeScriptStdin(text, { ...parameters, nonce: "n0nce" });
  expect(printedAt(address, stdin)).toContain(printed);
});

describe("a guest that presents the host key of another machine", () => {
  const operator = keyPair();
  let host: ScriptedHost;
  let other: ScriptedHost;
  let pool: HostPool;
  beforeEach(async () => {
    host = await startScriptedHost(operator.publicKey);
    other = await startScriptedHost(operator.publicKey);
    host.facts = vmFacts({ phase: "ready", hostKey: other.hostKey });
    host.tunnels.set(`${GUEST}:22`, other.port);
    other.onExec = (exec) => exec.answer([printedAt(OTHER, exec.stdin)], 1);
    pool = poolOf(host, operator.privateKey);
  });
  afterEach(async () => {
    pool.close();
    await other.stop();
    await host.stop();
  });

  test("is refused before anything runs there", async () => {
    const call = {
      urn: "",
      status: () => undefined,
      deadline: Date.now() + 30_000,
      signal: new AbortController().signal,
    };
    const read = pool.guest("h", { name: "kc1", address: GUEST }).read(call);
    await expect(read).rejects.toMatchObject({
      reason: "wrong-machine",
      what: `kc1: ${FORWARDED}`,
    });
  });
});
