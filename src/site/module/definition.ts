// `npm run schema` generates this file from the schema in site/.

export interface SiteDefinition {
  /**
   * Flake reference with the output pulumiMicrovm. ./ and ../ are relative to this
   * file.
   */
  flake: string;
  /**
   * What `pulumi destroy` leaves on the hypervisors. keep (default): each VM's /etc,
   * and its volumes as their onDelete says. erase: none of them, except protected and
   * imported data (docs/operations.md#erase-a-stack). A temporary cluster always has
   * erase.
   */
  onDestroy?: "keep" | "erase" | undefined;
  /**
   * Makes stacks/dev.yaml the site of the temporary clusters dev-1, dev-2 and so on:
   * temporary clusters (docs/ci-and-state.md#temporary-clusters). Default: the site
   * has one permanent stack.
   */
  copies?: {
    /** How many temporary clusters can exist at the same time, 1 to 64. */
    count: number;
    /**
     * Temporary cluster N adds (N - 1) times this number to each ip, to virtualIp, to
     * addresses, and to the addresses of cluster.loadBalancer.
     */
    addressStep: number;
    /**
     * Further addresses of temporary cluster 1 by name, such as INGRESS_IP. Each has
     * its own in gitops.settings, and its number as COPY. Default: none.
     */
    addresses?: Record<string, string | undefined> | undefined;
    /**
     * How long a holder keeps a temporary cluster before `copy sweep` removes it.
     * Default: 8h.
     */
    lifetime?: string | undefined;
  } | undefined;
  /** SSH settings for all hosts. */
  ssh?: {
    /** Default: root, or User of your SSH configuration. */
    user?: string | undefined;
    /** Default: Port of your SSH configuration, else 22. */
    port?: number | undefined;
    /** Use the SSH agent. Default: true. */
    agent?: boolean | undefined;
    /**
     * Key files; ~ is the home directory. For a public key, the agent must have the
     * private key. Default: those of your SSH configuration.
     */
    identityFiles?: ReadonlyArray<string> | undefined;
    /** Public keys that may log in to guests. Default: none. */
    operatorKeys?: ReadonlyArray<string> | undefined;
    /** Jump hosts by name. Default: none. */
    jumpHosts?: Record<string, {
      /** Where SSH reaches it: an address, a name, or an alias of your SSH configuration. */
      address: string;
      /** Default: as ssh.port of the site. */
      port?: number | undefined;
      /** Default: as ssh.user of the site. */
      user?: string | undefined;
      /** The pinned host key. */
      hostKey: string;
      /** The jump host before this one. Default: none. */
      jumpHost?: string | undefined;
    } | undefined> | undefined;
  } | undefined;
  /**
   * Network settings. The VM overrides its profile, and the profile overrides the
   * site.
   */
  network?: VmNetworkDefinition | string | undefined;
  /** Networks besides the LAN, by name. Default: none. */
  networks?: Record<string, NetworkDefinition | undefined>
    | undefined;
  /** The k0s cluster of the VMs that have a role. Default: Pulumi does not manage k0s. */
  cluster?: ClusterDefinition | undefined;
  /** The add-ons of the cluster, and its hand-over to Flux. Requires cluster. */
  gitops?: GitOpsDefinition | undefined;
  /** Defaults for VMs, by the name of the profile. Default: none. */
  profiles?: Record<string, ProfileDefinition | undefined>
    | null
    | undefined;
  /** Hypervisors by name. */
  hypervisors: Record<string, HypervisorDefinition | undefined>;
  /** VMs by name. Default: none. */
  vms?: Record<string, VmDefinition | undefined>
    | null
    | undefined;
}

