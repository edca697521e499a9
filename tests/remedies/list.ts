/**
 * For each remedy that names a change of the site, and each procedure of the guides: the test that
 * follows it to an empty preview, or what is missing. tests/unit/remedies.test.ts checks the list.
 */

export type Entry =
  /**
   * `file` is below tests/. `test`: the title, or its beginning.
   * `unshown`: what its stand-ins cannot show.
   */
  | { file: string; test: string; unshown?: string }
  /** No test ends with an empty preview. Says what is tested instead, or why nothing is. */
  | { gap: string }
  /** The text only looks like a remedy or a procedure. */
  | { other: string };

const inFile =
  (file: string) =>
  (test: string): Entry => ({ file, test });
const hypervisors = inFile("scripts/remedies/hypervisors.test.ts");
const systems = inFile("scripts/remedies/systems.test.ts");
const vms = inFile("scripts/remedies/vms.test.ts");
const volumes = inFile("scripts/remedies/volumes.test.ts");
const procedure = (test: string, unshown: string): Entry => ({
  file: "scripts/remedies/procedures.test.ts",
  test,
  unshown,
});
const addOns = inFile("kube/addOns.test.ts");
const lab = inFile("lab/28-remedies.test.ts");
const members = inFile("lab/troubles/members.ts");
const single = inFile("lab/troubles/single.ts");
const moved = inFile("lab/26-gone-and-moved.test.ts");
const takeover = inFile("lab/clusterTakeover.ts");
const upgrades = inFile("lab/members/upgrades.ts");
const kube = inFile("kube/remedies.test.ts");
const BOOTSTRAP = inFile("kube/playbooks.test.ts")("starts Flux without an edit");
const networks = inFile("lab/46-networks.test.ts");
const joins = inFile("lab/members/joins.ts");
const faults = inFile("lab/35-cluster-faults.test.ts");
const recovery = inFile("lab/38-recovery.test.ts");
const ofCluster = inFile("unit/remedies/cluster.test.ts");
const ofMember = inFile("unit/remedies/members.test.ts");
const ofRestore = inFile("unit/remedies/restore.test.ts");
const ofTakeover = inFile("unit/remedies/takeover.test.ts");

const DESCRIPTION = { other: "it describes the product" };

const NEW_CLAIM = kube("gets a new volume of Gitea");
const OTHER_SERVER = kube("gets Flux from another Git server, and then moves to Gitea");
const REINSTALLED = hypervisors("that is another machine is forgotten");
const GROWTH = volumes("grows after its VM has stopped");
const WIPE = volumes("is erased after its VM has stopped");
const SHARED = hypervisors("of another stack is shared by both");
const SMALLER = hypervisors("without enough memory or disk space");
const KEPT_VM = vms("that a forgotten host has kept");
const RENAMED = vms("is renamed with renamedFrom");
const LOGIN = inFile("ssh/remedies.test.ts")("a login is mended");
const NEW_KEY = inFile("lab/29-ssh-keys.test.ts")("the SSH key is replaced");
const INTERFACES = hypervisors("gets the names of its interfaces");
const ON_LAN = vms("that the LAN has already");
const COPIED = lab("a volume is copied to another hypervisor");
const FORGOTTEN = moved("takes a dead hypervisor out of the state");
const IMPORTED = inFile("lab/08-import.test.ts")("import: true adopts the VM");
const TAKEN_OVER = takeover("its members are taken over without a restart");
const UPGRADED = upgrades("an upgrade goes on when");
const REPLACED = single("that way gives it a new ip");
const LOST_KEY = inFile("lab/troubles/lostKey.ts")("the preview names authorize-keys");
const HOST_GONE = recovery("the hypervisor of the only controller is gone");
const DOWNGRADED = recovery("after a whole upgrade");
const GUEST_KEY = inFile("lab/18-machines.test.ts")("a key is known before the first start");
const OTHER_KEY = inFile("scripts/stackKey.test.ts")("keeps another key until it is deleted");
const devices = inFile("scripts/pciDevices.test.ts");
const RENEWED = faults("certificates that expire soon");
const RESTORED = inFile("lab/clusterBackups.ts")("data is lost, a restore is killed");

