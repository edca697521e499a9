/**
 * Searches the join token, the keys and the kubeconfig of a cluster in all places where they could
 * leak while it is founded and a worker joins, and proves that the search works.
 */
import { gunzipSync } from "node:zlib";
import { dummyJoinToken } from "../../../src/clients/k0s/joinToken";
import { soakTest } from "../../selection";
import { clusterSite } from "../cluster";
import { STACK, lab, on, pulumi, start, until } from "../lab";
import type { SiteCopy } from "../site";
import {
  leaks,
  processes,
  searchGuest,
  searchHost,
  searchOperator,
  watched,
} from "../secretSearch";

const ONE = { controllers: 1, workers: 1 };
const HOSTS = ["hv1"] as const;
const GUESTS = ["c1", "w1"] as const;

let token: string;
let secrets: string[];
/** The logs of the runs, and the samples of all processes during them. */
let seen = "";

/** The worker keeps each content of its token file that it sees. */
const KEEP_TOKENS =
  "umask 077; while :; do cat /etc/k0s/k0stoken >>/root/tokens 2>/dev/null; sleep 0.1; done";

async function tokenOfTheJoin(): Promise<string> {
  const lines = (await on("w1", "systemctl stop keep-tokens; sort -u /root/tokens")).split("\n");
  const [found = ""] = lines.filter((line) => line !== "" && line !== dummyJoinToken("worker"));
  expect(found).toMatch(/^[A-Za-z0-9+/=]{1000,}$/);
  await on("w1", "rm /root/tokens");
  return found;
}

/** A line of the key, and a part of its base64, as a kubeconfig has it. */
async function partsOfKey(name: string): Promise<string[]> {
  const pem = await on("c1", `cat /var/lib/k0s/pki/${name}.key`);
  expect(pem).toMatch(/^-----BEGIN .*PRIVATE KEY-----\n/);
  return [pem.split("\n")[2] ?? "", Buffer.from(`${pem}\n`).toString("base64").slice(120, 200)];
}

async function collectSecrets(): Promise<string[]> {
  const kubeconfig = gunzipSync(Buffer.from(token, "base64")).toString();
  const bootstrap = /token: "?([a-z0-9]{6}\.[a-z0-9]{16})/.exec(kubeconfig)?.[1] ?? "";
  const keys = await Promise.all(["pulumi-microvm", "ca", "sa", "admin"].map(partsOfKey));
  // Parts, since a journal may have a long line in several.
  const parts = [100, 700, 1300].map((at) => token.slice(at, at + 80));
  const { stdout } = await pulumi("stack", "output", "kubeconfig", "--show-secrets", STACK);
  const signature = /token: \S+\.(\S{40})/.exec(stdout)?.[1] ?? "";
  const all = [...parts, bootstrap, signature, ...keys.flat()];
  for (const one of all) expect(one.length).toBeGreaterThan(20);
  return all;
}

async function searchAll(): Promise<Record<string, string>> {
  const found: [string, string][] = [["operator", await searchOperator(secrets)]];
  for (const host of HOSTS) found.push([host, await searchHost(host, secrets)]);
  for (const guest of GUESTS) found.push([guest, await searchGuest(guest, secrets)]);
  return Object.fromEntries(found.filter(([, text]) => text !== ""));
}

async function watchedUp(site: SiteCopy, plain: string[]): Promise<void> {
  await site.set(clusterSite(ONE, { plain }));
  const run = await watched("up", "--yes", "--skip-preview", "--debug");
  expect(run.code).toBe(0);
  seen += run.seen;
}

/** Founds a cluster of c1 from nothing, lets w1 join, and collects their secrets. */
export async function foundWatched(site: SiteCopy): Promise<void> {
  await watchedUp(site, ["w1"]);
  await on("w1", `systemd-run -q -E PATH -u keep-tokens sh -c '${KEEP_TOKENS}'`);
  await watchedUp(site, []);
  token = await tokenOfTheJoin();
  secrets = await collectSecrets();
}

/** Requires `foundWatched`. */
export function clusterSecrets(site: SiteCopy): void {
  test("a founding and a join leave no secret anywhere", async () => {
    // Proves that the samples, also from guests, and the log of the engine were collected.
    expect(seen).toContain("src/provider/main.js");
    expect(seen).toContain("kube-apiserver");
    expect(seen).toMatch(/"msg":"Provider\[/);
    expect(leaks(seen, secrets)).toEqual([]);
    expect(await searchAll()).toEqual({});
    // The kubeconfig of the state has its token, and no key.
    const { stdout } = await pulumi("stack", "output", "kubeconfig", "--show-secrets", STACK);
    expect(leaks(stdout, secrets)).toHaveLength(1);
  });

  soakTest("a leave and another join leave none either", async () => {
    await watchedUp(site, ["w1"]);
    await watchedUp(site, []);
    expect(leaks(seen, secrets)).toEqual([]);
    expect(await searchAll()).toEqual({});
  });

  test("the search would find them", async () => {
    for (const machine of [...HOSTS, ...GUESTS]) {
      await lab(["ssh", machine, "logger -t planted"], token);
      await lab(
        ["ssh", machine, "mkdir -p /run/pulumi-microvm; cat >/run/pulumi-microvm/x"],
        token,
      );
    }
    await lab(["exec", "sh", "-c", 'cat >"${PULUMI_BACKEND_URL#file://}/planted"'], token);
    const wait = "until [ -e /run/seen ]; do sleep 0.2; done";
    const sleeper = start(["ssh", "w1", `read -r x; sh -c "${wait}" "$x"`], `${token}\n`);
    await until("it is seen", 60, () =>
      Promise.resolve(leaks(processes(), secrets).length > 0 ? true : undefined),
    );
    await on("w1", "touch /run/seen");
    await sleeper.ended;
    const found = await searchAll();
    expect(Object.keys(found).sort()).toEqual(["c1", "hv1", "operator", "w1"]);
    for (const machine of [...HOSTS, ...GUESTS]) {
      expect(found[machine]).toMatch(/^journal: /);
      expect(found[machine]).toContain("/run/pulumi-microvm/x");
      await on(machine, "rm /run/pulumi-microvm/x; journalctl -q --rotate --vacuum-time=1s");
    }
    await lab(["exec", "sh", "-c", 'rm "${PULUMI_BACKEND_URL#file://}/planted"']);
  });
}