export interface VmDefinition {
  /** The hypervisor that it runs on. */
  hypervisor: string;
  /** A name of profiles. Default: none. */
  profile?: string | undefined;
  /** Address of the guest, or a list with both families. */
  ip: string | ReadonlyArray<string>;
  /**
   * MAC address of the guest. Required with import: true. Default: a deployed VM
   * keeps its MAC, also with a new name or address. A new VM gets one that derives
   * from the names of the project, the stack and the VM.
   */
  mac?: string | undefined;
  /** Default: no vsock. */
  vsockCid?: number | undefined;
  /**
   * PCI devices of the hypervisor that the VM gets: 0000:01:00.0. Not together with
   * memoryTarget. Default: none.
   */
  pciDevices?: ReadonlyArray<string> | undefined;
  /** Default: the VM's name. */
  hostName?: string | undefined;
  /** k0s role. Default: none. */
  role?: "controller"
    | "worker"
    | "controller+worker"
    | undefined;
  /**
   * Labels of the Kubernetes node. They are set through the API; a change restarts
   * nothing. Not for pure controllers, which have no node. Default, without topology
   * labels: topology.kubernetes.io/zone is the hypervisor.
   */
  labels?: Record<string, string | undefined> | undefined;
  /**
   * Taints of the Kubernetes node: dedicated=gpu:NoSchedule. A change needs no
   * restart. Not for pure controllers. Default: none.
   */
  taints?: ReadonlyArray<string | {
    key: string;
    value?: string | null | undefined;
    effect: string;
  }> | undefined;
  /** false stops the VM. Default: true. */
  running?: boolean | undefined;
  /** Any text. The VM restarts when it changes. Default: empty. */
  restart?: string | undefined;
  /**
   * true: take over the VM and the volumes that exist on the hypervisor, without
   * changing them. Default: false.
   */
  import?: boolean | undefined;
  /**
   * true: Pulumi refuses to delete this VM and its volumes until protect is false.
   * Default: false.
   */
  protect?: boolean | undefined;
  /**
   * The previous name of this VM. The VM stops and starts once; its directory and its
   * volumes move to the new name. The volumes keep their labels. Remove the key after
   * the next successful up. The old name must not be in the site.
   */
  renamedFrom?: string | undefined;
  /**
   * The previous hypervisor of this VM, which moves (docs/operations.md#move-a-vm)
   * with its data. You can remove the key once an up has completed the move, and must
   * before the previous hypervisor leaves the site. The old images stay there until
   * you purge them.
   */
  movedFrom?: string | undefined;
  /**
   * Several VMs (docs/operations.md#several-vms-in-one-entry), at most 250: the entry
   * kw gives kw1, kw2 and so on. VM N has ip plus N - 1. Default: one VM with the
   * entry's name.
   */
  count?: number | undefined;
  /** With count: the numbers that are left out. Default: none. */
  without?: ReadonlyArray<number> | undefined;
  /** Number of virtual CPUs. Required, here or in the profile. */
  vcpu?: number | undefined;
  /**
   * Memory of the guest. Required, here or in the profile. QEMU hangs with exactly
   * 2GiB, so it gets 2047MiB instead.
   */
  memory?: string | undefined;
  /**
   * Memory that the balloon leaves to the guest; at most memory. A change needs no
   * restart. Default: all of it.
   */
  memoryTarget?: string | undefined;
  /**
   * Time limit for a start, from the start of the unit until SSH answers. A restarted
   * member gets this time again for its node, and again for its pod network and its
   * daemons of Ceph. Default: 10m.
   */
  startTimeout?: string | undefined;
  /** Time limit for a live switch to a new system in the guest. Default: 10m. */
  switchTimeout?: string | undefined;
  /** Time limit for work on the image of one volume. Default: 24h. */
  volumeTimeout?: string | undefined;
  /**
   * How a running VM gets a new system. live (default): no restart if possible.
   * restart: always restarts the VM. onNextBoot: waits for its next start, and
   * refuses a new minor version of k0s.
   */
  updatePolicy?: "live" | "restart" | "onNextBoot" | undefined;
  /**
   * true: the guest can write to /nix/store. What it writes is in /nix/.rw-store: on
   * a volume with that mount point or with /, otherwise in memory. Default: false.
   */
  writableStore?: boolean | undefined;
  /** The VM's network card on the hypervisor. */
  tap?: {
    /**
     * true: the kernel of the hypervisor moves the packets (vhost-net), which is
     * faster. Only for QEMU. A running VM gets a change at its next start. Default:
     * false.
     */
    vhost?: boolean | undefined;
  } | undefined;
  /** By name. null removes a volume of the profile. */
  volumes?: Record<string, VolumeDefinition | null | undefined>
    | undefined;
  /** By virtiofs tag. null removes a share of the profile. */
  shares?: Record<string, ShareDefinition | null | undefined>
    | undefined;
  /**
   * Network settings. The VM overrides its profile, and the profile overrides the
   * site.
   */
  network?: VmNetworkDefinition | string | undefined;
}

