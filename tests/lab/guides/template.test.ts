/** A user's own repository, from the template to a cluster that Flux runs, and its removal. */
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, statSync } from "node:fs";
import { renameSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { soakDescribe, soakTest } from "../../selection";
import { checkout } from "../../../dev/lab/paths";
import { ENDPOINT, planOf } from "../../../dev/lab/walkthrough/stage";
import {
  ADD_ON_STEPS,
  EDIT_MEMORY,
  FIRST_UP,
  FORM_CLUSTER,
  SWITCH_LIVE,
  checkDestroyed,
} from "../../../dev/lab/walkthrough/steps";
import { terminate } from "../kill";
import { awaitBuilt, ok, outputOf, start } from "../lab";
import type { Started } from "../lab";
import { CHARTS, serveCharts, useLabCharts } from "./templateCharts";
import { UserRepository } from "../userRepository";

const user = new UserRepository();
const scratch = mkdtempSync(join(tmpdir(), "pulumi-microvm-template-"));

beforeAll(async () => {
  useLabCharts(user.template);
  await user.makeByNix();
});
afterAll(async () => {
  await user.remove();
  rmSync(scratch, { recursive: true, force: true });
});

const pulumi = (words: string[], settings: string[] = []): Promise<string> =>
  outputOf(user.pulumi(words, settings));

const plan = (...settings: string[]): Promise<Record<string, string>> =>
  planOf({ pulumi: (...words) => pulumi(words, settings) });

/** `npm run test:nixos` takes the same steps on real NixOS. */
const { stage } = user;

/** Path -> content. */
function contents(directory: string): Record<string, string> {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) =>
    entry.isFile(),
  );
  return Object.fromEntries(
    files.map((entry) => {
      const path = join(entry.parentPath, entry.name);
      return [relative(directory, path), readFileSync(path, "utf8")];
    }),
  );
}

const SCRIPT = join("plugins", "pulumi-resource-microvm");

soakTest(
  "nix flake new and pulumi new make the same files, but for the project's name",
  async () => {
    const other = await user.makeByPulumi("another-site");
    const { "Pulumi.yaml": project = "", ...files } = contents(other);
    const { "Pulumi.yaml": ours = "", ...expected } = contents(user.directory);
    expect(files).toEqual(expected);
    expect(Object.keys(files)).toEqual(expect.arrayContaining([SCRIPT, ".gitignore", "flake.nix"]));
    expect(project).toMatch(/^name: another-site$/m);
    expect(project).toMatch(/^requiredPulumiVersion: .*3\.259\.0/m);
    expect(ours).toMatch(/^name: my-site$/m);
  },
);

soakTest("npm installs the package, and makes the provider's script executable", async () => {
  await user.install();
  user.pointAtLab();
  user.edit({ "hypervisors.hv1.memory": "6GiB" });
  expect(statSync(join(user.directory, SCRIPT)).mode & 0o111).toBe(0o111);
  await ok(user.pulumi(["stack", "init"]));
});

/** Records each loaded file at once, because a plugin can be ended at any time. */
const RECORD_LOADS = `
const { appendFileSync } = require("node:fs");
const Module = require("node:module");
const { load } = Module.prototype;
Module.prototype.load = function (file) {
  appendFileSync(process.env.LOADS + "/" + process.pid, file + "\\n");
  return load.call(this, file);
};
`;

soakTest("a preview has the whole plan, and runs nothing of our checkout", async () => {
  const hook = join(scratch, "loads.cjs");
  const loads = join(scratch, "loads");
  writeFileSync(hook, RECORD_LOADS);
  mkdirSync(loads);
  const planned = await plan(`NODE_OPTIONS=--require=${hook}`, `LOADS=${loads}`);
  expect(planned).toMatchObject({
    "Hypervisor hv1": "create",
    "Hypervisor hv2": "create",
    "Volume kw1-var": "create",
    "MicroVm kc1": "create",
    "MicroVm kw1": "create",
    "MicroVm kw2": "create",
  });
  const processes = readdirSync(loads).map((name) => readFileSync(join(loads, name), "utf8"));
  // The lab has stand-ins of plugins that cannot be downloaded.
  const ofUser = processes.filter((files) => !files.includes("/bin/dev/lab/plugins/"));
  const loaded = ofUser.join("").trim().split("\n");
  const installed = join(user.directory, "node_modules", "pulumi-microvm", "bin");
  expect(loaded).toContain(join(user.directory, "index.js"));
  expect(loaded).toContain(join(installed, "library.js"));
  expect(loaded).toContain(join(installed, "src", "provider", "main.js"));
  const ours = loaded.filter((file) => file.startsWith(`${checkout}/`));
  expect(ours.filter((file) => !file.includes("/node_modules/"))).toEqual([]);
});

