/**
 * The commands of the README, from `init --gitops` to a cluster that Flux runs. Then a second stack
 * and a pull request's copy on the same hosts, and the other pages of the first week, to their end.
 * `npm run test:newest` also runs this file.
 */
import { readFileSync, symlinkSync } from "node:fs";
import { totalmem } from "node:os";
import { join } from "node:path";
import { parse, parseDocument } from "yaml";
import { z } from "zod";
import { FLUX_CLI } from "../../../dev/lab/kubernetes/addOns";
import { makeSource } from "../../../dev/lab/kubernetes/ensure";
import { expectScreen } from "../../screens";
import { soakDescribe } from "../../selection";
import { awaitBuilt, ok, on } from "../lab";
import { LIMIT_MS, NewUser } from "./newUser";

jest.setTimeout(2 * LIMIT_MS);

/** What `init` proposes must not depend on the free disk of this machine. The image is sparse. */
const MOUNT_DISK = `set -e
truncate -s 200G /var/tmp/disk
mkfs.ext4 -q -T largefile4 -O ^has_journal /var/tmp/disk
mount -o loop,noinit_itable /var/tmp/disk /var/lib/microvms
rm -r /var/tmp/disk /var/lib/microvms/lost+found
install -d -o microvm -g kvm -m 0775 /var/lib/microvms`;

async function onHosts(script: string) {
  for (const host of ["hv1", "hv2"]) await on(host, script);
}

const steps = z.array(z.object({ id: z.string().optional(), run: z.string().optional() }));
const workflow = z.object({ jobs: z.object({ copy: z.object({ steps }) }) });

