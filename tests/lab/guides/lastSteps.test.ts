/**
 * The last steps of `npm run test:nixos`, with real pods: `backup setup` and `recover` in a
 * repository from the template, for a site with one host.
 */
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ensureBackupPrograms } from "../../../dev/lab/pods/backups";
import { useRealPods } from "../../../dev/lab/pods/choice";
import { ensurePodPrograms } from "../../../dev/lab/pods/programs";
import { readLabSite } from "../../../dev/lab/stack/site";
import { writeGitOpsTree } from "../../../dev/lab/standIns/gitops";
import { BACKUP_KEYS } from "../../../dev/lab/standIns/objectStore";
import { BACKUP_STEPS } from "../../../dev/lab/walkthrough/backups";
import type { BackupStage } from "../../../dev/lab/walkthrough/backups";
import { soakDescribe } from "../../selection";
import { terminate } from "../kill";
import { awaitBuilt, ok } from "../lab";
import type { Started } from "../lab";
import { reinstallHosts } from "../losses";
import { BUCKET_ADDRESS, serveBucket } from "../pods/bucket";
import { UserRepository } from "../userRepository";
import { serveCharts, useLabCharts } from "./templateCharts";

const BUILD_TIMEOUT_MS = 3_600_000;

soakDescribe("the last steps of test:nixos", () => {
  const user = new UserRepository();
  const at = (name: string) => join(user.root, name);
  const servers: Started[] = [];
  const inLab = user.stage;
  const variables = Object.entries(BACKUP_KEYS).map((one) => one.join("="));
  const stage: BackupStage = {
    ...inLab,
    // Real pods have only the images of the lab's Flux.
    run: (command, input) => (command[0] === "flux" ? labFlux() : inLab.run(command, input)),
    cli: (...words) =>
      inLab.run(["env", ...variables, "node_modules/.bin/pulumi-microvm", ...words]),
    up: () => stage.cli("up", "--yes"),
    serveBucket: () => Promise.resolve(BUCKET_ADDRESS),
  };

  async function labFlux() {
    await writeGitOpsTree(at("tree"));
    return readFileSync(at("tree/clusters/lab/flux-system/gotk-components.yaml"), "utf8");
  }

  for (const program of ["k0s", "flux", "gitea"] as const) awaitBuilt(program);
  beforeAll(async () => {
    await ensureBackupPrograms();
    expect(await useRealPods(await ensurePodPrograms())).toBeUndefined();
    servers.push(await serveCharts(at("charts")), await serveBucket(at("bucket")));

    useLabCharts(user.template);
    await user.makeByNix();
    await user.install();
    user.pointAtLab();
    const lab = readLabSite();
    user.edit({
      cluster: lab.get("cluster"),
      profiles: lab.get("profiles"),
      "hypervisors.hv2": undefined,
      "vms.kw2": undefined,
      "vms.kc1.role": "controller",
      "vms.kw1.role": "worker",
      "vms.kw1.volumes": { osd: { size: inLab.osdSize, fsType: "none" } },
    });
    await ok(user.pulumi(["stack", "init"]));
  }, BUILD_TIMEOUT_MS);
  afterAll(async () => {
    await Promise.all(servers.map(terminate));
    rmSync(user.root, { recursive: true, force: true });
    await reinstallHosts("hv1");
  });

  for (const { title, run } of BACKUP_STEPS) test(title, () => run(stage));
});