export interface VolumeDefinition {
  /** Required, here or in the profile. Can grow, never shrink. Grows live in QEMU. */
  size?: string | undefined;
  /**
   * Default: ext4. xfs: backups pause the apps of a worker only briefly. It needs a
   * mountPoint and 300MiB. none: a raw device (Ceph). Cannot change.
   */
  fsType?: "ext4" | "xfs" | "none" | undefined;
  /**
   * Where the guest mounts it. / replaces the root file system in memory. Default:
   * not mounted. Not for a raw device.
   */
  mountPoint?: string | undefined;
  /**
   * Label of the file system. Default: VM-VOLUME. If that is longer than 16
   * characters (12 for xfs): VOLUME, cut to that length. While the VM has
   * renamedFrom, VM is its old name. Cannot change: without this key, a deployed
   * volume keeps its label.
   */
  label?: string | undefined;
  /**
   * Path of the image on the hypervisor. Default: /var/lib/microvms/VM/VOLUME.img. A
   * volume with a new name gets a new, empty disk. To keep the data, set image and
   * label to the old volume's values.
   */
  image?: string | undefined;
  /**
   * What happens to the image when the volume is removed from the site. retain
   * (default) keeps it, trash moves it to the trash directory, delete deletes it.
   */
  onDelete?: "retain" | "trash" | "delete" | undefined;
  /**
   * true: Pulumi refuses to delete this volume until protect is false. Default: that
   * of its VM.
   */
  protect?: boolean | undefined;
  /**
   * Erases a raw volume, for example the disk of an old Ceph cluster. First set any
   * text: the preview refuses it and shows the correct text. The VM must be stopped.
   * Default: nothing is erased.
   */
  wipe?: string | undefined;
}

export interface HypervisorDefinition {
  /** Where SSH reaches it: an address, a name, or an alias of your SSH configuration. */
  address: string;
  /** SSH settings for this host. */
  ssh: {
    /** Default: as ssh.port of the site. */
    port?: number | undefined;
    /** Default: as ssh.user of the site. */
    user?: string | undefined;
    /** The pinned host key. */
    hostKey: string;
    /** A name of ssh.jumpHosts. Default: none. */
    jumpHost?: string | undefined;
  };
  /**
   * The network card or bond of the host. It is a port of the bridge, unless the site
   * has networks and the host has neither a VM in the LAN nor the key bridge.
   * Required for VMs in the LAN.
   */
  nic?: string | undefined;
  /** The bridge of the LAN. Default: br0. */
  bridge?: string | undefined;
  /**
   * The host's own address, with prefix: 192.0.2.11/24. Or dhcp, or a list with both
   * families. It is on the bridge, or else on nic. Required for VMs in the LAN.
   */
  hostIp?: string | ReadonlyArray<string> | undefined;
  /**
   * The host's own default gateway, or a list with both families. It may be outside
   * the network of hostIp. Default: network.gateway, if it is inside.
   */
  gateway?: string | ReadonlyArray<string> | null | undefined;
  /** Bonds by the name of their interface. Default: none. */
  bonds?: Record<string, {
    /** Its cards. */
    nics?: ReadonlyArray<string> | undefined;
    /**
     * active-backup (default): one card at a time. 802.3ad: LACP, which the switch must
     * support.
     */
    mode?: "active-backup" | "802.3ad" | undefined;
  } | undefined> | undefined;
  /** By a name of networks. A host also has the networks of its VMs. Default: none. */
  networks?: Record<string, {
    /**
     * For bridge: its port, required. For vlan: the card with the VLAN; default: nic of
     * the host.
     */
    nic?: string | undefined;
    /** Default: br-NAME, shortened to 15 characters. */
    bridge?: string | undefined;
    /**
     * For bridge and vlan: the host's address there, or a list with both families.
     * Default: none.
     */
    hostIp?: string | ReadonlyArray<string> | undefined;
    /** The host's own default gateway, if it is there. Default: none. */
    gateway?: string | ReadonlyArray<string> | undefined;
  } | undefined> | undefined;
  /** Memory for VMs. The site is rejected if its VMs need more. Default: no limit. */
  memory?: string | undefined;
  /**
   * Memory that the VMs of all stacks leave to the host
   * (docs/operations.md#the-reserve-of-a-host). Default with shared: what memory
   * leaves, but at most a quarter.
   */
  reserve?: string | undefined;
  /**
   * Disk space for volumes. The site is rejected if its volumes need more. Default:
   * no limit.
   */
  disk?: string | undefined;
  /**
   * Where closures are built. operator (default): on the machine that runs Pulumi;
   * host: on the hypervisor.
   */
  build?: "operator" | "host" | undefined;
  /**
   * How many VMs start, stop or restart at the same time, 1 to 32. At most 8 stop at
   * the same time, because each needs an SSH session. Default: 4.
   */
  parallelism?: number | undefined;
  /**
   * true: other stacks may use this hypervisor too. Each of them must set it.
   * Default: false.
   */
  shared?: boolean | undefined;
  /**
   * Time limit for each build and each copy. Before a host switches, its VMs are
   * built together, as one build. Default: 4h.
   */
  buildTimeout?: string | undefined;
  /** Time limit for waiting for a lock or a slot. Default: 6h. */
  waitTimeout?: string | undefined;
  /**
   * Preflight checks. require (default): a failure stops the run; warn: only a
   * warning; off: not checked.
   */
  checks?: {
    /** The CPU supports virtualization, and /dev/kvm exists. */
    kvm?: "require" | "warn" | "off" | undefined;
    /** libvirtd runs. If it runs but does not respond, that is only a warning. */
    libvirtd?: "require" | "warn" | "off" | undefined;
    /** The bridge is up, and nic is one of its ports. The host has its named networks. */
    bridge?: "require" | "warn" | "off" | undefined;
    /** The systemd units for VMs are installed, and VMs start at boot. */
    units?: "require" | "warn" | "off" | undefined;
    /** Nix runs, with flakes enabled. */
    nix?: "require" | "warn" | "off" | undefined;
    /** The clock differs from this machine's by at most 30 s. */
    clock?: "require" | "warn" | "off" | undefined;
    /** The host has enough memory for its VMs. */
    memory?: "require" | "warn" | "off" | undefined;
    /** The file systems have enough space for new and growing volumes. */
    disk?: "require" | "warn" | "off" | undefined;
    /**
     * Before a VM starts, no other device of the LAN has its ip or mac. Set warn or off
     * where a router answers for free addresses (proxy ARP).
     */
    address?: "require" | "warn" | "off" | undefined;
  } | undefined;
  /**
   * true: the host is not contacted, and its resources keep their state. Default:
   * false.
   */
  maintenance?: boolean | undefined;
  /**
   * true: the host is gone for good. The next up takes its resources out of the state
   * without contacting it. Its VMs may stay in the site meanwhile. Default: false.
   */
  forget?: boolean | undefined;
  /**
   * The previous name of this hypervisor. Its resources and its VMs are kept, and no
   * VM is disturbed. Remove the key after the next up. The old name must not be in
   * the site.
   */
  renamedFrom?: string | undefined;
  /**
   * Deploys the host's NixOS system from the flake. If no new login succeeds after
   * the switch, the host rolls back. Default: the system is not managed.
   */
  system?: {
    /**
     * When the new system has another kernel, initrd or kernel modules. never (default)
     * only reports that a reboot is required, ifRequired reboots the host.
     */
    rebootPolicy?: "never" | "ifRequired" | undefined;
    /**
     * How long the host waits for a new login after a switch before it rolls back.
     * Default: 90s.
     */
    confirmTimeout?: string | undefined;
    /** Time limit for a switch. Default: 5m. */
    switchTimeout?: string | undefined;
    /** Time limit for a reboot. Default: 10m. */
    bootTimeout?: string | undefined;
    /**
     * true: try a system although it seems to take away the address, the route, the SSH
     * port, the user or the key of the provider's login. The host still rolls back if
     * no login succeeds. Default: false.
     */
    allowLockOut?: boolean | undefined;
  } | undefined;
}

