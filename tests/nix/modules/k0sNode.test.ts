/** The module k0s-node: a member of the cluster. */
import { z } from "zod";
import { complaint, evaluate } from "../nix";
import { storePathOf } from "./storePath";

describe("k0s-node", () => {
  const node = (role: string, more = "") =>
    `[ { networking.hostName = "k1"; fileSystems."/var" = { };
         k0s-node = { enable = true; role = "${role}"; address = "192.0.2.21"; version = "1.36";
           clusterName = "production"; }; } ${more} ]`;
  const unit = (role: string, more = "") =>
    z
      .looseObject({ serviceConfig: z.record(z.string(), z.unknown()) })
      .parse(evaluate(`(t.k0sNode ${node(role, more)}).systemd.services.k0s`));

  test("a controller uses only Cilium, and has a reachable etcd and a persistent token", () => {
    const found = evaluate(`let c = t.k0sNode ${node("controller")}; in {
      failing = t.failing c;
      package = c.services.k0s.package.version;
      k0s = { inherit (c.services.k0s) enable role tokenFile clusterName; };
      api = { inherit (c.services.k0s.spec.api) address externalAddress sans; };
      network = { inherit (c.services.k0s.spec.network) provider podCIDR serviceCIDR; };
      proxy = c.services.k0s.spec.network.kubeProxy.disabled;
      balancing = c.services.k0s.spec.network.nodeLocalLoadBalancing.enabled;
      etcd = c.services.k0s.spec.storage.etcd.peerAddress;
      firewall = { inherit (c.networking.firewall) enable checkReversePath; };
      networkd = c.systemd.network.config.networkConfig;
      modules = c.boot.kernelModules;
    }`);
    expect(found).toEqual({
      failing: [],
      package: "1.36.3+k0s.2",
      k0s: {
        enable: true,
        role: "controller",
        tokenFile: "/etc/k0s/k0stoken",
        clusterName: "production",
      },
      api: { address: "192.0.2.21", externalAddress: "", sans: ["192.0.2.21"] },
      network: { provider: "custom", podCIDR: "10.244.0.0/16", serviceCIDR: "10.96.0.0/12" },
      proxy: true,
      balancing: true,
      etcd: "192.0.2.21",
      firewall: { enable: false, checkReversePath: false },
      networkd: { ManageForeignRoutes: false, ManageForeignRoutingPolicyRules: false },
      modules: [],
    });
  });

  const configuration = (more = "") =>
    `(t.k0sNode ${node("controller", more)}).environment.etc."k0s/k0s.yaml".source`;

  test("the certificates of the API and of etcd last as long as their CAs", () => {
    const ca = { expiresAfter: "87600h", certificatesExpireAfter: "87600h" };
    expect(evaluate(`${configuration()}.value.spec`)).toMatchObject({
      api: { address: "192.0.2.21", ca },
      storage: { etcd: { peerAddress: "192.0.2.21", ca } },
    });
  });

  test("a user's own k0s.yaml stays", () => {
    const own = '({ lib, ... }: { environment.etc."k0s/k0s.yaml".source = lib.mkForce "/own"; })';
    expect(evaluate(configuration(own))).toBe("/own");
  });

  /** The fields of spec.api for these options. */
  const api = (more: string) =>
    evaluate(`let a = (t.k0sNode ${node("controller", `{ k0s-node = { ${more} }; }`)})
      .services.k0s.spec.api;
      in { inherit (a) externalAddress sans; }`);

  test("the endpoint is a SAN, and k0s's load balancer only without the one on each node", () => {
    const endpoint = 'endpoint = "192.0.2.20"; apiNames = [ "k8s.example.org" "192.0.2.20" ];';
    const sans = ["192.0.2.21", "192.0.2.20", "k8s.example.org"];
    expect(api(endpoint)).toEqual({ externalAddress: "", sans });
    const without = `${endpoint} nodeLocalLoadBalancing = false;`;
    expect(api(without)).toEqual({ externalAddress: "192.0.2.20", sans });
    expect(api('endpoint = "192.0.2.21"; nodeLocalLoadBalancing = false;')).toEqual({
      externalAddress: "",
      sans: ["192.0.2.21"],
    });
  });

  const VIRTUAL = `{ k0s-node.virtualIp =
    { address = "192.0.2.20"; prefixLength = 24; routerId = 20; password = "prod"; }; }`;

  test("a virtual IP is a SAN and a VRRP router, and passes either firewall", () => {
    const found = evaluate(`let
      c = t.k0sNode ${node("controller", VIRTUAL)};
      nft = t.k0sNode ${node("controller", `${VIRTUAL} { networking.nftables.enable = true; }`)};
      balancing = c.services.k0s.spec.network.controlPlaneLoadBalancing;
      rules = c: { inherit (c.networking.firewall) extraCommands extraInputRules; };
    in {
      failing = t.failing c;
      inherit (c.services.k0s.spec.api) sans externalAddress;
      inherit (balancing) enabled;
      routers = balancing.keepalived.vrrpInstances;
      proxy = builtins.elem 6444 c.networking.firewall.allowedTCPPorts;
      rules = map rules [ c nft ];
    }`);
    expect(found).toMatchObject({
      failing: [],
      sans: ["192.0.2.21", "192.0.2.20"],
      externalAddress: "",
      enabled: true,
      routers: [{ virtualIPs: ["192.0.2.20/24"], virtualRouterID: 20, authPass: "prod" }],
      proxy: true,
      rules: [
        { extraCommands: "iptables -w -A nixos-fw -p 112 -j nixos-fw-accept", extraInputRules: "" },
        { extraCommands: "", extraInputRules: "meta l4proto 112 accept" },
      ],
    });
  });

  test("a virtual IP that the user's modules also set is refused", () => {
    const own = `{ services.k0s.spec.network.controlPlaneLoadBalancing = { enabled = true;
      keepalived.vrrpInstances = [ { virtualIPs = [ "192.0.2.20/24" ]; authPass = "a"; } ]; }; }`;
    const failing = (more: string) => evaluate(`t.failing (t.k0sNode ${node("controller", more)})`);
    expect(failing(own)).toEqual([]);
    expect(failing(`${own} ${VIRTUAL}`)).toEqual([
      expect.stringMatching(/^k1: .*192\.0\.2\.20; remove controlPlaneLoadBalancing/),
    ]);
  });

  const ARGUMENTS = "--data-dir=/var/lib/k0s";
  const KUBELET = "--kubelet-extra-args=--config-dir=/etc/k0s/kubelet.conf.d";
  const CONTROLLER = "--config=/etc/k0s/k0s.yaml --disable-components=autopilot,update-prober";
  test.each([
    ["worker", `worker ${ARGUMENTS}`],
    ["controller", `controller ${ARGUMENTS} ${CONTROLLER}`],
    ["controller+worker", `controller ${ARGUMENTS} ${CONTROLLER} --enable-worker --no-taints`],
  ])("one unit for every %s: the condition chooses whether it has a token", (role, command) => {
    const { serviceConfig, ...rest } = unit(role);
    const kind = role === "worker" ? "worker" : "controller";
    expect(serviceConfig).toMatchObject({
      ExecCondition: `/bin/sh /etc/k0s/condition /var/lib/k0s ${kind} /etc/k0s/k0stoken production`,
      EnvironmentFile: "-/run/pulumi-microvm/k0s.env",
      RestartSec: 10,
      Restart: "always",
    });
    const [program = "", ...words] = String(serviceConfig["ExecStart"]).split(" ");
    expect(program).toMatch(/^\/nix\/store\/[^ ]*k0s-1\.36\.3[^ ]*\/bin\/k0s$/);
    const kubelet = role === "controller" ? "" : ` ${KUBELET}`;
    expect(words.join(" ")).toBe(`${command} $K0S_TOKEN_ARGUMENT${kubelet}`);
    expect(rest).toMatchObject({
      unitConfig: { ConditionPathExists: [], RequiresMountsFor: "/var/lib/k0s" },
    });
    expect(rest["wants"]).toContain("network-online.target");
    expect(rest["after"]).toContain("network-online.target");
    expect(rest["path"]).toEqual(expect.arrayContaining(["gzip", "openssl"]));
  });

  test("the constant path of the condition leads to the current script", () => {
    const source = 'environment.etc."k0s/condition".source';
    expect(evaluate(`(t.k0sNode ${node("worker")}).${source}`)).toBe(storePathOf("k0s-condition"));
  });

  test("the users' own arguments come last", () => {
    const { serviceConfig } = unit("worker", '{ services.k0s.extraArgs = "--debug"; }');
    expect(serviceConfig["ExecStart"]).toMatch(/ \$K0S_TOKEN_ARGUMENT \S+ --debug$/);
  });

  test("containerd pulls images through the proxy of the system, and k0s does not use it", () => {
    const more = `{ networking.proxy = { httpProxy = "http://p:1"; httpsProxy = "http://p:2";
      noProxy = "registry.example.org"; }; }`;
    expect(unit("worker", more)["environment"]).toEqual({
      CONTAINERD_HTTP_PROXY: "http://p:1",
      CONTAINERD_HTTPS_PROXY: "http://p:2",
      CONTAINERD_NO_PROXY: "registry.example.org",
    });
    expect(unit("controller", more)["environment"]).toEqual({});
  });

  test("a controller has the proxy of the system for the upload of its backups", () => {
    const file = (more: string) => {
      const backup = `k0s-node.backup = { schedule = "daily"; recipients = [ "age1a" ]; };`;
      const system = `t.k0sNode ${node("controller", `{ ${backup} ${more} }`)}`;
      return evaluate(`(${system}).environment.etc."k0s/backup-proxy".text or null`);
    };
    expect(file(`networking.proxy.httpsProxy = "http://p:2";`)).toBe(
      "HTTP_PROXY=\nHTTPS_PROXY=http://p:2\nNO_PROXY=\n",
    );
    expect(file("")).toBeNull();
  });

  test("a controller restarts k0s with its configuration, a worker does not", () => {
    const triggers = (role: string, more = "") => unit(role, more)["restartTriggers"];
    const more = '{ k0s-node.apiNames = [ "k8s.example.org" ]; }';
    expect(triggers("controller")).toHaveLength(1);
    expect(triggers("controller", more)).not.toEqual(triggers("controller"));
    expect(triggers("worker", more)).toEqual(triggers("worker"));
  });

  test("controllers make backups by the schedule, and only with one", () => {
    const backup = (role: string, more: string): unknown =>
      evaluate(`let c = t.k0sNode ${node(role, `{ k0s-node.backup = { ${more} }; }`)}; in {
        packages = map (one: one.pname or one) c.environment.systemPackages;
        timer = c.systemd.timers.k0s-backup.timerConfig.OnCalendar or null;
        command = c.systemd.services.k0s-backup.serviceConfig.ExecStart or null;
      }`);
    const none = { timer: null, command: null };
    const daily = 'schedule = "daily"; keep = 3; recipients = [ "age1a" "ssh-ed25519 AAAA" ];';
    expect(backup("controller", "")).toEqual({ packages: ["k0s", "openssl", "age"], ...none });
    expect(backup("worker", daily)).toEqual({ packages: ["k0s", "openssl"], ...none });
    const found = z
      .object({ timer: z.string(), command: z.string() })
      .parse(backup("controller", daily));
    expect(found.timer).toBe("daily");
    const [shell, script, keys = "", keep] = found.command.split(" ");
    expect([shell, script, keep]).toEqual(["/bin/sh", storePathOf("k0s-backup-timer"), "3"]);
    const text = JSON.stringify("age1a\nssh-ed25519 AAAA\n");
    expect(keys).toBe(evaluate('builtins.toFile "k0s-backup-recipients" site', text));
  });

  test("only a controller retains volumes, in a unit that stops before k0s", () => {
    const unit = (role: string, isWanted: boolean): unknown =>
      evaluate(`let c = t.k0sNode ${node(role, `{ k0s-node.retainVolumes = ${isWanted}; }`)};
        in c.systemd.services.k0s-retain or null`);
    expect([unit("worker", true), unit("controller", false)]).toEqual([null, null]);
    expect(unit("controller", true)).toMatchObject({
      partOf: ["k0s.service"],
      after: ["k0s.service"],
      wantedBy: ["k0s.service", "multi-user.target"],
      serviceConfig: { ExecStart: `/bin/sh ${storePathOf("k0s-retain-watch")}` },
    });
  });

  test("a worker mounts its hostPaths before k0s, and watches its pods while k0s runs", () => {
    const units = (role: string): unknown =>
      evaluate(`with (t.k0sNode ${node(role, "")}).systemd;
        [ (services.k0s-host-paths or null) (services.k0s-disk-watch or null) ]`);
    const boot = `/bin/sh ${storePathOf("host-paths-boot")}`;
    expect(units("controller")).toEqual([null, null]);
    expect(units("worker")).toMatchObject([
      {
        before: ["k0s.service"],
        restartIfChanged: false,
        serviceConfig: { ExecStart: `${boot} start`, ExecStop: `${boot} stop` },
      },
      {
        partOf: ["k0s.service"],
        wantedBy: ["k0s.service", "multi-user.target"],
        serviceConfig: { ExecStart: `/bin/sh ${storePathOf("k0s-disk-watch")}` },
      },
    ]);
  });

  test("only a member with a kubelet holds its name", () => {
    const unit = (role: string): unknown =>
      evaluate(`(t.k0sNode ${node(role, "{ }")}).systemd.services.k0s-name-holder or null`);
    expect(unit("controller")).toBeNull();
    expect(unit("worker")).toMatchObject({
      wantedBy: ["multi-user.target"],
      serviceConfig: { ExecStart: `/bin/sh ${storePathOf("k0s-name-holder")}` },
    });
  });

  test("a worker gets the programs and the timer of the PVCs' backups, and keeps its k0s", () => {
    const more = "{ k0s-node.pvcBackups = true; }";
    const found = (role: string): unknown =>
      evaluate(`let c = t.k0sNode ${node(role, more)}; in {
        hasPrograms = builtins.all (one: builtins.elem one c.environment.systemPackages)
          [ "nodejs-slim" "restic" ];
        timer = c.systemd.timers.pvc-backup.timerConfig.OnCalendar or null;
        command = c.systemd.services.pvc-backup.serviceConfig.ExecStart or null;
      }`);
    const command = `-/bin/sh ${storePathOf("backup-timer")}`;
    expect(found("worker")).toEqual({ hasPrograms: true, timer: "*:0/5", command });
    expect(found("controller")).toEqual({ hasPrograms: false, timer: null, command: null });
    expect(unit("worker", more)).toEqual(unit("worker", ""));
  });

  test("a version that the overlay lacks is named, with the remedy", () => {
    const newer = '{ k0s-node.version = t.lib.mkForce "1.99"; }';
    const said = complaint(`(t.k0sNode ${node("worker", newer)}).services.k0s.package`);
    expect(said).toContain(
      "k1: there is no package k0s_1_99; use the overlay of a k0s-nix that has",
    );
  });

  test.each(["worker", "controller+worker"])("a %s can mount Ceph's volumes", (role) => {
    expect(evaluate(`(t.k0sNode ${node(role)}).boot.kernelModules`)).toEqual([
      "rbd",
      "ceph",
      "nbd",
    ]);
  });

  test("a worker forwards packets, and filters none of the pods' by their path", () => {
    expect(evaluate(`(t.k0sNode ${node("worker")}).boot.kernel.sysctl`)).toEqual({
      "net.ipv4.ip_forward": 1,
      "net.ipv4.conf.all.rp_filter": 0,
      "net.ipv4.conf.default.rp_filter": 0,
      "net.ipv4.conf.lxc*.rp_filter": 0,
      "net.ipv4.conf.cilium_*.rp_filter": 0,
    });
    expect(evaluate(`(t.k0sNode ${node("controller")}).boot.kernel.sysctl`)).toEqual({});
  });

  test.each([
    ["controller", [2380, 6443, 8132, 9443], []],
    ["worker", [4240, 4244, 10250], [8472]],
    ["controller+worker", [2380, 4240, 4244, 6443, 8132, 9443, 10250], [8472]],
  ])("the firewall of a %s, where it is enabled, lets the cluster in", (role, tcp, udp) => {
    const found =
      evaluate(`let f = (t.k0sNode ${node(role, "{ networking.firewall.enable = true; }")})
        .networking.firewall;
      in {
        tcp = builtins.sort (a: b: a < b) f.allowedTCPPorts;
        udp = f.allowedUDPPorts;
        inherit (f) enable;
      }`);
    expect(found).toEqual({ enable: true, tcp, udp });
  });

  test("the data of OpenEBS and Rook must be on a volume of each worker", () => {
    const failing = (role: string, mountPoint: string, more = ""): unknown => {
      const module = `{ fileSystems = t.lib.mkForce { "${mountPoint}" = { }; }; ${more} }`;
      return evaluate(`t.failing (t.k0sNode ${node(role, module)})`);
    };
    for (const role of ["worker", "controller+worker"]) {
      expect(failing(role, "/var/lib/k0s")).toEqual([
        expect.stringContaining("k1: /var/lib/rook, /var/openebs/local would be lost"),
      ]);
    }
    expect(failing("worker", "/var/lib")).toEqual([
      expect.stringContaining("k1: /var/openebs/local would be lost"),
    ]);
    expect(failing("worker", "/var")).toEqual([]);
    expect(failing("worker", "/var/lib/k0s", "k0s-node.persistentPaths = [ ];")).toEqual([]);
    expect(failing("controller", "/var/lib/k0s")).toEqual([]);
  });

  test("a worker rejects the former switch of the pod firewall, and names the site's key", () => {
    const former = "{ systemd.services.pod-firewall.enable = false; }";
    expect(evaluate(`t.failing (t.k0sNode ${node("worker", former)})`)).toEqual([
      expect.stringContaining("set cluster.podFirewall: false"),
    ]);
  });

  test("a worker rejects a firewall that deletes Cilium's rules", () => {
    const failing = (role: string, nftables: string): unknown =>
      evaluate(`t.failing (t.k0sNode ${node(role, `{ networking.nftables = { ${nftables} }; }`)})`);
    const flush = "enable = true; flushRuleset = true;";
    for (const role of ["worker", "controller+worker"]) {
      expect(failing(role, flush)).toEqual([
        expect.stringContaining("k1: networking.nftables.flushRuleset deletes the rules of Cilium"),
      ]);
    }
    expect(failing("controller", flush)).toEqual([]);
    expect(failing("worker", "enable = true;")).toEqual([]);
  });

  test("rejects data and a token that a reboot would lose, and a k0s-nix without the unit", () => {
    const more = `{ k0s-node.tokenFile = "/run/token"; systemd.services.k0scontroller = { };
      fileSystems = t.lib.mkForce { "/".fsType = "tmpfs"; "/va" = { }; }; }`;
    const failing = evaluate(`t.failing (t.k0sNode ${node("controller", more)})`);
    expect(failing).toEqual([
      expect.stringContaining("k1: this k0s-nix has no unit k0s; update the flake input k0s-nix"),
      expect.stringContaining("k1: /var/lib/k0s would be lost"),
      expect.stringContaining("k1: k0s-node.tokenFile is below /run"),
    ]);
  });
});
