/** The site of `npm run lab` with real pods, for scenarios. It has no Ceph, which saves time. */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { checkout } from "../../../dev/lab/paths";
import { ensureBackupPrograms } from "../../../dev/lab/pods/backups";
import { useRealPods } from "../../../dev/lab/pods/choice";
import { ensurePodPrograms } from "../../../dev/lab/pods/programs";
import { readLabSite } from "../../../dev/lab/stack/site";
import { ensureGitOpsRepository } from "../../../dev/lab/standIns/gitops";
import { BACKUP_KEYS } from "../../../dev/lab/standIns/objectStore";
import { useCluster } from "../cluster";
import { PASSWORD } from "../flux";
import { GITEA_CHART, LabGitOps, setSecret } from "../gitOpsSite";
import { CHARTS, OPERATOR } from "../guides/templateCharts";
import { terminate } from "../kill";
import { MAIN, STACK, awaitBuilt, execute, lab, until } from "../lab";
import type { Started } from "../lab";
import { SiteCopy } from "../site";
import { BUCKET, BUCKET_ADDRESS, CURL, REPOSITORY, serve, serveBucket } from "./bucket";

const MONITOR = `http://${OPERATOR}:7072`;
export const PING_URL = `${MONITOR}/ping`;
/** Answers with the number of calls of /ping. */
const MONITOR_PROGRAM = `let calls = 0;
  http
    .createServer(({ url }, answer) => {
      if (url === "/ping") calls += 1;
      answer.end(url === "/ping" ? "OK" : String(calls));
    })
    .listen(7072, "${OPERATOR}");`;
const BUILD_TIMEOUT_MS = 3_600_000;

/** Waits for the answer of a node port on kw1. `place`: PORT/PATH. */
export const callApp = (place: string): Promise<string> =>
  until(`the app at ${place}`, 300, () =>
    execute(...CURL, "--fail", `http://198.18.0.31:${place}`),
  );

/** The unit only starts the agent, in a unit of its own. */
export const START_TIMER = "systemctl start pvc-backup";
export const FIND_AGENT = "systemctl list-units --plain --no-legend | grep 'Backups of PVCs$'";
/** The lab has no timers. This script does on a worker what is due, and prints the agent's log. */
export const RUN_TIMER = `${START_TIMER}
  while ${FIND_AGENT} >/dev/null; do sleep 0.5; done
  journalctl --sync
  journalctl -q -o cat _SYSTEMD_UNIT=pvc-backup.service + SYSLOG_IDENTIFIER=pvc-backup`;
/** Changes of the site. */
export const EVERY_MINUTE = {
  "cluster.backup.pvcSchedule": "* * * * *",
  "cluster.backup.checkSchedule": "* * * * *",
};

export const manifests = (name: string): string =>
  readFileSync(join(__dirname, `${name}.yaml`), "utf8");

export const countPings = async (): Promise<number> => Number(await execute(...CURL, MONITOR));

/** Words for kubectl. With its usual field manager, Flux would remove the annotation again. */
export const excludeFromBackups = (...claims: string[]): string =>
  `annotate pvc ${claims.join(" ")} k8up.io/backup=false --field-manager=flux-client-side-apply`;

export class PodSite {
  readonly gitOps = new LabGitOps();
  /** Those of the stack, also in base64. */
  readonly secrets: string[] = [];
  private readonly site = new SiteCopy(true);
  private readonly servers: Started[] = [];

  /** Registers the hooks of the file. Its first `up` makes the VMs, the cluster and the apps. */
  use(): void {
    awaitBuilt("flux");
    awaitBuilt("gitea");
    useCluster(this.site);
    beforeAll(async () => {
      await ensureBackupPrograms();
      expect(await useRealPods(await ensurePodPrograms())).toBeUndefined();
      await this.serveCharts();
      await this.makeTree();
      await this.setSecret("giteaPassword", PASSWORD);
      await this.set({});
    }, BUILD_TIMEOUT_MS);
    afterAll(async () => {
      await Promise.all(this.servers.map(terminate));
      await this.gitOps.close();
    });
  }

