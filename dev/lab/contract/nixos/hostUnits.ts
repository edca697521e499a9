/** The units of a hypervisor: those of microvm.nix, with the additions of our modules. */
import { same, type Report } from "../report";
import { entry, type System } from "./facts";
import { settingsOf, type Settings } from "./unitFile";

const VM = "/var/lib/microvms/%i";
const SET_BOOTED = "microvm-set-booted@%i.service";
const HELPERS = ["tap-interfaces", "macvtap-interfaces", "pci-devices", "virtiofsd", "set-booted"]
  .map((name) => `microvm-${name}@%i.service`)
  .join(" ");
const OF_THE_VM = "Before=microvm@%i.service\nPartOf=microvm@%i.service";
const ONESHOT = "Type=oneshot\nRemainAfterExit=yes";
const DAEMON = `WorkingDirectory=${VM}
  Restart=always
  RestartSec=5s
  NotifyAccess=all
  LimitNOFILE=1048576`;

const starts = (program: string): string => `ConditionPathExists=${VM}/current/bin/${program}
  ExecStart=${VM}/current/bin/${program}`;

const interfaces = (kind: string): string => `${OF_THE_VM}
  ${ONESHOT}
  ${starts(`${kind}-up`)}
  ExecStop=${VM}/booted/bin/${kind}-down
  After=${SET_BOOTED}`;

/** All settings of each unit, so that a new setting of microvm.nix fails until the lab has it. */
const UNITS: Readonly<Record<string, string>> = {
  "microvm@.service": `Requires=${HELPERS}
    After=network.target systemd-modules-load.service ${HELPERS}
    ConditionDirectoryNotEmpty=!/var/lib/pulumi-microvm/held/%i
    Type=simple
    ${DAEMON}
    ${starts("microvm-run")}
    ExecStartPost=+/bin/sh firewall-at-start %i
    ExecStartPost=-+/bin/sh memory-at-start %i
    ExecStop=${VM}/booted/bin/microvm-shutdown
    ExecStop=/bin/sh await-stop
    TimeoutSec=150
    TimeoutStopSec=300
    LimitMEMLOCK=infinity`,
  "microvm-set-booted@.service": `${OF_THE_VM}
    ${ONESHOT}
    WorkingDirectory=${VM}
    User=microvm
    Group=kvm
    ExecStart=SCRIPT
    ExecStop=rm booted`,
  "microvm-tap-interfaces@.service": `${interfaces("tap")} network.target`,
  "microvm-macvtap-interfaces@.service": interfaces("macvtap"),
  "microvm-pci-devices@.service": `${OF_THE_VM}\n${ONESHOT}\n${starts("pci-setup")}`,
  "microvm-virtiofsd@.service": `${OF_THE_VM}
    After=local-fs.target ${SET_BOOTED}
    Type=notify
    ${DAEMON}
    ${starts("virtiofsd-run")}
    KillMode=mixed
    PrivateTmp=yes`,
  "pulumi-microvm-autostart.service": `Wants=network-online.target
    After=network-online.target libvirtd.service
    ${ONESHOT}
    ExecStart=/bin/sh autostart
    WantedBy=multi-user.target`,
  "pulumi-microvm-boot-trial.service": `DefaultDependencies=no
    IgnoreOnIsolate=yes
    RequiresMountsFor=/var/lib/pulumi-microvm
    ExecStart=/bin/sh boot-trial
    WantedBy=sysinit.target`,
};

/** They do not affect how a unit starts and stops. programs.ts checks the PATH. */
const IGNORED = /^(Description|Environment|SyslogIdentifier|X-RestartIfChanged)$/;

export async function checkHostUnits(report: Report, title: string, host: System): Promise<void> {
  // The lab runs those units as the module writes them.
  const names = Object.keys(host.units).filter((name) => !name.startsWith("microvm-networks"));
  await report.check(`${title} has these units of microvm.nix and of ours, and no others`, () =>
    same(names.sort(), Object.keys(UNITS).sort(), "units"),
  );
  await checkUnits(report, title, host, UNITS);
}

/** `units`: all settings of each unit, by its name. */
export async function checkUnits(
  report: Report,
  title: string,
  system: System,
  units: Readonly<Record<string, string>>,
): Promise<void> {
  for (const [name, expected] of Object.entries(units)) {
    await report.check(`${title}: the dependencies and commands of ${name}`, () =>
      same(actualOf(system, name), settingsOf(expected.replaceAll(/^ +/gm, "")), "settings"),
    );
  }
}

function actualOf(system: System, name: string): Settings {
  const { text, wantedBy } = entry(system.units, name);
  const lines = [...text.split("\n"), ...wantedBy.map((target) => `WantedBy=${target}`)]
    .filter((line) => !IGNORED.test(line.split("=")[0] ?? ""))
    // These lines do nothing without the programs, and runner.ts checks that runners lack them.
    .filter((line) => !/\/bin\/microvm-(un)?register /.test(line))
    // Most VMs of the lab are containers, which root must start in a control group of their own.
    .filter((line) => name !== "microvm@.service" || !/^(User|Group|Delegate)=/.test(line))
    .map(withoutLocations);
  return settingsOf(lines.join("\n"));
}

/** Programs and scripts are in the store on NixOS, and in other directories in the lab. */
function withoutLocations(line: string): string {
  return line
    .replace(/^(ExecStart=)(\S+-start|\/bin\/sh -c .*) *$/, "$1SCRIPT")
    .replace(/(\/bin\/sh )(\/nix\/store\/\w+-|\S+\/)/, "$1")
    .replace(/=\S*\/bin\/rm /, "=rm ");
}
