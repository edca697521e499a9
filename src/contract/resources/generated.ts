/**
 * Written by `npm run schema`: do not edit. The classes of resources need this file, because
 * editors do not show the descriptions of zod, and the program loads no schema. The types of
 * the values come from the schemas.
 */

export interface InputDescriptions extends Record<string, unknown> {
  Provider: {
    /** Name of a host -> how to reach it. */
    hosts?: unknown;
    /** Use the agent at SSH_AUTH_SOCK. Default: true. */
    agent?: unknown;
    /**
     * Key files, read in each run. `~` is the home directory of the current user. Default: those of
     * the operator's SSH configuration.
     */
    identityFiles?: unknown;
    /** A private key in OpenSSH format. It is kept encrypted in the state. Secret. */
    privateKey?: unknown;
    /**
     * The stack's repository in the bucket, which the guards of data read. Empty: its address is
     * unknown. Default: none.
     */
    backupRepository?: unknown;
    /** The variables of restic for that repository. Default: none. Secret. */
    backupCredentials?: unknown;
    /** The program `helm`, version 4, on this machine. Default: helm, found on PATH. */
    helm?: unknown;
    /** The k0s cluster of the site. Default: none. */
    cluster?: unknown;
  };
  Hypervisor: {
    /** Name of the hypervisor in the provider's configuration. */
    host?: unknown;
    /** The previous name. Records under it belong to this resource. */
    renamedFrom?: unknown;
    /**
     * How the host is reached, for reviewers. The provider uses its own configuration. Default: "".
     */
    endpoint?: unknown;
    /** The bridge of the VMs in the LAN. Empty without one. Default: "". */
    bridge?: unknown;
    /**
     * The physical network card, or empty. It must be a port of the bridge, if there is one.
     * Default: "".
     */
    nic?: unknown;
    /** The bonds that its system creates, with their cards. Default: none. */
    bonds?: unknown;
    /** Its named networks. Default: none. */
    networks?: unknown;
    /** true: other stacks may use this host too. Each must set it. Default: false. */
    shared?: unknown;
    /** The VMs of this site on this host, for the checks and the tenancy. Default: none. */
    wants?: unknown;
    /** The cluster of this site, for its tenancy on a shared host. Default: none. */
    cluster?: unknown;
    /** The addresses of its Services, for the tenancy on a shared host. Default: none. */
    serviceAddresses?: unknown;
    /**
     * The virtual IP of its API, which no Service of another stack may get. The tenancy has it only
     * with `serviceAddresses`. Default: none.
     */
    virtualIp?: unknown;
    /** VM -> the name that it had before. Default: none. */
    renamedVms?: unknown;
    /** VM -> the hypervisor that it leaves, which may be this one. Default: none. */
    movedVms?: unknown;
    /** The VMs of `wants` that do not run. Default: none. */
    stoppedVms?: unknown;
    /** The preview warns if the VMs can need more during the run. Default: no limit. */
    memoryLimitMiB?: unknown;
    /**
     * Memory that the VMs of all stacks leave to the host. Default on a shared host: what
     * `memoryLimitMiB` leaves, but at most a quarter.
     */
    reserveMiB?: unknown;
    /** A destroy erases what the stack has left on the host. Default: that stays. */
    erase?: unknown;
    /**
     * The stack is a temporary cluster of this site, and is always erased. Default: a permanent
     * stack.
     */
    copyOf?: unknown;
    /**
     * Holder and expiry of a temporary cluster, for messages of other stacks. Default: unchanged.
     */
    lease?: unknown;
    /** With `lease`: SHA-256 of the holder, by which `copy up` recognizes its own stack. */
    leaseHolderSha256?: unknown;
    /** With `lease`: when any holder may erase the stack, in ISO 8601. Default: never. */
    leaseExpires?: unknown;
    /** The NixOS system that this host must run before the checks apply. */
    system?: unknown;
    /** Per check: require (default) stops, warn only logs, off skips it. */
    checks?: unknown;
  };
  NixosSystem: {
    /** Name of the hypervisor in the provider's configuration. */
    host?: unknown;
    /** The previous name. Records under it belong to this resource. */
    renamedFrom?: unknown;
    /** Derivation of the system. */
    drvPath?: unknown;
    /** Output path of the system: config.system.build.toplevel. */
    toplevel?: unknown;
    /** As in Hypervisor. Without it, a host that other stacks share is refused. Default: false. */
    shared?: unknown;
    /** operator (default): build on the operator's machine and copy. host: build on the host. */
    build?: unknown;
    /**
     * For a system with another kernel, initrd or kernel modules. never (default): warn that a
     * reboot is required. ifRequired: reboot the host. afterDrain: leave that to HypervisorReboot,
     * because members of a cluster run there.
     */
    rebootPolicy?: unknown;
    /** Time limit of switch-to-configuration, seconds. Default: 300. */
    switchTimeoutSeconds?: unknown;
    /** How long the host waits for a new login before it rolls back, seconds. Default: 90. */
    confirmTimeoutSeconds?: unknown;
    /** Time limit of a reboot, from the stop of the last VM to a login, seconds. Default: 600. */
    bootTimeoutSeconds?: unknown;
    /** Time limit of a build or of a copy to the host, seconds. Default: 14400. */
    buildTimeoutSeconds?: unknown;
    /** Order in which VMs stop before a reboot. Other VMs stop last. */
    stopOrder?: unknown;
    /**
     * Derivations of the runners of its VMs. With build: operator, they are built before the host
     * switches or reboots.
     */
    vmDerivations?: unknown;
    /** Package -> version. Only for previews: a change of it alone causes no update. */
    packages?: unknown;
    /**
     * Hash of kernel, initrd and kernel modules. Previews predict reboots with it. A change of it
     * alone causes no update. Default: "".
     */
    bootHash?: unknown;
    /**
     * The implementation of D-Bus: dbus or broker. A switch cannot change it. A change of it alone
     * causes no update. Default: the host checks it during the switch.
     */
    bus?: unknown;
    /**
     * The network and the logins of the system. A switch is refused if they would lock the provider
     * out. A change of it alone causes no update. Default: not checked.
     */
    access?: unknown;
  };
  HypervisorReboot: {
    /** Name of the hypervisor in the provider's configuration. */
    host?: unknown;
    /** The previous name. Records under it belong to this resource. */
    renamedFrom?: unknown;
    /** Output path of the system: config.system.build.toplevel. */
    toplevel?: unknown;
    /**
     * Hash of kernel, initrd and kernel modules. Previews predict reboots with it. A change of it
     * alone causes no update. Default: "".
     */
    bootHash?: unknown;
    /** Order in which VMs stop before a reboot. Other VMs stop last. */
    stopOrder?: unknown;
    /** Time limit of switch-to-configuration, seconds. Default: 300. */
    switchTimeoutSeconds?: unknown;
    /** Time limit of a reboot, from the stop of the last VM to a login, seconds. Default: 600. */
    bootTimeoutSeconds?: unknown;
  };
  Volume: {
    /** Name of the hypervisor in the provider's configuration. */
    host?: unknown;
    /** The previous name. Records under it belong to this resource. */
    renamedFrom?: unknown;
    /** /etc/machine-id of the host. The provider checks it before each change. */
    machineId?: unknown;
    /** The hypervisor from which the VM moves to `host`. Default: it does not move. */
    movedFrom?: unknown;
    /** The VM that uses the volume. */
    vm?: unknown;
    /** Its name among the volumes of that VM. */
    name?: unknown;
    /** The image's path on the host. */
    image?: unknown;
    /**
     * Size in MiB. A volume can grow, but never shrink. With QEMU, it can grow while the VM runs.
     */
    sizeMiB?: unknown;
    /** none is a raw device. Default: "ext4". */
    fsType?: unknown;
    /** File system label. Empty only for an imported image that has none. */
    label?: unknown;
    /**
     * What happens to the image when the volume is removed. retain (default): it is kept. trash: it
     * is moved to the trash. delete: it is deleted.
     */
    onDelete?: unknown;
    /** Identifies the image to erase. If the text is wrong, the error shows the correct text. */
    wipe?: unknown;
    /** The guest's address. The provider logs in there to grow a mounted file system. */
    address?: unknown;
  };
  NixClosure: {
    /** Name of the hypervisor in the provider's configuration. */
    host?: unknown;
    /** The previous name. Records under it belong to this resource. */
    renamedFrom?: unknown;
    /** /etc/machine-id of the host. The provider checks it before each change. */
    machineId?: unknown;
    /** The hypervisor from which the VM moves to `host`. Default: it does not move. */
    movedFrom?: unknown;
    /** Directory of the GC roots: /nix/var/nix/gcroots/pulumi-microvm/NAME. */
    name?: unknown;
    /** Name of the GC root -> what it keeps. */
    roots?: unknown;
    /** operator (default): build on the operator's machine and copy. host: build on the host. */
    build?: unknown;
    /** Package -> version, for the preview. A change of it alone causes no update. */
    packages?: unknown;
  };
  MicroVm: {
    /** Name of the hypervisor in the provider's configuration. */
    host?: unknown;
    /** The previous name. Records under it belong to this resource. */
    renamedFrom?: unknown;
    /** /etc/machine-id of the host. The provider checks it before each change. */
    machineId?: unknown;
    /** The hypervisor from which the VM moves to `host`. Default: it does not move. */
    movedFrom?: unknown;
    /** Name of the VM: /var/lib/microvms/NAME and microvm@NAME.service. */
    name?: unknown;
    /** microvm.nix's declaredRunner, valid on the host. */
    runner?: unknown;
    /** The guest's system, valid on the host. */
    toplevel?: unknown;
    /**
     * The guest's address, where its SSH server must respond. Empty: the provider does not wait.
     * Default: "".
     */
    address?: unknown;
    /** The guest's host name. Default: empty, not known. */
    hostName?: unknown;
    /** The bridge of the VM's tap. Without it, the tap is not checked. */
    bridge?: unknown;
    /** MAC address of its network card, for its record. Default: empty, not known. */
    mac?: unknown;
    /** Its card, if that has IPv6 or is in a named network. Default: neither. */
    card?: unknown;
    /** The host drops packets to these networks at the VM's taps. Default: none. */
    closedNetworks?: unknown;
    /** Its vsock CID, for its record. Default: none. */
    vsockCid?: unknown;
    /** Whether no other device may have its address or MAC. Default: require. */
    addressCheck?: unknown;
    /** Directories on the host that must exist before it starts: its shares. Default: none. */
    shareSources?: unknown;
    /** Public keys that its system authorizes, to prevent a lock-out. Default: not known. */
    operatorKeys?: unknown;
    /**
     * The guest's private SSH host key. It is installed if the VM has none. A VM with another key
     * is refused, unless it stops. Default: the host creates a key. Secret.
     */
    guestKey?: unknown;
    /**
     * PCI devices that its runner passes through. They are checked before a start. Default: none.
     */
    pciDevices?: unknown;
    /** Whether its runner uses vhost-net, for the preview. Default: false. */
    vhost?: unknown;
    /** Whether the VM runs. Persists across reboots. Default: true. */
    running?: unknown;
    /** Any text. A running VM restarts when it changes. Default: empty. */
    restart?: unknown;
    /**
     * The memory that the balloon leaves to the guest, MiB. Default: all of it. A change needs no
     * restart. The target is sent to the VMM again after each start. The guest may take memory back
     * when it runs out of it.
     */
    memoryTargetMiB?: unknown;
    /** Hash of the VMM's configuration. A change requires a restart. Default: empty, not known. */
    hardware?: unknown;
    /** Known parts of the hardware, for the preview: `memory` -> `192 MiB`. Default: none. */
    hardwareParts?: unknown;
    /** Registry -> its mirrors in the guest's system, for the preview. Default: none. */
    mirrors?: unknown;
    /** nixpkgs' closureInfo of the guest's system, with its `registration`. */
    closureInfo?: unknown;
    /**
     * The guest supports live switches: it mounts the host's Nix store, runs sshd and Nix. Default:
     * false.
     */
    liveSwitch?: unknown;
    /** Time limit of a live switch in the guest, seconds. Default: 600. */
    switchTimeoutSeconds?: unknown;
    /**
     * How a running VM gets a new system. live (default) switches it without a restart if that is
     * possible and restarts it otherwise, restart always restarts, onNextBoot only installs.
     */
    updatePolicy?: unknown;
    /**
     * The k0s cluster that the VM is a member of. As soon as it has joined, K0sNode changes its
     * system, restarts it and stops it. Default: none.
     */
    member?: unknown;
  };
  K0sCluster: {
    /** Name of the cluster. */
    name?: unknown;
    /** Where clients reach the API: address or DNS name. */
    endpoint?: unknown;
    /** The virtual IP of the controllers, which must be free. Default: none. */
    virtualIp?: unknown;
    /** Each address that a Service can get. They must be free. Default: none. */
    serviceAddresses?: unknown;
    /** Whether volumes are retained, for the warning when that ends. Default: false. */
    retainVolumes?: unknown;
    /** Whether k0s is upgraded only after a backup of the cluster. Default: false. */
    needsBackups?: unknown;
    /** Whether no other device may have these addresses. Default: require. */
    addressCheck?: unknown;
    /** More names of the API's certificate. */
    sans?: unknown;
    /** Network of the pods. Dual-stack: IPv4, a comma, IPv6. */
    podNetwork?: unknown;
    /** Network of the services, in the same form. */
    serviceNetwork?: unknown;
    /** Workers have a load balancer for the API. */
    nodeLocalLoadBalancing?: unknown;
    /**
     * Fingerprint of the CA of an existing cluster to take over. Default: none; a new cluster is
     * created.
     */
    caFingerprint?: unknown;
    /** How many members may be down at the same time. Default: 1. */
    maxUnavailable?: unknown;
    /** VM -> what it runs as a member. */
    members?: unknown;
    /**
     * Member -> the taints of its node. The founder registers with them, and they show which nodes
     * take the pods of members that leave. Default: none.
     */
    taints?: unknown;
    /**
     * Member -> the volume with its data of k0s. The preview of a new cluster looks there for a
     * previous one. Default: none.
     */
    dataVolumes?: unknown;
  };
  K0sNode: {
    /** Name of the hypervisor in the provider's configuration. */
    host?: unknown;
    /** The previous name. Records under it belong to this resource. */
    renamedFrom?: unknown;
    /** /etc/machine-id of the host. The provider checks it before each change. */
    machineId?: unknown;
    /** The hypervisor from which the VM moves to `host`. Default: it does not move. */
    movedFrom?: unknown;
    /** Name of the VM. */
    name?: unknown;
    /** The guest's host name: its name in Kubernetes and etcd. */
    hostName?: unknown;
    /** The guest's IPv4 address. */
    address?: unknown;
    /** What the member does. */
    role?: unknown;
    /** Name of the cluster. */
    cluster?: unknown;
    /** Labels of the node. Others are left as they are. */
    labels?: unknown;
    /** Taints of the node: `key=value:Effect`. Others are left as they are. */
    taints?: unknown;
    /** The guest's system. */
    closure?: unknown;
    /** Hash of the k0s unit: if it changes, k0s restarts. */
    k0sUnit?: unknown;
    /** Version of k0s: `1.36.3+k0s.2`. */
    k0sVersion?: unknown;
    /** The nameservers in that system, so that a preview can name the pods that use them. */
    nameservers?: unknown;
    /**
     * Mount point -> its image or shared directory on the host, so that a preview can name the PVCs
     * that a change cuts off from their data.
     */
    mounts?: unknown;
    /** The rest of its VM, which this resource changes. Default: MicroVm changes it. */
    vm?: unknown;
    /**
     * Its VM was imported, and is not changed: it keeps its system, and must be a member already.
     * Default: false.
     */
    imported?: unknown;
  };
  ClusterApi: {
    /** Name of the cluster. */
    cluster?: unknown;
    /** Where clients reach the API: address or DNS name. */
    endpoint?: unknown;
    /** SHA-256 of the CA's certificate: AB:CD:... */
    caFingerprint?: unknown;
    /** The site stops the API, so it is not contacted. Default: false. */
    stopped?: unknown;
    /**
     * Name of a setting or secret -> digest of the value that objects in the cluster get. With
     * stopped, a change is refused. With retainsVolumes, it is an update. Otherwise, it has no
     * effect.
     */
    digests?: unknown;
    /** The site retains volumes, which an update does before objects change. Default: false. */
    retainsVolumes?: unknown;
  };
  GitSeed: {
    /** The GitOps tree, a directory in the user's repository. */
    directory?: unknown;
    /** The commit of that repository. It is pushed. */
    commit?: unknown;
    /** Git tree of the commit. If it changes, the commit is pushed. */
    content?: unknown;
    /** The branch in the Git server. */
    branch?: unknown;
    /** The repository in the Git server: OWNER/NAME. */
    repository?: unknown;
    /** Namespace of the Git server. */
    namespace?: unknown;
    /** Its service. */
    service?: unknown;
    /** The port of the service, with HTTP. */
    port?: unknown;
    /**
     * The node that runs the Git server. While it is stopped or drained, nothing is pushed.
     * Default: unknown.
     */
    node?: unknown;
    /** User who pushes. */
    user?: unknown;
    /** The user's password. A secret. Secret. */
    password?: unknown;
    /**
     * API paths of Flux's own objects that the root Kustomization does not apply in this commit.
     * Nothing is pushed if Flux would delete one of them. Default: unknown.
     */
    notApplied?: unknown;
    /** Whether Pulumi makes Flux follow the branch. Default: false. */
    managesFlux?: unknown;
    /** Names of Flux's source and root Kustomization. Default: both flux-system. */
    sync?: unknown;
    /** Each commit is pushed first, to the branch pinned/COMMIT. Default: none. */
    submodules?: unknown;
    /** Makes the repositories readable without a login. Default: new ones are private. */
    isPublic?: unknown;
    /** The Receiver of Flux that the server calls after a push. A secret. Default: none. Secret. */
    webhook?: unknown;
    /** The renames of PVCs that this run begins or ends. Default: none. */
    renames?: unknown;
  };
  FluxControllers: {
    /** Namespace of the controllers. */
    namespace?: unknown;
    /**
     * File with the manifests, as `flux install --export` writes it, or with the manifests of the
     * flux-operator and a FluxInstance. Or a directory that kustomize builds.
     */
    manifests?: unknown;
    /** SHA-256 of that file, or of the build. */
    digest?: unknown;
    /** SHA-256 of the cluster's CA: AB:CD:... */
    caFingerprint?: unknown;
    /**
     * The root Kustomization, and whether Flux applies it from the tree. Default: flux-system,
     * which is not in the tree.
     */
    root?: unknown;
  };
  FluxHandOver: {
    /** Namespace of both objects. */
    namespace?: unknown;
    /** Name of the GitRepository. */
    gitRepository?: unknown;
    /** Name of the root Kustomization. */
    kustomization?: unknown;
    /** The commit that was pushed. A change of it requests a reconciliation. */
    revision?: unknown;
    /**
     * The GitOps tree, relative to the project. A refresh compares its checkout with what Flux
     * runs. Default: no comparison.
     */
    tree?: unknown;
    /** The site stops the API. The next start waits for Flux. Default: false. */
    stopped?: unknown;
    /**
     * The objects that start Flux: KIND NAMESPACE/NAME -> JSON. Each is applied until Flux applies
     * it, and none is deleted. Default: other resources make them.
     */
    objects?: unknown;
    /** Like objects, for Secrets and for what was encrypted. A secret. Secret. */
    secretObjects?: unknown;
    /** The renames of PVCs that this run begins or ends. Default: none. */
    renames?: unknown;
  };
  FluxWatch: {
    /** Name of the cluster. */
    cluster?: unknown;
    /** The GitOps tree, relative to the project. */
    tree?: unknown;
    /** The path of the root Kustomization in the repository. */
    path?: unknown;
    /** Whether up pushes the repository to Gitea. */
    isPushed?: unknown;
    /** The renames of PVCs that this run begins or ends. Default: none. */
    renames?: unknown;
  };
  LoadBalancer: {
    /** Name of the cluster. */
    cluster?: unknown;
    /** SHA-256 of the cluster's CA: AB:CD:... */
    caFingerprint?: unknown;
    /** Each address that a Service can get. */
    range?: unknown;
    /** Addresses of the range that Services get last, unless they ask for them. */
    addresses?: unknown;
  };
  VolumeRetention: {
    /** Name of the cluster. */
    cluster?: unknown;
    /** SHA-256 of the cluster's CA: AB:CD:... */
    caFingerprint?: unknown;
  };
  Seed: {
    /** Name of the cluster. */
    cluster?: unknown;
    /** Name of the Helm release. */
    releaseName?: unknown;
    /** Namespace of the release's objects. It is created. */
    namespace?: unknown;
    /** Namespace of Helm's records. Equals `namespace`. */
    storageNamespace?: unknown;
    /** The chart and its version. */
    chart?: unknown;
    /** The login to the chart's repository or registry. A secret. Default: none. Secret. */
    login?: unknown;
    /** The values of the release as JSON. */
    values?: unknown;
    /**
     * Additional values for the first installation, as JSON. An upgrade keeps the installed values
     * of their keys, because the objects cannot change there. `values` overrides them.
     */
    firstValues?: unknown;
    /** Values that override `values` until Flux has the release, as JSON. Default: none. */
    overrides?: unknown;
    /**
     * Another seed makes a StorageClass of Ceph the default. A new PVC without a class is then
     * refused. Default: false.
     */
    defaultIsCeph?: unknown;
    /** Actions for which Helm runs no hooks. Default: none. */
    withoutHooks?: unknown;
    /** The HelmRelease that takes the release over. Default: none. */
    adopter?: unknown;
    /**
     * pulumi: the release stays with Pulumi, and a HelmRelease for it is refused. Default: "flux".
     */
    owner?: unknown;
    /** Conditions that must be met before dependent resources are created. */
    gate?: unknown;
    /** Time limit of an installation with its gate. Default: 600. */
    timeoutSeconds?: unknown;
  };
  Backups: {
    /** Address of the repository, as restic takes it. */
    repository?: unknown;
    /** Region of an S3 bucket. */
    region?: unknown;
    /** Certificate of the CA of the bucket's server, in PEM. */
    ca?: unknown;
    /** Password of the repository. Secret. */
    password?: unknown;
    /** Access key of the bucket, or user of a REST server. */
    accessKey?: unknown;
    /** Its secret key, or the password of that user. Secret. */
    secretKey?: unknown;
    /** How many backups stay, by last, hourly, daily and so on. Default: all stay. */
    retention?: unknown;
    /** Name of the cluster. */
    cluster?: unknown;
    /** SHA-256 of the cluster's CA: AB:CD:... */
    caFingerprint?: unknown;
    /** A temporary cluster has only the repository of its PVCs. */
    isTemporary?: unknown;
    /** URL of the monitor that the daily check calls. Secret. */
    pingUrl?: unknown;
    /** When the PVCs are backed up, as for cron. */
    pvcSchedule?: unknown;
    /** When the backups are checked, as for cron. */
    checkSchedule?: unknown;
    /** After so many checks, all data has been read back. */
    checkDays?: unknown;
    /** none, hourly, daily or weekly: the backups of the cluster. */
    clusterSchedule?: unknown;
    /** Namespaces whose PVCs get no backups. */
    excludedNamespaces?: unknown;
    /** Host names of members that may be down. */
    stoppedMembers?: unknown;
    /** Host names of workers that must report on their disks. */
    watchedWorkers?: unknown;
    /** HOST/VM of each member that can be reached. A change brings it the agent and keys. */
    members?: unknown;
    /** NAMESPACE/NAME of the PVC of the site's Gitea. */
    giteaClaim?: unknown;
  };
  SiteBackup: {
    /** Address of the repository, as restic takes it. */
    repository?: unknown;
    /** Region of an S3 bucket. */
    region?: unknown;
    /** Certificate of the CA of the bucket's server, in PEM. */
    ca?: unknown;
    /** The members' password. Its key is removed. Secret. */
    password?: unknown;
    /** Access key of the bucket, or user of a REST server. */
    accessKey?: unknown;
    /** Its secret key, or the password of that user. Secret. */
    secretKey?: unknown;
    /** How many backups stay, by last, hourly, daily and so on. Default: all stay. */
    retention?: unknown;
    /** A passphrase encrypts the stack's secrets. */
    hasStackPassphrase?: unknown;
    /** Opens the backup of a stack without a passphrase. Secret. */
    passphrase?: unknown;
    /** The project, and then the site's other parts. */
    directories?: unknown;
    /** Pulumi.STACK.yaml. It is saved even if Git ignores it. */
    settingsFile?: unknown;
    /** The site file. It is saved even if Git ignores it. */
    siteFile?: unknown;
    /** SHA-256 of the commits, and of the files' names and contents. */
    files?: unknown;
  };
  FirstBackups: {
    /** Address of the bucket. A new one gets first backups again. */
    bucket?: unknown;
    /** Whether the daily check has a URL to call. */
    hasMonitor?: unknown;
  };
}

