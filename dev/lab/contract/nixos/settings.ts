/** What the options that our modules set result in. */
import { holds, matches, same, type Report } from "../report";
import { entry, type Facts, type Guest, type System } from "./facts";
import { checkUnits } from "./hostUnits";
import { settingsOf } from "./unitFile";

const GUEST_SSHD = {
  KbdInteractiveAuthentication: "no",
  PasswordAuthentication: "no",
  PerSourcePenalties: "no",
  PermitRootLogin: "prohibit-password",
};

/** The snippets of the activation that must run in this order. */
const ACTIVATION = [
  ["etc", "pulumi-microvm"],
  ["pulumi-microvm-restore-users", "users", "pulumi-microvm-save-users"],
];

/** Of nixos/modules/host-paths.nix. */
const WORKER_UNITS = {
  "k0s-host-paths.service": `Before=k0s.service
    RequiresMountsFor=/var/lib/host-paths
    Type=oneshot
    RemainAfterExit=yes
    ExecStart=/bin/sh host-paths-boot start
    ExecStop=/bin/sh host-paths-boot stop
    TimeoutStopSec=150
    WantedBy=multi-user.target`,
  "k0s-disk-watch.service": `PartOf=k0s.service
    After=k0s.service k0s-host-paths.service
    ExecStart=/bin/sh k0s-disk-watch
    Restart=always
    WantedBy=k0s.service multi-user.target`,
};

export async function checkHypervisor(report: Report, title: string, host: System): Promise<void> {
  await report.check(`${title}: Nix has flakes, and sshd forwards connections to guests`, () => {
    same([...host.nixFeatures].sort(), ["flakes", "nix-command"], "experimental-features");
    same(host.sshd["AllowTcpForwarding"] ?? "yes", "yes", "AllowTcpForwarding");
  });
  await checkLocale(report, title, host);
  await checkModules(report, title, host);
}