export interface ProfileDefinition {
  /** Number of virtual CPUs. Required, here or in the profile. */
  vcpu?: number | undefined;
  /**
   * Memory of the guest. Required, here or in the profile. QEMU hangs with exactly
   * 2GiB, so it gets 2047MiB instead.
   */
  memory?: string | undefined;
  /**
   * Memory that the balloon leaves to the guest; at most memory. A change needs no
   * restart. Default: all of it.
   */
  memoryTarget?: string | undefined;
  /**
   * Time limit for a start, from the start of the unit until SSH answers. A restarted
   * member gets this time again for its node, and again for its pod network and its
   * daemons of Ceph. Default: 10m.
   */
  startTimeout?: string | undefined;
  /** Time limit for a live switch to a new system in the guest. Default: 10m. */
  switchTimeout?: string | undefined;
  /** Time limit for work on the image of one volume. Default: 24h. */
  volumeTimeout?: string | undefined;
  /**
   * How a running VM gets a new system. live (default): no restart if possible.
   * restart: always restarts the VM. onNextBoot: waits for its next start, and
   * refuses a new minor version of k0s.
   */
  updatePolicy?: "live" | "restart" | "onNextBoot" | undefined;
  /**
   * true: the guest can write to /nix/store. What it writes is in /nix/.rw-store: on
   * a volume with that mount point or with /, otherwise in memory. Default: false.
   */
  writableStore?: boolean | undefined;
  /** The VM's network card on the hypervisor. */
  tap?: {
    /**
     * true: the kernel of the hypervisor moves the packets (vhost-net), which is
     * faster. Only for QEMU. A running VM gets a change at its next start. Default:
     * false.
     */
    vhost?: boolean | undefined;
  } | undefined;
  /** By name. null removes a volume of the profile. */
  volumes?: Record<string, {
    /** Required, here or in the profile. Can grow, never shrink. Grows live in QEMU. */
    size?: string | undefined;
    /**
     * Default: ext4. xfs: backups pause the apps of a worker only briefly. It needs a
     * mountPoint and 300MiB. none: a raw device (Ceph). Cannot change.
     */
    fsType?: "ext4" | "xfs" | "none" | undefined;
    /**
     * Where the guest mounts it. / replaces the root file system in memory. Default:
     * not mounted. Not for a raw device.
     */
    mountPoint?: string | undefined;
    /**
     * Label of the file system. Default: VM-VOLUME. If that is longer than 16
     * characters (12 for xfs): VOLUME, cut to that length. While the VM has
     * renamedFrom, VM is its old name. Cannot change: without this key, a deployed
     * volume keeps its label.
     */
    label?: string | undefined;
    /**
     * Path of the image on the hypervisor. Default: /var/lib/microvms/VM/VOLUME.img. A
     * volume with a new name gets a new, empty disk. To keep the data, set image and
     * label to the old volume's values.
     */
    image?: string | undefined;
    /**
     * What happens to the image when the volume is removed from the site. retain
     * (default) keeps it, trash moves it to the trash directory, delete deletes it.
     */
    onDelete?: "retain" | "trash" | "delete" | undefined;
    /**
     * true: Pulumi refuses to delete this volume until protect is false. Default: that
     * of its VM.
     */
    protect?: boolean | undefined;
  } | null | undefined> | undefined;
  /** By virtiofs tag. null removes a share of the profile. */
  shares?: Record<string, ShareDefinition | null | undefined>
    | undefined;
  /**
   * Network settings. The VM overrides its profile, and the profile overrides the
   * site.
   */
  network?: VmNetworkDefinition | string | undefined;
}

