/**
 * A user's repository and home, and a stack with only `gitops`. The program, the resources, the
 * API, Helm, Gitea, Flux's controllers, Git, sops and age are real.
 */
import * as fs from "node:fs";
import { createServer } from "node:http";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { basename, delimiter, dirname, join } from "node:path";
import { Duplex } from "node:stream";
import { z } from "zod";
import { run } from "../../../dev/support/command";
import { freePorts } from "../../../dev/lab/machines/freePorts";
import { writeGitOpsTree } from "../../../dev/lab/standIns/gitops";
import { addOnDirectory, k0sDirectory } from "../../../dev/lab/kubernetes/ensure";
import { errorText } from "../../../src/base/errors";
import { HostPool } from "../../../src/provider/lifecycle/pool";
import { RESOURCES_BY_TOKEN } from "../../../src/provider/resources";
import { read } from "../../documents";
import type { Operator } from "../../remedies/follow";
import { Stack } from "../../scripts/stack";
import { startCluster } from "../cluster";
import { Pods, prepareGitea } from "./pods";
import { appliedObject, programOf } from "./program";

/** The key `gitops`. */
export type Site = Record<string, unknown>;
export type Platform = Awaited<ReturnType<typeof startPlatform>>;

export const PASSWORD = "first-password";
export const MANIFESTS = "clusters/lab/flux-system/gotk-components.yaml";

/** The other commands of the guides are the real ones. */
const COMMANDS = `set -eu
pulumi() { [ "$1 $2 $3" = "config set --secret" ] && cat >~/config/"$4"; }
npx() { [ "$*" = "pulumi-microvm kubeconfig $HOME/.kube/prod" ]; }
`;

/** From the lab's tree: OpenEBS as the only seed, and an application with an encrypted Secret. */
const FIRST_COMMIT = `mkdir -p ~/config ~/.config/sops/age
printf ${PASSWORD} | pulumi config set --secret giteaPassword
age-keygen -o ~/.config/sops/age/PROJECT.agekey
pulumi config set --secret ageKey <~/.config/sops/age/PROJECT.agekey
helm package gitops/charts/gitea --destination ~/charts && helm repo index ~/charts
cd gitops
sed -i '/cilium\\|rook/s/^/# /' infrastructure/kustomization.yaml
sed -i 's|: \\./|: ./gitops/|' clusters/lab/*.yaml infrastructure/*.yaml
echo '  decryption: { provider: sops, secretRef: { name: sops-age } }' >>clusters/lab/apps.yaml
sed -i "s/age1.*/$(age-keygen -y ~/.config/sops/age/PROJECT.agekey)/" .sops.yaml
kubectl create secret generic token -n hello --from-literal=a=b --dry-run=client -o yaml \\
  >apps/token.sops.yaml
sops encrypt --in-place apps/token.sops.yaml
echo '  - token.sops.yaml' >>apps/kustomization.yaml
cd ..
git config --global user.name A && git config --global user.email a@example.org
git config --global push.default current
git init --bare ~/origin && git init --initial-branch=main && git remote add origin ~/origin
git add --all && git commit -m "Our cluster"`;

export async function startPlatform() {
  const home = fs.mkdtempSync(join(tmpdir(), "pulumi-microvm-platform-"));
  const directory = join(home, "site");
  const cluster = await startCluster();
  const gitea = await prepareGitea(join(home, "gitea"));
  const PATH = [k0sDirectory(), addOnDirectory("flux"), process.env["PATH"]].join(delimiter);
  process.env["PATH"] = PATH;
  const write = (path: string, text: string): void => {
    fs.mkdirSync(dirname(join(home, path)), { recursive: true });
    fs.writeFileSync(join(home, path), text, { mode: 0o600 });
  };
  const env = { PATH, HOME: home, KUBECONFIG: join(home, ".kube", "prod") };
  const sh = (script: string): Promise<string> =>
    run(["bash", "-c", COMMANDS + script], { cwd: directory, env });
  write(".kube/prod", cluster.kubeconfig);
  await writeGitOpsTree(join(directory, "gitops"));
  write("site/gitops/.sops.yaml", read("templates/site/gitops/.sops.yaml"));
  await sh(FIRST_COMMIT);

  const [port = 0] = await freePorts(1);
  const charts = createServer(({ url = "" }, response) => {
    fs.createReadStream(join(home, "charts", basename(url))).pipe(response);
  }).listen(port, "127.0.0.1");
  const version = /version: (\S+)/.exec(await sh("helm show chart gitops/charts/gitea"))?.[1];
  const chart = { repository: `http://127.0.0.1:${port}`, name: "gitea", version };

  const forward = (): Promise<Duplex> => {
    const socket = connect(gitea.port, "127.0.0.1");
    return Promise.resolve(Duplex.from({ readable: socket, writable: socket }));
  };
  jest.spyOn(cluster.access, "forward").mockImplementation(forward);
  jest.spyOn(HostPool.prototype, "cluster").mockReturnValue(cluster.access);
  const resources = new Map([...RESOURCES_BY_TOKEN, ["microvm:index:Object", appliedObject]]);
  jest.spyOn(RESOURCES_BY_TOKEN, "get").mockImplementation((type) => resources.get(type));
  // Each worker has a hypervisor of its name.
  for (const host of ["kw1", "kw2"]) {
    const worker = { ...cluster.access.config.members["kc1"], host, role: "worker" };
    Object.assign(cluster.access.config.members, { [host]: worker });
  }
  const forgotten = new Set<string>();
  jest
    .spyOn(HostPool.prototype, "closed")
    .mockImplementation((host) => (forgotten.has(host) ? "forgotten" : undefined));

  const pods = new Pods(cluster, home, gitea);
  const stack = new Stack("prod", () => ({ hosts: "{}", helm: cluster.helm }), 180);
  const secrets = (): Record<string, string> =>
    Object.fromEntries(
      fs
        .readdirSync(join(home, "config"))
        .map((key) => [key, fs.readFileSync(join(home, "config", key), "utf8")]),
    );
  const program = async (site: Site) => {
    const all = await programOf(directory, site, secrets());
    // An output of GitSeed, which is known only when that has run.
    const get = () => stack.state.get("GitSeed gitops")?.outputs["seeded"];
    Object.defineProperty(all["FluxHandOver flux"] ?? {}, "revision", { get });
    return all;
  };
  const up = async (site: Site) => stack.up(await program(site));
  const warningsOf = async (site: Site) => (await stack.dryRun(await program(site))).join("\n");
  const operator: Operator<Site> = {
    up,
    refusal: (site) => up(site).then(() => Promise.reject(new Error("accepted")), errorText),
    expectEmptyPreview: async (site) =>
      expect(await stack.preview(await program(site))).toEqual([]),
  };
  const stop = async (): Promise<void> => {
    charts.close();
    await pods.stop().finally(cluster.stop);
    jest.restoreAllMocks();
    fs.rmSync(home, { recursive: true });
  };
  return { home, sh, write, chart, pods, forgotten, stack, operator, warningsOf, stop };
}

/** The code blocks below a heading of a page. */
export function commandsOf(page: string, heading: string): string[] {
  const section = read(`docs/${page}.md`)
    .split(/^#+ /m)
    .find((text) => text.startsWith(`${heading}\n`));
  return z
    .string()
    .parse(section)
    .split(/^ *```\n/m)
    .filter((_, index) => index % 2 === 1);
}