export async function checkGuest(report: Report, title: string, guest: Guest): Promise<void> {
  await report.check(`${title}: sshd takes only keys, and has no penalties`, () => {
    const found = Object.keys(GUEST_SSHD).map((key) => [key, guest.sshd[key]]);
    same(Object.fromEntries(found), GUEST_SSHD, "sshd");
  });
  await checkK0s(report, title, guest);
  if (guest.site.role?.includes("worker")) await checkUnits(report, title, guest, WORKER_UNITS);
  await checkGrowth(report, title, guest);
  await checkLocale(report, title, guest);
  await checkModules(report, title, guest);
  const activation = guest.modules?.activation;
  if (activation === undefined) return;
  await report.check(`${title}: it switches live, and its activation has our steps`, () => {
    holds(guest.output.liveSwitch, "liveSwitch");
    const steps = [...activation.matchAll(/^#### Activation script snippet (\S+):/gm)];
    const names = steps.map(([, name = ""]) => name);
    // With Userborn, there is no step `users`.
    for (const order of ACTIVATION.filter((one) => one.some((name) => names.includes(name)))) {
      const found = names.filter((name) => order.includes(name));
      same(found, order, "steps");
    }
  });
}

const GROWS: Readonly<Record<string, string>> = { ext4: "resize2fs", xfs: "xfs_growfs" };

async function checkGrowth(report: Report, title: string, guest: Guest): Promise<void> {
  const { site, programs, modules } = guest;
  await report.check(`${title}: it has the programs that grow its file systems`, () => {
    const needed = site.volumes.flatMap(({ fsType }) => GROWS[fsType] ?? []);
    same(
      needed.filter((program) => !programs.has(program)),
      [],
      "missing",
    );
  });
  const isOnXfs = site.volumes.some((one) => one.fsType === "xfs" && one["mountPoint"] === "/var");
  if (modules === undefined || !isOnXfs) return;
  await report.check(`${title}: its initrd mounts XFS, and its boot grows /var`, () => {
    const needed = ["xfs", "x-systemd.growfs", "systemd-growfs@.service"];
    same(
      needed.filter((one) => !modules.xfsAtBoot.includes(one)),
      [],
      "missing",
    );
  });
}

/** A script that depends on the order of bytes must set its own locale. */
const checkLocale = (report: Report, title: string, { locale }: System): Promise<unknown> =>
  report.check(`${title}: scripts start in an English locale`, () =>
    same(locale, "en_US.UTF-8", "LANG"),
  );

/** The lab has no module system, so these checks run only with the real inputs. */
async function checkModules(report: Report, title: string, { modules }: System): Promise<void> {
  if (modules === undefined) return;
  await report.check(`${title}: no sysctl is lower than NixOS's default`, () =>
    same(modules.loweredSysctls, [], "lowered"),
  );
  await report.check(`${title}: tests/nix/options.nix declares real options and defaults`, () =>
    same(modules.unfaithfulOptions, [], "differences"),
  );
}

/** find_k0s in guests/k0s.sh reads the unit. docs/design.md#when-k0s-starts explains it. */
async function checkK0s(report: Report, title: string, guest: Guest): Promise<void> {
  const { role, cluster } = guest.site;
  if (role === undefined || cluster === undefined) {
    await report.check(`${title}: it has no k0s`, () => {
      same([guest.units["k0s.service"], guest.output.k0s], [undefined, undefined], "unit, output");
    });
    return;
  }
  const command = role === "worker" ? "worker" : "controller";
  const setting = (key: string): string =>
    settingsOf(entry(guest.units, "k0s.service").text)[key]?.join("\n") ?? "";

  await report.check(`${title}: our condition decides whether k0s starts`, () => {
    const words = `/var/lib/k0s ${command} /etc/k0s/k0stoken ${cluster.name}`;
    matches(setting("ExecCondition"), new RegExp(`^/bin/sh \\S+condition ${words}$`));
    holds(!setting("ConditionPathExists").includes("token"), "no condition on the token file");
    same(setting("EnvironmentFile"), "-/run/pulumi-microvm/k0s.env", "EnvironmentFile");
    same(setting("RequiresMountsFor"), "/var/lib/k0s", "RequiresMountsFor");
    matches(setting("After"), /^network-online\.target$/m, "After");
    same(entry(guest.units, "k0s.service").wantedBy, ["multi-user.target"], "wanted by");
  });
  await report.check(`${title}: k0s runs as ${role}, and its containers outlive it`, () => {
    const start = setting("ExecStart");
    matches(start, new RegExp(`^/nix/store/\\S+/bin/k0s ${command} --data-dir=/var/lib/k0s `));
    matches(start, / \$K0S_TOKEN_ARGUMENT( |$)/);
    same(start.includes(" --config=/etc/k0s/k0s.yaml "), command === "controller", "--config");
    same(start.includes(" --enable-worker "), role === "controller+worker", "--enable-worker");
    const readsFiles = command === "controller" || start.includes("--config-dir=");
    same(setting("X-Restart-Triggers") !== "", readsFiles, "has restart triggers");
    const keys = ["KillMode", "Delegate", "Restart", "TimeoutStartSec", "X-StopOnRemoval"];
    same(keys.map(setting), ["process", "yes", "always", "0", "no"], keys.join(", "));
    holds(guest.output.k0s?.version.startsWith(`${cluster.k0sVersion}.`) === true, "its version");
    same("k0s-backup.service" in guest.units, cluster.backup !== undefined, "has k0s-backup");
    same("pvc-backup.service" in guest.units, cluster.pvcBackups === true, "has pvc-backup");
  });
}

export async function checkWarnings(report: Report, title: string, facts: Facts): Promise<void> {
  await report.check(`${title}: no system has a warning`, () => {
    const { machines, hypervisors } = facts.output;
    const systems = [...Object.values(machines), ...Object.values(hypervisors)];
    const warnings = systems.flatMap((system) => system.warnings);
    same(warnings, [], "warnings");
  });
}

/** The provider decides by these values whether a VM or its k0s restarts. */
export async function checkEdits(report: Report, was: Facts, is: Facts): Promise<void> {
  const changes = (name: string) => {
    const one = entry(was.output.machines, name);
    const other = entry(is.output.machines, name);
    return {
      runner: one.runner.outPath !== other.runner.outPath,
      system: one.toplevel.outPath !== other.toplevel.outPath,
      hardware: one.hardware !== other.hardware,
      k0s: one.k0s?.unit !== other.k0s?.unit,
    };
  };
  await report.check("more memory changes the hardware of a VM, and no system", () =>
    same(changes("kw1"), { runner: true, system: false, hardware: true, k0s: false }, "changes"),
  );
  await report.check("a name server changes the system of a VM, and no hardware", () =>
    same(changes("kc1"), { runner: true, system: true, hardware: false, k0s: false }, "changes"),
  );
}