export interface OutputDescriptions extends Record<string, unknown> {
  Hypervisor: {
    /** /etc/machine-id, recorded at first contact. */
    machineId?: unknown;
    /** The host name that the machine reports. */
    hostname?: unknown;
    /** Check -> ok, failed or off. */
    verdicts?: unknown;
    /** How its named networks differ from its own system. Absent without such networks. */
    networkFaults?: unknown;
    /** owned, renamed, altered, missing or `owned by URN`; unclaimed until its next change. */
    ownership?: unknown;
  };
  NixosSystem: {
    /** The running system: /run/current-system. */
    toplevel?: unknown;
    /** /etc/machine-id, recorded at first contact. */
    machineId?: unknown;
    /** The booted system: /run/booted-system. Empty with rebootPolicy: afterDrain. */
    booted?: unknown;
    /** The newest generation of the system profile. */
    profile?: unknown;
    /**
     * The booted system and the running system differ in kernel, initrd or kernel modules. Always
     * false with rebootPolicy: afterDrain.
     */
    rebootRequired?: unknown;
    /**
     * ready; switching: not confirmed yet; rolling-back; confirmed: not the default of the next
     * boot yet; booting.
     */
    status?: unknown;
    /** The system that was rolled back last; empty after a confirmed switch. */
    rolledBack?: unknown;
    /** owned, renamed, altered, missing or `owned by URN`. */
    ownership?: unknown;
  };
  HypervisorReboot: {
    /** The running system: /run/current-system. */
    toplevel?: unknown;
    /** The hash of the inputs. Empty if the host runs another system than theirs. */
    bootHash?: unknown;
    /** /etc/machine-id, recorded at first contact. */
    machineId?: unknown;
    /** The booted system and the running system differ in kernel, initrd or kernel modules. */
    rebootRequired?: unknown;
  };
  Volume: {
    /** The hypervisor from which the VM moves to `host`. Default: it does not move. */
    movedFrom?: unknown;
    /** The size of the image, in MiB. */
    sizeMiB?: unknown;
    /**
     * ready; missing: was created and is gone; creating, growing, trashing, deleting: interrupted;
     * held: interrupted work still holds its VM; retained; unrecorded.
     */
    status?: unknown;
    /** owned, renamed, altered, missing or `owned by URN`. */
    ownership?: unknown;
    /** The generation and the ID of its VM's disks, which tell them from a namesake's. */
    identity?: unknown;
    /**
     * The content of the image: `as stated`, `no label`, `no file system`, `another file system:
     * TYPE`, `another label: LABEL`, `truncated: it had N MiB`, `replaced: its VM has another file
     * open`, or `no access: for the user microvm`.
     */
    content?: unknown;
  };
  NixClosure: {
    /** GC root -> valid Nix store path on the host. */
    paths?: unknown;
    /** owned, renamed, altered, missing or `owned by URN`; unrecorded until its next change. */
    ownership?: unknown;
  };
  MicroVm: {
    /** The hypervisor from which the VM moves to `host`. Default: it does not move. */
    movedFrom?: unknown;
    /** Target of the `current` link. Empty without a link. */
    runner?: unknown;
    /** Target of the `toplevel` link. Empty without a link. */
    toplevel?: unknown;
    /** The address of the guest's running system. Empty if unknown or stopped. */
    address?: unknown;
    /** The host name of that system. Empty if unknown or stopped. */
    hostName?: unknown;
    /** The recorded closed networks. */
    closedNetworks?: unknown;
    /** microvm@NAME.service is active. */
    running?: unknown;
    /** The recorded restart text. */
    restart?: unknown;
    /** The recorded target, MiB. 0: no target. */
    memoryTargetMiB?: unknown;
    /** The k0s cluster that it has joined: its K0sNode changes it. Empty: none. */
    member?: unknown;
    /** The runner that the VM was started with. Empty if it is stopped. */
    booted?: unknown;
    /** The system that the guest reports. Empty if it is stopped or reports none. */
    system?: unknown;
    /** Hash of the VMM's configuration at the start. Empty if unknown or stopped. */
    bootedHardware?: unknown;
    /**
     * For each tap of the running VM, its own first: its bridge, or none, down or missing. In a
     * named network: `in NAME`, `cut off from NAME` or missing. Empty if the host did not say.
     */
    taps?: unknown;
    /** The taps on which the rule for those networks is missing, or cannot be read. */
    openTaps?: unknown;
    /** The VM runs another system or other hardware than the installed one. */
    stale?: unknown;
    /** The VM starts when the host boots. */
    autostart?: unknown;
    /** The guest's public SSH host key. */
    guestHostKey?: unknown;
    /** owned, renamed, altered, missing or `owned by URN`. */
    ownership?: unknown;
    /**
     * ready; starting or switching: started, but the guest has not responded yet; activating: in a
     * live switch; renaming: it has its former name on the host; moving: its move to another host
     * must be made, finished or undone.
     */
    status?: unknown;
    /**
     * The VM runs, but its VMM has not received the target since its start. False if the VM has no
     * balloon and does not run the wanted runner yet.
     */
    memoryPending?: unknown;
  };
  K0sCluster: {
    /** SHA-256 of the CA's certificate: AB:CD:... */
    caFingerprint?: unknown;
    /** The controller that created the cluster. Empty: taken over. */
    founder?: unknown;
    /** Kubeconfig with full access to the cluster, through the endpoint. Secret. */
    kubeconfig?: unknown;
    /**
     * valid; expires soon; outdated: for another endpoint or another CA; revoked: its account is
     * gone; irrevocable: from an earlier release; lost: no controller has an identity of the
     * provider.
     */
    kubeconfigStatus?: unknown;
    /** Controllers of the cluster whose API does not answer -> why. */
    unavailable?: unknown;
    /** Members whose upgrade to another minor version is pending -> their k0s version. */
    outdated?: unknown;
    /** Members that still run although the site stops them with the API. Absent: none. */
    stopping?: unknown;
    /** owned, altered, missing or `owned by URN`. */
    ownership?: unknown;
  };
  K0sNode: {
    /** The labels that the site manages. */
    labels?: unknown;
    /** The taints that the site manages. */
    taints?: unknown;
    /**
     * ready; not ready; incomplete: a join or a leave was interrupted; cordoned: a drain was
     * interrupted; draining, drained: an operator drains or drained its hypervisor; stopped: as the
     * site requires; being deleted: only a finalizer keeps its Node or EtcdMember.
     */
    status?: unknown;
    /** Id of the member of etcd. Empty: it has no vote. */
    memberId?: unknown;
    /**
     * The pending change of its VM: install, live, restart, start, stop or move; finish: complete
     * an interrupted change; record: record on the host that it has joined; pods: replace pods with
     * old DNS settings of the node; maintenance: what the site changed while its host was in
     * maintenance. Empty: none.
     */
    pending?: unknown;
    /** Its VM runs. */
    running?: unknown;
    /** The installed runner of its VM. Empty: not known. */
    runner?: unknown;
    /** Its VM runs another system or other hardware than the installed one. */
    stale?: unknown;
  };
  ClusterApi: {
    /**
     * ready; unreachable: the API does not answer to this machine at its endpoint; stopped: as the
     * site requires.
     */
    status?: unknown;
    /** Changes when an up finds the API back after an outage. Absent: there was none. */
    connection?: unknown;
    /** Only in a preview: the API does not answer, so the up will wait for it. */
    awaited?: unknown;
    /** Only with awaited, and always unknown: the connection after that wait. */
    nextConnection?: unknown;
  };
  GitSeed: {
    /**
     * seeded: the branch contains the last seed, and maybe more; differs: it does not; empty: the
     * branch does not exist; absent: the repository does not exist; behind: a commit was not
     * pushed, because the node of the Git server was down; incomplete: the commit of a submodule or
     * the webhook is missing; unavailable: the Git server must be restored first.
     */
    status?: unknown;
    /** The last commit of the site that the branch contained. */
    seeded?: unknown;
  };
  FluxControllers: {
    /**
     * ready; not ready: a controller is not available; incomplete: an object is missing or scaled
     * to 0, and Flux does not restore it; unguarded: Flux could prune its namespace or a CRD.
     */
    status?: unknown;
    /** pulumi: the manifests are applied here; flux: Flux applies them itself; foreign. */
    owner?: unknown;
    /** Object in the cluster -> who changes it: pulumi, or a controller and its object. */
    writers?: unknown;
  };
  FluxHandOver: {
    /** The commit at which both objects were ready. */
    revision?: unknown;
    /**
     * ready: Flux has applied the revision; absent: an object is gone; differs: somebody has
     * changed an object that this resource applies.
     */
    status?: unknown;
    /** Object in the cluster -> who changes it: pulumi, or a controller and its object. */
    writers?: unknown;
  };
  LoadBalancer: {
    /** applied; changed: the pool or the policy is missing or differs. */
    status?: unknown;
  };
  VolumeRetention: {
    /** The PVCs whose volume is not retained yet, as NAMESPACE/NAME. */
    uncovered?: unknown;
    /** The UIDs of the PVCs that end with their pod. Their volumes are left alone. */
    ephemeral?: unknown;
  };
  Seed: {
    /** The manager of the release: flux as soon as its HelmRelease exists. */
    owner?: unknown;
    /**
     * deployed; changed: by somebody else; incomplete: an object is missing or scaled to 0, or
     * Gitea needs a new volume; failed; pending: interrupted; handed over.
     */
    status?: unknown;
    /** The last revision that Pulumi made. 0: none. */
    revision?: unknown;
    /** Workload -> its generation after Pulumi's last change. */
    generations?: unknown;
    /** Workload -> its UID after Pulumi's last change. */
    uids?: unknown;
    /** Flux has made a revision on top of Pulumi's. */
    adopted?: unknown;
    /** Workloads whose pods the adoption restarted. */
    restarted?: unknown;
    /** The conditions of `gate` were met once. If not, the next update waits for them. */
    ready?: unknown;
    /** Object in the cluster -> who changes it: pulumi, or a controller and its object. */
    writers?: unknown;
  };
  Backups: {
    /** The objects that are missing in the cluster, or differ. */
    changed?: unknown;
    /** The members that lack the present agent or keys, and other VMs that have any. */
    outdatedVms?: unknown;
    /** The repositories that have not been opened yet. */
    pending?: unknown;
  };
  SiteBackup: {
    /** saved, unread, pending, missing, replaced, passphrase refused, no passphrase, other keys. */
    status?: unknown;
    /** A second password. It lets the provider give the backup a new passphrase. Secret. */
    stateKey?: unknown;
    /** Marks the snapshots of this state. It prunes no others. */
    tag?: unknown;
    /** ID of the newest snapshot after the last backup. */
    newest?: unknown;
  };
  FirstBackups: {
    /** done; pending: the bucket has no repositories yet. */
    status?: unknown;
  };
}