  /** Writes the site with these changes, as `SiteCopy.set` does. Keeps the keys of its backups. */
  set(changes: Record<string, unknown>): Promise<void> {
    const lab = readLabSite();
    const backup = parseDocument(this.readSiteFile()).getIn(["cluster", "backup"]);
    return this.site.set({
      ...Object.fromEntries(["cluster", "profiles", "gitops"].map((key) => [key, lab.get(key)])),
      "cluster.backup": backup,
      "gitops.tree": this.gitOps.tree,
      "gitops.seeds.rookCeph": undefined,
      "gitops.seeds.gitea.chart.repository": CHARTS,
      // The screens of the manual must not depend on the machine.
      "hypervisors.hv1.checks.kvm": "off",
      "hypervisors.hv2.checks.kvm": "off",
      ...changes,
    });
  }

  readSiteFile(): string {
    return readFileSync(this.site.file, "utf8");
  }

  /** Replaces text in a file of the tree, and commits all files. */
  edit(file: string, old: string | RegExp, text: string): void {
    const path = join(this.gitOps.tree, file);
    const before = readFileSync(path, "utf8");
    expect(before).toMatch(old);
    writeFileSync(path, before.replace(old, text));
    this.gitOps.commit(`Edit ${file}`);
  }

  addApp(name: string, manifests: string): void {
    writeFileSync(join(this.gitOps.tree, "apps", `${name}.yaml`), manifests);
    this.edit("apps/kustomization.yaml", /$/, `  - ${name}.yaml\n`);
  }

  /** Starts an S3 server and a monitor. Returns a function that runs `backup setup` for them. */
  async prepareBackups() {
    this.servers.push(await serveBucket(this.gitOps.directory));
    const keys = Object.entries({ ...BACKUP_KEYS, BACKUP_PING_URL: PING_URL }).map((one) =>
      one.join("="),
    );
    await this.serveMonitor();
    return (address = BUCKET_ADDRESS, ...variables: string[]) => {
      const words = ["backup", "setup", address, "--yes"];
      return lab(["exec", "env", ...keys, ...variables, process.execPath, MAIN, STACK, ...words]);
    };
  }

  serveMonitor(): Promise<void> {
    return this.serve(MONITOR, "node", "--eval", MONITOR_PROGRAM);
  }

  /** Where the S3 server keeps the repositories. */
  get bucketDirectory(): string {
    return join(this.gitOps.directory, "objects", BUCKET);
  }

  loseClusterBackups(): void {
    rmSync(join(this.bucketDirectory, `${REPOSITORY}.cluster`), { recursive: true });
  }

  private async setSecret(key: string, value: string): Promise<void> {
    this.secrets.push(value, btoa(value), btoa(`gitops:${value}`));
    await setSecret(key, value);
  }

  private async makeTree(): Promise<void> {
    await ensureGitOpsRepository(this.gitOps.tree, true);
    const keys = await execute("age-keygen");
    const [age = "", ageKey = ""] = keys.match(/\bage1\w+|AGE-SECRET-KEY-\w+/g) ?? [];
    await this.setSecret("ageKey", ageKey);
    writeFileSync(join(this.gitOps.tree, ".sops.yaml"), `creation_rules: [{ age: ${age} }]\n`);
    this.edit("infrastructure/kustomization.yaml", "  - rook-ceph.yaml\n", "");
  }

  /** At an address that both the operator and the pods reach. */
  private async serveCharts(): Promise<void> {
    const charts = join(this.gitOps.directory, "charts");
    await execute("helm", "package", GITEA_CHART, "--destination", charts);
    await execute("helm", "repo", "index", charts);
    const server = join(checkout, "dev", "lab", "standIns", "chartRepository.mjs");
    await this.serve(
      `${CHARTS}/index.yaml`,
      "node",
      server,
      charts,
      new URL(CHARTS).port,
      OPERATOR,
    );
  }

  private async serve(url: string, ...command: string[]): Promise<void> {
    this.servers.push(await serve(url, ...command));
  }
}
