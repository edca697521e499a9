/** Deploys and destroys each project of examples/, with the packed package installed. */
import { cpSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { randomUUID } from "node:crypto";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkout, labSource } from "../../../dev/lab/paths";
import { installPackage } from "../../../dev/lab/walkthrough/repository";
import { soakDescribe } from "../../selection";
import { plainLabModel } from "../../siteFiles";
import { terminate } from "../kill";
import { awaitBuilt, lab, leftOn, ok, on } from "../lab";
import type { Started } from "../lab";
import { serveCharts, useLabCharts } from "./templateCharts";

const root = join(tmpdir(), `pulumi-microvm-examples-${randomUUID()}`);
const CLI = "node_modules/.bin/pulumi-microvm";

/** Gives a source the addresses and keys of the lab, its flake, and sizes that fit. */
function fitToLab(source: string): string {
  const { hypervisors, operatorKeys } = plainLabModel();
  const text = source.replaceAll("192.0.2.", "198.18.0.");
  const host = hypervisors.find(({ hostIp }) => text.includes(hostIp));
  return text
    .replace('flake: ".."', `flake: "path:${join(labSource, "flake")}"`)
    .replace(/operatorKeys: \[[^\]]*\]/, `operatorKeys: ${JSON.stringify(operatorKeys)}`)
    .replace(/hostKey: ".*"/, `hostKey: "${host?.endpoint.hostKey ?? ""}"`)
    .replace("nic:", 'checks: { kvm: "warn" }, nic:')
    .replaceAll(/memory: "\w+"/g, 'memory: "256MiB"')
    .replaceAll(/size: "\w+"/g, 'size: "512MiB"');
}

/** Returns a function that runs a line of shell in the project. */
async function install(name: string): Promise<(line: string) => Promise<string>> {
  const directory = join(root, name);
  cpSync(join(checkout, "examples", name), directory, { recursive: true });
  useLabCharts(directory);
  for (const file of readdirSync(directory, { recursive: true, encoding: "utf8" })) {
    const path = join(directory, file);
    if (file.endsWith(".ts")) writeFileSync(path, fitToLab(readFileSync(path, "utf8")));
  }
  await installPackage(directory);
  return (line) => ok(lab(["exec", "env", "-C", directory, "sh", "-ec", line]));
}

const runningVms = async (host: string): Promise<string[]> =>
  (await on(host, "systemctl list-units -q --plain --state=active 'microvm@*'")).match(
    /(?<=^microvm@)\w+/gm,
  ) ?? [];

soakDescribe("the example", () => {
  let charts: Started;
  awaitBuilt("k0s");
  beforeAll(async () => {
    charts = await serveCharts(join(root, "charts"));
  });
  afterAll(async () => {
    await terminate(charts);
    rmSync(root, { recursive: true, force: true });
  });

  test("vms makes three VMs, and exports their host keys", async () => {
    const shell = await install("vms");
    await shell(`pulumi stack init prod; ${CLI} up --yes`);
    expect(await runningVms("hv1")).toEqual(["web1", "web2", "web3"]);
    expect(await shell("pulumi stack output knownHosts")).toContain("198.18.0.33 ssh-ed25519 AAAA");
    await shell("pulumi preview --expect-no-changes");
    await shell(`${CLI} destroy --erase --confirm prod`);
    expect(await leftOn("hv1")).toBe("");
  });

  test("environments makes two stacks, of which only prod keeps its data", async () => {
    const shell = await install("environments");
    const stacks = ["staging", "prod"];
    for (const stack of stacks)
      await shell(`pulumi stack init ${stack}; pulumi up --yes --skip-preview`);
    expect(await runningVms("hv1")).toEqual(["app1", "app2", "db"]);
    expect(await runningVms("hv2")).toEqual(["app1", "db"]);
    for (const stack of stacks) await shell(`pulumi destroy --yes --skip-preview --stack ${stack}`);
    const images = "find /var/lib/microvms -name data.img";
    expect(await on("hv1", images)).toBe("/var/lib/microvms/db/data.img");
    expect(await on("hv2", images)).toBe("");
  });

  describe("kubernetes", () => {
    let shell: (line: string) => Promise<string>;
    const kubectl = (words: string): Promise<string> => on("kc1", `k0s kubectl ${words}`);

    test("has its Deployment in the first preview, and after the first up", async () => {
      shell = await install("kubernetes");
      const text = await shell("pulumi stack init prod; pulumi up --yes");
      expect(text).toMatch(/Deployment whoami create [^]*Deployment whoami created/);
      expect(text).toContain("http://198.18.0.31:30080");
      await kubectl("wait deployment/whoami --for=condition=Available --timeout=120s");
      await shell("pulumi preview --expect-no-changes");
    });

    test("one up starts a controller that is down, and changes the Deployment", async () => {
      await on("hv1", "systemctl stop microvm@kc1");
      await shell("sed -i 's/replicas: 2/replicas: 3/' index.ts; pulumi up --yes --skip-preview");
      expect(await kubectl("get deployment whoami -o jsonpath={.spec.replicas}")).toBe("3");
    });

    test("is destroyed", async () => {
      expect(await shell(`${CLI} destroy --erase --confirm prod`)).toContain("Deployment whoami");
      expect(await leftOn("hv1")).toBe("");
    });
  });
});