export interface ShareDefinition {
  /** Directory on the hypervisor. */
  source: string;
  /** Where the guest mounts it. */
  mountPoint: string;
  /** Default: false. */
  readOnly?: boolean | undefined;
}

export interface GitOpsDefinition {
  /** Directory of the GitOps tree, relative to this file. Default: none. */
  tree?: string | undefined;
  /** Directory in the tree that Flux applies for this cluster. Required with tree. */
  path?: string | undefined;
  /** Branch that Flux follows. Default: main. */
  branch?: string | undefined;
  /** OWNER/NAME of the repository in the Gitea of the cluster. Default: none. */
  repository?: string | undefined;
  /**
   * Data of the ConfigMap flux-system/cluster-settings, for postBuild.substituteFrom.
   * CLUSTER_NAME is added, and without nodeLocalLoadBalancing API_HOST and API_PORT.
   * cluster.loadBalancer adds its fixed addresses, SERVICE_TYPE with the value
   * LoadBalancer, and its range as LOAD_BALANCER_BLOCKS: the value for spec.blocks of
   * a CiliumLoadBalancerIPPool. Default: none.
   */
  settings?: Record<string, string | undefined> | undefined;
  /** Installs Flux, which takes over the cluster. Default: Flux is not installed. */
  flux?: {
    /**
     * File in the tree with Flux's own manifests, as `flux install --export` writes it,
     * or with the manifests of the flux-operator and a FluxInstance. A directory is
     * built with kustomize.
     */
    manifests: string;
    /**
     * Files and directories in the tree that are applied to start Flux: your
     * GitRepository, root Kustomization, settings and Secrets. SOPS decrypts them, and
     * kustomize builds directories. Default: Pulumi makes these objects.
     */
    bootstrap?: ReadonlyArray<string> | undefined;
  } | undefined;
  /**
   * The add-ons that are installed before Flux takes over. Each has exactly one of
   * skip: true, helmRelease, helmReleases, chart and releases.
   */
  seeds?: {
    /** The network of the pods. */
    cilium?: AddOnDefinition | undefined;
    /** Local volumes, and the default StorageClass. */
    openebs?: AddOnDefinition | undefined;
    /** Rook and its Ceph cluster. */
    rookCeph?: {
      /** true: the add-on is not installed. Default: false. */
      skip?: boolean | undefined;
      /**
       * NAMESPACE/NAME of the HelmRelease in the tree. The add-on is installed as Flux
       * would install it, and Flux takes it over later.
       */
      helmRelease?: string | undefined;
      /**
       * Like helmRelease, for several HelmReleases. They are installed in this order,
       * unless `dependsOn` in the tree requires another one.
       */
      helmReleases?: ReadonlyArray<string> | undefined;
      /**
       * Values for the first installation only. They override those of the HelmRelease
       * until Flux takes the release over. With helmReleases: NAMESPACE/NAME -> values.
       * Do not put passwords here. Default: none.
       */
      firstValues?: Record<string, unknown> | undefined;
      /** The chart, if no HelmRelease in the tree names it. */
      chart?: ChartDefinition | undefined;
      /** Namespace of the release. Default: kube-system, openebs, rook-ceph or gitea. */
      namespace?: string | undefined;
      /** Default: the name of the chart. */
      releaseName?: string | undefined;
      /**
       * Values of the chart. They override the defaults that pulumi-microvm sets for k0s.
       * Do not put passwords here.
       */
      values?: Record<string, unknown> | undefined;
      /**
       * Several releases, each with chart and, if necessary, namespace, releaseName and
       * values. They are installed in this order.
       */
      releases?: ReadonlyArray<ReleaseDefinition> | undefined;
      /**
       * Time limit for the installation, until the add-on is ready. Image pulls do not
       * count. Default: 15m.
       */
      timeout?: string | undefined;
      /**
       * How many OSDs must be up. Default: the number of disks in the values of the
       * CephCluster, or 1 if they do not name each disk.
       */
      osds?: number | undefined;
    } | undefined;
    /** The Git server in the cluster. Pulumi always manages it. */
    gitea?: {
      /** true: the add-on is not installed. Default: false. */
      skip?: boolean | undefined;
      /** The chart, if no HelmRelease in the tree names it. */
      chart?: ChartDefinition | undefined;
      /** Namespace of the release. Default: kube-system, openebs, rook-ceph or gitea. */
      namespace?: string | undefined;
      /** Default: the name of the chart. */
      releaseName?: string | undefined;
      /**
       * Values of the chart. They override the defaults that pulumi-microvm sets for k0s.
       * Do not put passwords here.
       */
      values?: Record<string, unknown> | undefined;
      /**
       * Several releases, each with chart and, if necessary, namespace, releaseName and
       * values. They are installed in this order.
       */
      releases?: ReadonlyArray<ReleaseDefinition> | undefined;
      /**
       * Time limit for the installation, until the add-on is ready. Image pulls do not
       * count. Default: 15m.
       */
      timeout?: string | undefined;
      /** The worker VM that has Gitea's volume. Required: the volume is local to a node. */
      node?: string | undefined;
    } | undefined;
  } | undefined;
}