/** By words of the remedy. `...` stands where the source has a value. */
export const REMEDIES: Record<string, Entry> = {
  // Guest keys and devices
  "To use the secret, set running: false": OTHER_KEY,
  "in that directory, and remove running: false": OTHER_KEY,
  "Correct pciDevices": devices("gets the right address"),
  "Add ... to pciDevices": devices("gets the right address"),
  "Remove it from pciDevices": devices("keeps its device over a restart"),

  // Hypervisors
  "reinstalled on purpose": REINSTALLED,
  "remove forget: true from the hypervisor": FORGOTTEN,
  "set forget: true for it in the site": hypervisors("in maintenance is forgotten"),
  "Remove maintenance: true": hypervisors("in maintenance gets its new volume"),
  "set maintenance: true on the hypervisor": hypervisors(
    "that is unreachable is put into maintenance",
  ),
  "first, or set maintenance: true for it": systems("is switched while hv1 is in maintenance"),
  "Keep a hypervisor in the site": COPIED,
  "set hostKey in the site": hypervisors("with a wrong pin gets its hostKey"),
  "Set shared: true for the hypervisor": SHARED,
  "Remove the host from one of the two sites": SHARED,
  "Change it in one of the sites": hypervisors("that two stacks share has each address once"),
  "Otherwise remove ... from the site": hypervisors("that is in the site twice"),
  "Lower the memory of VMs": SMALLER,
  "lower the size of new volumes": SMALLER,
  "correct bridge in the site": INTERFACES,
  "Correct nic in the site": INTERFACES,
  "If the machine was renamed": moved("a hypervisor is renamed and renamed back"),
  "Remove the import: the next up": { other: "it is about the option import of a program" },
  "ssh.identityFiles in the site": LOGIN,
  "If that key is lost": LOST_KEY,
  "Keep the old key in ssh.operatorKeys": NEW_KEY,
  "Correct the address in the site": LOGIN,
  "set ssh.user": LOGIN,

  // Their networks
  "If the new system has this, set checks.bridge": networks("a firewall that cuts the VMs off"),
  "To keep the service reachable": networks("a service keeps its port"),
  "Give the network another cidr": networks("a network that overlaps an interface"),
  "Set running: false for its VMs": networks("a change of a network affects only its VMs"),
  "to a hostIp of the hypervisor": networks("a rented server keeps the address"),
  "Set gateway of the hypervisor": {
    gap: "lockOut.test.ts shows that a default route ends the refusal; the lab has no far client",
  },
  "Set bridge: ... for the hypervisor": networks("the last VM of the LAN moves"),

  // Their systems
  "set system.allowLockOut: true": procedure(
    "that keeps its login",
    "that the program leaves out `access`",
  ),
  "Set hostIp to": inFile("lab/17-first-switch.test.ts")("doctor, preview and up accept"),
  "in the module of the hypervisor": { other: "it changes a NixOS module" },
  "takes these keys from ssh.operatorKeys": systems("gets the key of the operator"),
  "emove `system` from the hypervisor": systems("is removed from one of two sites"),
  "rebootPolicy: never for": systems("is booted by hand with rebootPolicy: never"),
  "correct `flake` in the site file": lab("a wrong flake is corrected"),

  // VMs
  "To adopt it, set import: true on the VM": IMPORTED,
  "or keep import: true": {
    ...volumes("that was imported without a label"),
    unshown: "that the engine ignores the label of an imported VM",
  },
  "If the VM has a new name": RENAMED,
  "state it: renamedFrom": RENAMED,
  "Set image: ..., or remove image": RENAMED,
  "If they swap addresses": lab("two VMs swap their addresses"),
  "checks.address: warn": ON_LAN,
  "If nobody needs the interface": vms("whose interface is in use"),
  "another mac": ON_LAN,
  "or set mac of each VM": {
    ...lab("a VM states the MAC that it has"),
    unshown: "the refusal, because the lab's engine can always read its state",
  },
  "To keep it, set mac:": vms("keeps its MAC after the state was lost"),
  "Remove the VM from the site, run up, and add it there": moved("the address of a running VM"),
  "add them to the site, run up, remove them": KEPT_VM,
  "Add it to the site and run up": vms("without a record is added to the site"),
  "and run up before you start it": volumes("that has left the site during interrupted work"),
  "correct the share's source": vms("gets the right source of its share"),
  "or remove memoryTarget": vms("without a balloon loses its memoryTarget"),
  "instead, change the text of its `restart`": vms("whose live switch cannot begin"),

  // Volumes
  "Set its size to": volumes("that would shrink keeps its size"),
  "Set the size of the volume to at least": volumes("that would shrink keeps its size"),
  "Revert the change, set running: false": GROWTH,
  "Take the new size back": GROWTH,
  "it in the site: label:": volumes("with a new name gets the label of its image"),
  "To get its data back, set image:": volumes("that was retained returns with its image"),
  "again with onDelete: retain": volumes("with onDelete: delete is retained"),
  "back over the new image": lab("a new VM gets an image that is there already"),
  "To erase all of its data, set wipe": WIPE,
  "emove wipe": WIPE,

  // The cluster
  "set cluster.caFingerprint: ...": inFile("lab/31-cluster-founding.test.ts")(
    "a cluster that another stack founded",
  ),
  "To create a new cluster, remove cluster.caFingerprint": ofCluster(
    "is created without caFingerprint",
  ),
  "Set import: true on the VM and cluster.caFingerprint": TAKEN_OVER,
  "Add them to the site as controllers": ofCluster("resumes with all its controllers"),
  "Start these VMs first": ofCluster("waits until a stopped controller"),
  "Set in the site: ...": ofCluster("resumes with its networks"),
  // For a site file, its rule refuses before these two, with the same remedy.
  "remove `cluster`, `gitops`": ofCluster("without a controller in the site"),
  "keep one controller in the site": ofCluster("without a controller in the site"),
  "Set `cluster` and the roles in the site again": ofCluster("that is missing in the state"),
  "Restore cluster; to remove the cluster": ofCluster("whose section is missing"),
  "Set cluster.api.endpoint to": members("the controller of the endpoint leaves only"),
  "to cluster.api.sans": ofCluster("a new endpoint gets into the certificates"),
  "A restart renews them": RENEWED,
  "Set its public key in the site": ofCluster("without a key for backups"),
  "set cluster.backup in the site": UPGRADED,
  "raise cluster.k0sVersion by one minor version": UPGRADED,
  'Set cluster.k0sVersion: "1.': ofCluster("resumes with its minor version"),
  "Keep the minor version of cluster.k0sVersion": ofTakeover("a controller gets our system"),
  "change the k0s of the flake or cluster.k0sVersion": ofCluster("gets one version of k0s"),
  "Add a controller with this address": recovery("the controller that made the backup is added"),
  "run pulumi up to install its system": ofRestore("an imported controller gets our system"),
  "Run pulumi up to start the VM": ofRestore("the VM of the controller is started"),
  "in maintenance, end the maintenance first": ofRestore("a maintenance ends"),
  "end the maintenance first. If it is gone": HOST_GONE,
  "End the maintenance first": ofCluster("is upgraded when the hypervisor of a controller"),

  // Its members
  "it is drained first. Then rename it": inFile("lab/37-cluster-remedies.test.ts")(
    "a member is stopped",
  ),
  "then set the new role": ofMember("leaves and joins for another role"),
  "Then set the new value": ofMember("leaves and joins for another identity"),
  "and set them again with the new value": ofMember("that is the endpoint hands it over"),
  "keep its role until another controller has joined": ofMember("that is the only controller"),
  "add a second controller": REPLACED,
  "Remove running: false of": single("it stops with an announced outage"),
  "remove `running: false` of": ofMember("of the only controller is suspended"),
  "or remove ... from the site": ofMember("is removed from the site for"),
  "or remove it from the site": ofMember("and has no vote yet"),
  "or remove them from the site": ofMember("is removed from the site for"),
  "raise cluster.maxUnavailable": ofMember("lets another change"),
  "raise cluster.drain.timeout": ofMember("whose pods end slowly"),
  "Remove these pods, or set": members("the preview names a pod without a controller"),
  "To keep them, set them in the site": joins("labels and taints come and go by the site"),
  "Set another hostName": ofMember("with the host name of a stranger"),
  "is the host name of this VM": ofTakeover("a member gets the host name"),
  "To let it join, remove its role": ofTakeover("a VM that is no member"),
  "its role back": ofTakeover("a controller whose join is not recorded"),
  "Set updatePolicy: live": ofMember("with onNextBoot gets its change now"),

  // GitOps
  "set another owner in gitops.repository": kube("gets another owner of its repository"),
  "Set another worker as gitops.seeds.gitea.node": NEW_CLAIM,
  "or change gitops.branch": kube("follows the branch that is checked out"),
  "Flux waits until it exists": { gap: "a warning: unit/components/gitops/sources.test.ts" },
  "set gitops.path to the directory that the root": BOOTSTRAP,
  "add that file to gitops.flux.bootstrap": BOOTSTRAP,
  "keep one of the two in gitops.flux.bootstrap": BOOTSTRAP,
  "Add gitops.seeds.openebs": addOns("never gets a default class of Ceph"),
  "give the VM a volume with": { gap: "unit tests check the values; no real Ceph runs" },
  "give it replicated": { gap: "unit tests check the values; no real Ceph runs" },
  "Add the chart rook-ceph": addOns("gets its kinds from an earlier release"),
  "set ipam.mode: kubernetes": { other: "it changes the values of a chart" },
  "set a shorter releaseName": { other: "it changes a HelmRelease" },
};

