/**
 * A cluster that other tools have built: it is taken over as it runs. Its members change in turn
 * when the site does not import them any more.
 */
import { awaitNodes, caFingerprint, clusterSite, expectMembers, kubectl } from "./cluster";
import { STACK, bootId, expectNoChanges, ok, on, pulumi, state, up } from "./lab";
import type { SiteCopy } from "./site";
import { soakTest } from "../selection";

const MEMBERS = ["c1", "w1"];
const SHAPE = { controllers: 1, workers: 1 };
let ca: string;

/** The members, with a system that only takes effect with a restart. */
const siteOf = (imported: readonly string[], restart = "once"): Record<string, unknown> => ({
  ...clusterSite(SHAPE),
  "cluster.caFingerprint": ca,
  ...Object.fromEntries(MEMBERS.map((name) => [`vms.${name}.restart`, restart])),
  ...Object.fromEntries(imported.map((name) => [`vms.${name}.import`, true])),
});

/** Which start of its VM and of k0s a member is in. */
async function startsOf(name: string): Promise<string[]> {
  const k0s = await on(name, "systemctl show --property=InvocationID --value k0s");
  return [await bootId(name), k0s];
}

export const starts = (): Promise<string[][]> => Promise.all(MEMBERS.map(startsOf));

/** Leaves nothing of the stack: neither in its state, nor on the host, nor in the cluster. */
async function forget(): Promise<void> {
  for (const [name, { urn }] of [...(await state())].reverse()) {
    if (!/^(VolumeRetention|K0sNode|K0sCluster|MicroVm|Volume|NixClosure) /.test(name)) continue;
    await ok(pulumi("state", "delete", urn, "--yes", "--force", STACK));
  }
  await kubectl("c1", "delete configmap pulumi-microvm -n kube-system");
  await on(
    "hv1",
    `cd /var/lib/pulumi-microvm && rm -f clusters/lab.json &&
     for vm in ${MEMBERS.join(" ")}; do
       rm -f vms/$vm.json volumes/$vm.*.json autostart/$vm hardware/$vm guests/$vm
       rm -r /nix/var/nix/gcroots/pulumi-microvm/$vm /var/lib/microvms/$vm/toplevel
     done`,
  );
}

/** The unit as k0s-nix writes it: without our condition. k0s keeps running. */
const asOfOthers = (name: string): Promise<string> =>
  on(
    name,
    `sed -i -e /^ExecCondition=/d -e /^EnvironmentFile=/d \
       -e 's|[$]K0S_TOKEN_ARGUMENT|--token-file=/etc/k0s/k0stoken|' /etc/systemd/system/k0s.service
     systemctl daemon-reload
     echo '# Token removed after the join' >/etc/k0s/k0stoken
     rm -rf /var/lib/k0s/pulumi-microvm /var/lib/k0s/pki/pulumi-microvm.*`,
  );

/** Leaves a new cluster of c1 and w1 as other tools would have built it. */
export async function leaveToOthers(): Promise<void> {
  await forget();
  for (const name of MEMBERS) await asOfOthers(name);
}

/** Requires a new cluster of c1 and w1: a VM that was switched live cannot be imported. */
export function clusterTakeover(site: SiteCopy): void {
  beforeAll(async () => {
    ca = await caFingerprint("c1");
    await leaveToOthers();
  });

  soakTest("its members are taken over without a restart", async () => {
    const before = await starts();
    await site.set(siteOf(MEMBERS));
    await up();
    await expectNoChanges();
    expect(await starts()).toEqual(before);
    await expectMembers("c1", { controllers: ["c1"], workers: ["w1"], ca });
  });

  soakTest("an imported member ignores a change that would restart it", async () => {
    const before = await starts();
    await site.set(siteOf(MEMBERS, "later"));
    await up();
    await expectNoChanges();
    expect(await starts()).toEqual(before);
  });

  soakTest("a member that is not imported any more restarts, and no other one does", async () => {
    const [c1, w1] = await starts();
    await site.set(siteOf(["c1"]));
    await up();
    expect(await startsOf("c1")).toEqual(c1);
    expect((await startsOf("w1"))[0]).not.toBe(w1?.[0]);
    await site.set(siteOf([]));
    await up();
    expect((await startsOf("c1"))[0]).not.toBe(c1?.[0]);
    await awaitNodes("c1", ["w1"]);
    await expectMembers("c1", { controllers: ["c1"], workers: ["w1"], ca });
    await expectNoChanges();
  });
}