export interface AddOnDefinition {
  /** true: the add-on is not installed. Default: false. */
  skip?: boolean | undefined;
  /**
   * NAMESPACE/NAME of the HelmRelease in the tree. The add-on is installed as Flux
   * would install it, and Flux takes it over later.
   */
  helmRelease?: string | undefined;
  /**
   * Like helmRelease, for several HelmReleases. They are installed in this order,
   * unless `dependsOn` in the tree requires another one.
   */
  helmReleases?: ReadonlyArray<string> | undefined;
  /**
   * Values for the first installation only. They override those of the HelmRelease
   * until Flux takes the release over. With helmReleases: NAMESPACE/NAME -> values.
   * Do not put passwords here. Default: none.
   */
  firstValues?: Record<string, unknown> | undefined;
  /** The chart, if no HelmRelease in the tree names it. */
  chart?: ChartDefinition | undefined;
  /** Namespace of the release. Default: kube-system, openebs, rook-ceph or gitea. */
  namespace?: string | undefined;
  /** Default: the name of the chart. */
  releaseName?: string | undefined;
  /**
   * Values of the chart. They override the defaults that pulumi-microvm sets for k0s.
   * Do not put passwords here.
   */
  values?: Record<string, unknown> | undefined;
  /**
   * Several releases, each with chart and, if necessary, namespace, releaseName and
   * values. They are installed in this order.
   */
  releases?: ReadonlyArray<ReleaseDefinition> | undefined;
  /**
   * Time limit for the installation, until the add-on is ready. Image pulls do not
   * count. Default: 15m.
   */
  timeout?: string | undefined;
}

export interface ReleaseDefinition {
  /** The chart, if no HelmRelease in the tree names it. */
  chart: ChartDefinition;
  /** Namespace of the release. Default: kube-system, openebs, rook-ceph or gitea. */
  namespace?: string | undefined;
  /** Default: the name of the chart. */
  releaseName?: string | undefined;
  /**
   * Values of the chart. They override the defaults that pulumi-microvm sets for k0s.
   * Do not put passwords here.
   */
  values?: Record<string, unknown> | undefined;
}

export interface ChartDefinition {
  /** Address of the Helm repository: https://HOST/PATH, or oci://HOST/PATH. */
  repository: string;
  /** Name of the chart in the repository. */
  name: string;
  /** Version of the chart. */
  version: string;
}