/** The inputs and outputs of each resource. */
export const PROPERTY_NAMES: Readonly<Record<string, readonly string[]>> = {
  Provider: [
    "hosts", "agent", "identityFiles", "privateKey", "backupRepository", "backupCredentials",
    "helm", "cluster",
  ],
  Hypervisor: [
    "host", "renamedFrom", "endpoint", "bridge", "nic", "bonds", "networks", "shared", "wants",
    "cluster", "serviceAddresses", "virtualIp", "renamedVms", "movedVms", "stoppedVms",
    "memoryLimitMiB", "reserveMiB", "erase", "copyOf", "lease", "leaseHolderSha256", "leaseExpires",
    "system", "checks", "machineId", "hostname", "verdicts", "networkFaults", "ownership",
  ],
  NixosSystem: [
    "host", "renamedFrom", "drvPath", "toplevel", "shared", "build", "rebootPolicy",
    "switchTimeoutSeconds", "confirmTimeoutSeconds", "bootTimeoutSeconds", "buildTimeoutSeconds",
    "stopOrder", "vmDerivations", "packages", "bootHash", "bus", "access", "machineId", "booted",
    "profile", "rebootRequired", "status", "rolledBack", "ownership",
  ],
  HypervisorReboot: [
    "host", "renamedFrom", "toplevel", "bootHash", "stopOrder", "switchTimeoutSeconds",
    "bootTimeoutSeconds", "machineId", "rebootRequired",
  ],
  Volume: [
    "host", "renamedFrom", "machineId", "movedFrom", "vm", "name", "image", "sizeMiB", "fsType",
    "label", "onDelete", "wipe", "address", "status", "ownership", "identity", "content",
  ],
  NixClosure: [
    "host", "renamedFrom", "machineId", "movedFrom", "name", "roots", "build", "packages", "paths",
    "ownership",
  ],
  MicroVm: [
    "host", "renamedFrom", "machineId", "movedFrom", "name", "runner", "toplevel", "address",
    "hostName", "bridge", "mac", "card", "closedNetworks", "vsockCid", "addressCheck",
    "shareSources", "operatorKeys", "guestKey", "pciDevices", "vhost", "running", "restart",
    "memoryTargetMiB", "hardware", "hardwareParts", "mirrors", "closureInfo", "liveSwitch",
    "switchTimeoutSeconds", "updatePolicy", "member", "booted", "system", "bootedHardware", "taps",
    "openTaps", "stale", "autostart", "guestHostKey", "ownership", "status", "memoryPending",
  ],
  K0sCluster: [
    "name", "endpoint", "virtualIp", "serviceAddresses", "retainVolumes", "needsBackups",
    "addressCheck", "sans", "podNetwork", "serviceNetwork", "nodeLocalLoadBalancing",
    "caFingerprint", "maxUnavailable", "members", "taints", "dataVolumes", "founder", "kubeconfig",
    "kubeconfigStatus", "unavailable", "outdated", "stopping", "ownership",
  ],
  K0sNode: [
    "host", "renamedFrom", "machineId", "movedFrom", "name", "hostName", "address", "role",
    "cluster", "labels", "taints", "closure", "k0sUnit", "k0sVersion", "nameservers", "mounts",
    "vm", "imported", "status", "memberId", "pending", "running", "runner", "stale",
  ],
  ClusterApi: [
    "cluster", "endpoint", "caFingerprint", "stopped", "digests", "retainsVolumes", "status",
    "connection", "awaited", "nextConnection",
  ],
  GitSeed: [
    "directory", "commit", "content", "branch", "repository", "namespace", "service", "port",
    "node", "user", "password", "notApplied", "managesFlux", "sync", "submodules", "isPublic",
    "webhook", "renames", "status", "seeded",
  ],
  FluxControllers: [
    "namespace", "manifests", "digest", "caFingerprint", "root", "status", "owner", "writers",
  ],
  FluxHandOver: [
    "namespace", "gitRepository", "kustomization", "revision", "tree", "stopped", "objects",
    "secretObjects", "renames", "status", "writers",
  ],
  FluxWatch: [
    "cluster", "tree", "path", "isPushed", "renames",
  ],
  LoadBalancer: [
    "cluster", "caFingerprint", "range", "addresses", "status",
  ],
  VolumeRetention: [
    "cluster", "caFingerprint", "uncovered", "ephemeral",
  ],
  Seed: [
    "cluster", "releaseName", "namespace", "storageNamespace", "chart", "login", "values",
    "firstValues", "overrides", "defaultIsCeph", "withoutHooks", "adopter", "owner", "gate",
    "timeoutSeconds", "status", "revision", "generations", "uids", "adopted", "restarted", "ready",
    "writers",
  ],
  Backups: [
    "repository", "region", "ca", "password", "accessKey", "secretKey", "retention", "cluster",
    "caFingerprint", "isTemporary", "pingUrl", "pvcSchedule", "checkSchedule", "checkDays",
    "clusterSchedule", "excludedNamespaces", "stoppedMembers", "watchedWorkers", "members",
    "giteaClaim", "changed", "outdatedVms", "pending",
  ],
  SiteBackup: [
    "repository", "region", "ca", "password", "accessKey", "secretKey", "retention",
    "hasStackPassphrase", "passphrase", "directories", "settingsFile", "siteFile", "files",
    "status", "stateKey", "tag", "newest",
  ],
  FirstBackups: [
    "bucket", "hasMonitor", "status",
  ],
};