soakDescribe("a new user", () => {
  const user = new NewUser();
  const sh = (...lines: string[]) => ok(user.later(...lines));

  /** The hosts have the memory of this machine. With less, init prints further notes. */
  const fitsScreens = totalmem() >= 14 * 2 ** 30;

  async function readyReleases(kubeconfig: string) {
    const wait = "wait helmreleases --all -A --for=condition=Ready --timeout=5m";
    const text = await sh(`kubectl --kubeconfig ${kubeconfig} ${wait}`);
    return text.match(/[\w-]+(?= condition met)/g)?.sort();
  }

  for (const program of ["k0s", "flux", "gitea"] as const) awaitBuilt(program);
  beforeAll(async () => {
    await user.prepare();
    await onHosts(MOUNT_DISK);
    symlinkSync(join(await makeSource(FLUX_CLI), "flux"), join(user.programs, "flux"));
    await sh("git config --global user.name lab", "git config --global user.email lab@example.org");
  });
  afterAll(async () => {
    await user.remove();
    await onHosts("umount --lazy /var/lib/microvms");
  });

  test("with the step on the hosts, at most six commands lead to Ready HelmReleases", async () => {
    const commands = user.firstCommands;
    expect(commands.length + 1).toBeLessThanOrEqual(6);
    const { text, stdout } = await user.type(commands);
    expect(text).toMatch(/^kw\d+ +Ready .*\nkw\d+ +Ready /m);
    const address = /curl .* http:\/\/(198\.18\.[\d.]+)\//.exec(text)?.[1] ?? "no command";
    const wait = "wait -n flux-system kustomization/apps --for=condition=Ready --timeout=5m";
    await sh(`kubectl --kubeconfig kubeconfig ${wait}`);
    const objects = "-n hello service/hello ciliumloadbalancerippool/load-balancer";
    const applied = await sh(`kubectl --kubeconfig kubeconfig get ${objects} -o yaml`);
    expect(applied).toContain(`lbipam.cilium.io/ips: ${address}\n`);
    expect(applied).toContain(`start: ${address}\n`);
    expect(applied).toContain("type: LoadBalancer\n");
    expect(await readyReleases("kubeconfig")).toEqual(["cilium", "openebs"]);
    if (!fitsScreens) return;
    // Between these parts, init names the lab's SSH key, and finds its hosts prepared.
    const [proposal = "", , next = ""] = stdout("init").split(/^(?=May log in|Keep a copy)/m);
    expectScreen("docs/getting-started.md", "init", proposal);
    expectScreen("docs/getting-started.md", "next", next);
    const [plan = "", ending = ""] = stdout("up").split(/^(?=\S+ is deployed)/m);
    expectScreen("docs/getting-started.md", "plan", plan);
    expectScreen("docs/getting-started.md", "deployed", ending);
  });

  test("a clone installs without a compilation, and its preview is empty", async () => {
    // The lab's flake takes the place of the template's.
    expect(await sh("git status --porcelain -- . ':!lab'")).toBe("");
    await sh("pulumi preview --expect-no-changes");
    const clone = ["git clone --quiet . ../clone", "cp -R lab ../clone", "cd ../clone"];
    const installed = await sh(...clone, "git add lab", "npm ci --foreground-scripts --no-audit");
    expect(installed).not.toContain("compiling");
    await sh("cd ../clone", "pulumi preview --stack prod --expect-no-changes --diff");
  });

  test("a second stack comes up beside it at the first attempt", async () => {
    const printed = await sh("npx pulumi-microvm init hv1 hv2 -s staging --yes");
    expect(printed).toContain("The stack staging is selected");
    await sh("pulumi up --yes", "npx pulumi-microvm kubeconfig staging.kubeconfig");
    const nodes = await sh("kubectl --kubeconfig staging.kubeconfig get nodes");
    expect(nodes).toMatch(/^\S+ +Ready /m);
    const ofProd = await sh("kubectl --kubeconfig kubeconfig get nodes");
    expect(ofProd).not.toContain(/^kw\d+ /m.exec(nodes)?.[0]);
    for (const stack of ["staging", "prod"]) {
      await sh(`pulumi preview --stack ${stack} --expect-no-changes --diff`);
    }
  });

  test("in its place, the workflow of a site with copies tests a pull request", async () => {
    await sh("npx pulumi-microvm -s staging destroy --erase --confirm staging");
    await sh("pulumi stack rm --yes staging", "pulumi stack select prod", "rm stacks/staging.yaml");
    const commit = "git add --all && git commit --quiet --allow-empty --message changes";
    await sh(commit, "npx pulumi-microvm init hv1 hv2 --copies 1 --gitops --yes", commit);
    // The tree has a new path, so prod has a commit to push.
    await sh("pulumi up --yes --skip-preview --stack prod");
    await sh("git clone --quiet . ../job", "git -C ../job checkout --quiet --detach");
    const file = join(user.directory, "../job/.github/workflows/copy.yml");
    const { copy } = workflow.parse(parse(readFileSync(file, "utf8"))).jobs;
    const step = (name: string) =>
      sh(
        "cd ../job",
        'export STACK=dev HOLDER=ci-pr-17 RUNNER_TEMP="$HOME"',
        name === "test" ? 'export KUBECONFIG="$HOME/kube"' : "",
        copy.steps.find(({ id }) => id === name)?.run ?? "false",
      );
    await step("install");
    expect(await step("up")).toContain("dev-1 is up");
    expect(await step("test")).toMatch(/^node\/\S+ condition met/m);
    expect(await readyReleases('"$HOME/kube"')).toContain("cilium");
    await step("down");
    for (const host of ["hv1", "hv2"]) {
      expect(await on(host, "find /var/lib/*microvm* -name '*dev-1*'")).toBe("");
    }
    await sh("pulumi preview --stack prod --expect-no-changes --diff");
  });

  test("the first app comes and goes", async () => {
    const follow = (title: string) => user.follow("docs/getting-started.md", title);
    for (const title of ["Add it", "Give it a volume", "Reach it"]) await follow(title);
    await sh("echo '  - files.yaml' >>gitops/apps/kustomization.yaml");
    const { text, stdout } = await follow("Deploy it");
    expect(text).toContain("http://198.18.0.210/");
    expect(text).toMatch(/^service\/files +LoadBalancer /m);
    expect((await follow("Remove it")).text).toContain("delete Deployment default/files");
    if (fitsScreens) expectScreen("docs/getting-started.md", "app-plan", stdout("up"));
  });

  const task = (title: string) => user.follow("docs/operations.md", title);
  const listNodes = () => sh("kubectl --kubeconfig kubeconfig get nodes");
  const traces = (host: string, name: string) =>
    on(host, `find /var/lib/*microvm* ! -type d -path '*${name}*'`);

  test("everyday tasks: a worker comes, grows, restarts and goes", async () => {
    expect((await task("See what runs")).text).toContain("k0s");
    const added = await task("Add a worker");
    expect(await listNodes()).toMatch(/^kw9 +Ready /m);
    const resized = await task("Resize a VM");
    expect(resized.text).toContain("memory 1536MiB -> 3GiB");
    expect((await task("Restart a VM")).text).toContain("kw9 runs again");
    user.editSite((text) => {
      const site = parseDocument(text);
      site.deleteIn(["vms", "kw9"]);
      return site.toString();
    });
    expect(await traces("hv1", "kw9")).toContain("var.img");
    await task("Remove a worker");
    expect(await traces("hv1", "kw9")).toBe("");
    if (!fitsScreens) return;
    expectScreen("docs/operations.md", "add-worker", added.stdout("up"));
    expectScreen("docs/operations.md", "resize", resized.stdout("up"));
  });

  test("everyday tasks: a host is drained, and k0s is upgraded", async () => {
    await task("Reboot a host");
    await task("Upgrade k0s");
    expect(await listNodes()).toMatch(/^kw1 +Ready .* v1\.37\./m);
  });

  test("everyday tasks: the hosts keep nothing of the stack", async () => {
    await user.follow("docs/operations.md", "Erase a stack");
    for (const host of ["hv1", "hv2"]) {
      expect(await traces(host, "/k[cw][12]")).toBe("");
      expect(await on(host, "grep -rl ::first-cluster:: /var/lib/pulumi-microvm || :")).toBe("");
    }
  });
});
