/**
 * The commands of the README, from `init --gitops` to a cluster that Flux runs, and a second stack
 * on the same hosts. `npm run test:newest` also runs this file.
 */
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { FLUX_CLI } from "../../lab/kubernetes/addOns";
import { makeSource } from "../../lab/kubernetes/ensure";
import { soakDescribe } from "../selection";
import { awaitBuilt, ok, on } from "./lab";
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

soakDescribe("a new user", () => {
  const user = new NewUser();
  const sh = (...lines: string[]) => ok(user.later(...lines));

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
    await user.remove("staging", "prod");
    await onHosts("umount /var/lib/microvms");
  });

  test("with the step on the hosts, at most six commands lead to Ready HelmReleases", async () => {
    const commands = user.commandsOf("README.md", "--gitops");
    expect(commands.length + 1).toBeLessThanOrEqual(6);
    const text = await ok(user.shell(commands));
    expect(text).toMatch(/^kw1 +Ready .*\nkw2 +Ready /m);
    // The hosts have the memory of this machine.
    const ceph = text.includes("There is no Ceph, because")
      ? []
      : ["ceph-csi-drivers", "rook-ceph", "rook-ceph-cluster"];
    expect(await readyReleases("kubeconfig")).toEqual(["cilium", "openebs", ...ceph].sort());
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
    expect(nodes).not.toMatch(/^kw[12] /m);
    for (const stack of ["staging", "prod"]) {
      await sh(`pulumi preview --stack ${stack} --expect-no-changes --diff`);
    }
  });
});