soakTest(FIRST_UP.title, () => FIRST_UP.run(stage));

const OWN_PROGRAM = `
const { Site, siteArgs } = require("pulumi-microvm");
module.exports = async () => {
  const transform = ({ type, name, props, opts }) =>
    type === "microvm:index:MicroVm" && name === "kw2"
      ? { props: { ...props, restart: "by a transform" }, opts }
      : undefined;
  const options = { protect: true, transforms: [transform] };
  const { vms } = new Site("prod", await siteArgs(), options);
  return { addresses: vms.apply((all) => Object.values(all).map(({ address }) => address)) };
};
`;

soakTest("a program of the user's own can transform the resources of a Site", async () => {
  const program = user.read("index.js");
  user.write("index.js", OWN_PROGRAM);
  const planned = await plan();
  user.write("index.js", program);
  expect(planned).toEqual({ "MicroVm kw2": "update restart" });
});

soakTest("a linked package works, with a copy of Pulumi's SDK of its own", async () => {
  const installed = join(user.directory, "node_modules", "pulumi-microvm");
  const elsewhere = join(scratch, "pulumi-microvm");
  renameSync(installed, elsewhere);
  symlinkSync(elsewhere, installed);
  symlinkSync(join(checkout, "node_modules"), join(elsewhere, "node_modules"));
  await ok(user.pulumi(["preview", "--expect-no-changes"]));
  rmSync(installed);
  rmSync(join(elsewhere, "node_modules"));
  renameSync(elsewhere, installed);
});

soakTest("a link to a big tree is reported", async () => {
  const link = join(user.directory, "result");
  symlinkSync(join(checkout, "node_modules"), link);
  const text = await ok(user.pulumi(["preview"]));
  rmSync(link);
  expect(text).toMatch(/warning: result links to .*node_modules: .*nix build --no-link/);
});

/** As QEMU does for real NixOS. */
const FORWARD_API = `net.createServer((client) => {
  stream.pipeline(client, net.connect(6443, "198.18.0.21"), client, () => {});
}).listen(6443, "${ENDPOINT}", () => console.log("serving"))`;

// firstCluster.test.ts makes a cluster with an installed package in each run.
soakDescribe("the next steps", () => {
  const servers: Started[] = [];
  for (const program of ["k0s", "flux", "gitea"] as const) awaitBuilt(program);
  beforeAll(async () => {
    const forward = start(["exec", "node", "-e", FORWARD_API], "", 0);
    servers.push(forward);
    await forward.printed(/serving/);
    servers.push(await serveCharts(join(scratch, "charts")));
  });
  afterAll(() => Promise.all(servers.map((server) => terminate(server))));

  for (const { title, run } of [EDIT_MEMORY, SWITCH_LIVE, FORM_CLUSTER])
    test(title, () => run(stage));

  // The preview does not know the defaults of a copied chart. The next step sets one copy.
  test("up fails for a pool with three copies on one OSD", async () => {
    const version = /version: (\S+)/.exec(user.read("gitops/infrastructure/rook-ceph.yaml"))?.[1];
    const chart = (name: string): object => ({ repository: CHARTS, name, version });
    const nodes = [{ name: "kw1", devices: [{ name: "/dev/disk/by-id/virtio-osd" }] }];
    const values = { cephClusterSpec: { storage: { useAllNodes: false, nodes } } };
    const releases = [{ chart: chart("rook-ceph") }, { chart: chart("rook-ceph-cluster"), values }];
    user.edit({ "gitops.seeds.rookCeph": { releases, timeout: "60s" } });
    await expect(pulumi(["up", "--yes", "--skip-preview"])).rejects.toThrow(
      "CephBlockPool ceph-blockpool is not Ready",
    );
  });

  for (const { title, run } of ADD_ON_STEPS) test(title, () => run(stage));

  test("destroy keeps only the volumes, and no unit has failed", async () => {
    await pulumi(["destroy", "--yes", "--skip-preview"]);
    await checkDestroyed(stage);
  });
});