export interface ClusterDefinition {
  /** Name of the cluster, also in the kubeconfig. Cannot change. */
  name: string;
  /** Minor version of k0s: "1.36". The flake pins the patch version. */
  k0sVersion: string;
  /** false stops all members, and frees their memory for other stacks. Default: true. */
  running?: boolean | undefined;
  /** How clients reach the API. */
  api?: {
    /**
     * A free IPv4 address in the network of the controllers. k0s keeps it on a running
     * controller, with VRRP. It is in the API certificate. A prefix is optional: that
     * of the network (default), or /32. Default: none.
     */
    virtualIp?: string | undefined;
    /**
     * VRRP router id of virtualIp. No other VRRP router in the LAN may have it.
     * Default: the last number of virtualIp, or 255 if that is 0.
     */
    virtualRouterId?: number | undefined;
    /**
     * Address or DNS name at which clients reach the API, port 6443: a virtual IP, a
     * load balancer, or a controller. Without nodeLocalLoadBalancing, a load balancer
     * must also forward the ports 8132 and 9443. Default: the hypervisor that forwards
     * the port 6443 to a controller, or virtualIp, or the address of the only
     * controller. Several controllers require one of them.
     */
    endpoint?: string | undefined;
    /** Additional names in the API certificate, besides the endpoint. Default: none. */
    sans?: ReadonlyArray<string> | undefined;
  } | undefined;
  /** Networks inside the cluster. They cannot change once the cluster exists. */
  network?: {
    /**
     * Network of the pods; each node takes a /24 of it. For a dual-stack cluster, a
     * list with an IPv6 network too, /48 to /112, for up to 256 nodes. Default:
     * 10.244.0.0/16.
     */
    pods?: string | ReadonlyArray<string> | undefined;
    /**
     * Network of the services. For a dual-stack cluster, a list with an IPv6 network
     * too, /64 to /108. Default: 10.96.0.0/12.
     */
    services?: string | ReadonlyArray<string> | undefined;
  } | undefined;
  /** Addresses for Services of the type LoadBalancer. Default: they stay pending. */
  loadBalancer?: {
    /**
     * Free IPv4 addresses in the LAN, VLAN or bridged network of all workers, outside
     * of the range of its DHCP server: 192.0.2.200-192.0.2.209. At most 256.
     */
    range: string | ReadonlyArray<string | {
      cidr: string;
    } | {
      start: string;
      stop?: string | undefined;
    }> | {
      cidr: string;
    } | {
      start: string;
      stop?: string | undefined;
    };
    /**
     * Fixed addresses of the range by name, such as INGRESS_IP. The tree gets them as
     * settings. Default: none.
     */
    addresses?: Record<string, string | undefined> | undefined;
  } | undefined;
  /**
   * A load balancer on each worker for the API and for konnectivity, so that workers
   * survive the loss of a controller. Cannot change once the cluster exists. Default:
   * true.
   */
  nodeLocalLoadBalancing?: boolean | undefined;
  /**
   * SHA-256 fingerprint of the cluster's CA certificate (/var/lib/k0s/pki/ca.crt).
   * Takes over a running cluster that Pulumi did not create. Default: none.
   */
  caFingerprint?: string | undefined;
  /** How many members may be down at the same time. Default: 1. */
  maxUnavailable?: number | undefined;
  /**
   * How a node is drained. PodDisruptionBudgets are always respected; pods of
   * DaemonSets stay.
   */
  drain?: {
    /** Time limit for draining one node. Default: 10m. */
    timeout?: string | undefined;
    /**
     * Pods with an emptyDir volume. Its content is lost with the pod. delete (default):
     * the drain evicts them, including pods of k0s itself; refuse: the drain fails and
     * names them.
     */
    localStorage?: "refuse" | "delete" | undefined;
    /**
     * Pods that no controller creates again. refuse (default): the drain fails and
     * names them; delete: they are evicted.
     */
    unmanagedPods?: "refuse" | "delete" | undefined;
  } | undefined;
  /**
   * For a registry such as docker.io, the URL of a mirror, or a list. The workers ask
   * them in this order, and then the registry. Default: none.
   */
  mirrors?: Record<string, ReadonlyArray<string> | undefined>
    | undefined;
  /**
   * The hosts drop packets to the pod network before they reach a worker. Default:
   * true if the site installs Cilium, and that uses a tunnel and masquerades.
   */
  podFirewall?: boolean | undefined;
  /**
   * The volume of a deleted PVC stays until you purge it. false: its StorageClass
   * decides, and usually erases it. Default: true, but false for temporary clusters.
   */
  retainVolumes?: boolean | undefined;
  /**
   * Encrypted backups of the cluster, on the hypervisors of controllers. With a
   * bucket, also of the PVCs. Default: daily, without a bucket.
   */
  backup?: {
    /**
     * Public keys of age (age1...) or SSH. Each backup of the cluster is encrypted for
     * all of them, and each of their owners can restore it. Default: those of
     * ssh.operatorKeys that are Ed25519 or RSA, and the stack's ageKey.
     */
    recipients?: ReadonlyArray<string> | undefined;
    /** How many backups each hypervisor keeps. Default: 7. */
    keep?: number | undefined;
    /**
     * How often a controller makes a scheduled backup of the cluster. Default: daily.
     * With a bucket, none means daily.
     */
    schedule?: "none" | "hourly" | "daily" | "weekly" | undefined;
    /**
     * Where the backups of all PVCs, of the cluster and of this repository go:
     * s3:https://HOST/BUCKET, or rest:https://HOST for a restic server. Its keys are
     * secrets of the stack, which backup setup writes. Default: none.
     */
    bucket?: string | undefined;
    /** Region of an S3 bucket. Default: restic asks the server. */
    region?: string | undefined;
    /** Certificate of the CA of the bucket's server, in PEM. Default: the public CAs. */
    ca?: string | undefined;
    /**
     * When the PVCs are backed up. Five fields of cron, in UTC unless they follow
     * CRON_TZ=ZONE. Default: "0 2 * * *".
     */
    pvcSchedule?: string | undefined;
    /**
     * When the backups are checked and pruned. Five fields of cron, in UTC unless they
     * follow CRON_TZ=ZONE. Default: "17 5 * * *".
     */
    checkSchedule?: string | undefined;
    /**
     * After so many checks, all data in the bucket has been read back once. Default:
     * 28.
     */
    checkDays?: number | undefined;
    /** Which backups stay in the bucket. */
    retention?: {
      /** So many of the last backups stay. Default: 30. */
      last?: number | undefined;
      /** For so many hours with a backup, the last one stays. Default: 0. */
      hourly?: number | undefined;
      /** For so many days with a backup, the last one stays. Default: 30. */
      daily?: number | undefined;
      /** For so many weeks with a backup, the last one stays. Default: 0. */
      weekly?: number | undefined;
      /** For so many months with a backup, the last one stays. Default: 12. */
      monthly?: number | undefined;
      /** For so many years with a backup, the last one stays. Default: 0. */
      yearly?: number | undefined;
    } | undefined;
    /** true: the bucket refuses deletions, so nothing is pruned. Default: false. */
    appendOnly?: boolean | undefined;
    /** Namespaces whose PVCs get no backups. Default: none. */
    excludeNamespaces?: ReadonlyArray<string> | undefined;
  } | undefined;
}