/** By `PAGE: HEADING`. */
export const PROCEDURES: Record<string, Entry> = {
  "machines: A key for sops-nix and agenix": GUEST_KEY,
  "machines: Two different keys": OTHER_KEY,
  "operations: Rename a VM": moved("a renamed VM restarts once and keeps its data"),
  "operations: Rename a hypervisor": moved("a hypervisor is renamed and renamed back"),
  "operations: Rename a volume": moved("a volume gets another name and keeps its data"),
  // Without controllers, Gitea and Ceph.
  "operations: Retire a hypervisor": COPIED,
  "operations: SSH keys": NEW_KEY,
  "operations: The password of Gitea": kube("gets a new password of Gitea"),
  "operations: The age key of the GitOps tree": kube("gets a new age key"),
  "operations: The certificates of k0s": RENEWED,
  "operations: Upgrade pulumi-microvm": inFile("lab/45-releases.test.ts")("has an empty preview"),
  "operations: Upgrade NixOS": procedure(
    "gets another NixOS",
    "nix flake update, and that a real release builds and boots",
  ),
  "operations: Switch by hand": procedure(
    "without `system` is switched by hand",
    "that nixos-rebuild builds the site that validate writes",
  ),
  "operations: Boot a hypervisor by hand": procedure(
    "without `system` is booted by hand",
    "nixos-rebuild, a real boot loader, and the drain",
  ),
  "operations: Upgrade k0s": UPGRADED,
  "operations: Return to an older version": {
    ...ofCluster("returns for the systems"),
    unshown: "an older pulumi-microvm, and that an older NixOS builds and boots",
  },

  "recovery: A lost hypervisor": FORGOTTEN,
  "recovery: If it comes back": FORGOTTEN,
  "recovery: A lost state": faults("a lost state is made anew"),
  "recovery: A lost SSH key": LOST_KEY,
  "recovery: Create a key": RESTORED,
  "recovery: Make a backup": RESTORED,
  "recovery: Restore the cluster": RESTORED,
  "recovery: If a hypervisor is gone": HOST_GONE,
  "recovery: If the state is lost too": recovery(
    "the state and the disk of the controller are lost",
  ),
  // Without the way for a majority with the old version.
  "recovery: Back to the previous minor version": DOWNGRADED,
  "recovery: End the cluster and keep the VMs": DOWNGRADED,
  "recovery: A full etcd": faults("a full etcd is shown"),
  "recovery: The alarm `CORRUPT`": recovery("a controller with the alarm CORRUPT leaves"),

  "volumes: Grow a volume": GROWTH,
  "volumes: Remove a volume": COPIED,
  "volumes: Restore a volume from the trash": inFile("lab/03-volumes.test.ts")("onDelete: trash"),
  "volumes: Back up a volume": volumes("is restored from a backup"),
  "volumes: Copy a volume to another hypervisor": COPIED,

  "import: From an inventory": inFile("lab/43-playbooks.test.ts")("init writes a site"),
  "import: Take over VMs": IMPORTED,
  "import: Undo an import": inFile("lab/08-import.test.ts")("an import is undone in the state"),
  "import: Take over a k0s cluster": TAKEN_OVER,
  "import: Flux from the playbooks": BOOTSTRAP,
  "import: A renamed stack": lab("the records of a renamed stack are changed"),

  "nixos: A new address of a hypervisor": procedure(
    "has both addresses first",
    "that networkd adds and removes the addresses of the module",
  ),
  "nixos: The evaluation": DESCRIPTION,

  "cluster: The API endpoint": {
    ...ofCluster("the three steps lead to a new endpoint"),
    unshown: "which endpoint a kubelet and Cilium use",
  },
  "cluster: Replace the only controller": REPLACED,
  "cluster: What a preview shows": DESCRIPTION,
  "cluster: Reboots of hypervisors": DESCRIPTION,

  "gitops: Set up Flux": inFile("lab/41-bootstrap.test.ts")("a second up has nothing to do"),
  "gitops: Installation order": DESCRIPTION,
  // Only the disks: the other steps require real Ceph.
  "gitops: Erase the disks of an old Ceph cluster": volumes("the disk of an old Ceph cluster"),
  "gitops: Secrets": inFile("lab/41-bootstrap.test.ts")("a second up has nothing to do"),
  "gitops: Objects that Pulumi manages": OTHER_SERVER,
  "gitops: The manifests of Flux": kube("replaces the manifests of Flux"),
  "gitops: A lost volume of Gitea": NEW_CLAIM,
  "gitops: Flux with another Git server": OTHER_SERVER,
};