export interface NetworkDefinition {
  /**
   * bridge: a bridge with a further card of the host. vlan: a bridge with a VLAN.
   * nat: a bridge without a card, on each host. routed: the host has a route to each
   * VM.
   */
  kind: "bridge" | "vlan" | "nat" | "routed";
  /** The ID of the VLAN. Required for vlan. */
  id?: number | undefined;
  /** The network, or a list with both families. Optional for routed. */
  cidr?: string | ReadonlyArray<string> | undefined;
  /**
   * Default gateway of its VMs, or a list with both families. For nat, the host takes
   * it; default: the first address. Not for routed. Default: none.
   */
  gateway?: string | ReadonlyArray<string> | undefined;
  /** Default: network.nameservers. */
  nameservers?: ReadonlyArray<string> | undefined;
  /**
   * For nat: ports of the host that lead to a VM, such as `{ port: 6443, to: kc1 }`.
   * `to` is a VM or an address. `toPort` is the same port by default, and `protocol`
   * is tcp or udp. Default: none.
   */
  forward?: ReadonlyArray<{
    port: number;
    to: string;
    toPort?: number | undefined;
    protocol?: "tcp" | "udp" | undefined;
  }> | undefined;
  /**
   * For nat: who may connect to its VMs. Names of other nat networks, addresses, or
   * networks such as 192.0.2.0/24. Default: only the host.
   */
  allowFrom?: ReadonlyArray<string> | undefined;
  /** For nat: the host announces the IPv6 prefix, which must be a /64. Default: false. */
  advertise?: boolean | undefined;
}

export interface VmNetworkDefinition {
  /**
   * A name of networks. `network: NAME` means the same. Default, and with null: the
   * LAN, on the bridge of the hypervisor.
   */
  name?: string | null | undefined;
  /**
   * The LAN, or a list with both families. Default: the network of the hypervisor's
   * hostIp.
   */
  cidr?: string | ReadonlyArray<string> | undefined;
  /**
   * Default gateway, or a list with both families. That of the site is only for the
   * LAN. null ignores the gateway of the profile, the named network and the site.
   * Default: none.
   */
  gateway?: string | ReadonlyArray<string> | null | undefined;
  /** Default: none. */
  nameservers?: ReadonlyArray<string> | undefined;
}
