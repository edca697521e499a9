/** What the module k0s-node gives the pods of a worker: an orderly end, DNS, and LVM. */
import { readFileSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { checkout } from "../../../dev/lab/paths";
import { VM_STOP_SECONDS } from "../../../src/clients/host/operation";
import { siteWith } from "../../unit/site/network/site";
import { evaluate } from "../nix";

/** The value of an expression with `c`, the configuration of a member in a QEMU guest. */
const of = (expression: string, more = "", role = "worker"): unknown =>
  evaluate(`let c = t.k0sNode [ t.parts.microvm t.parts.guest { ${more} } {
    networking.hostName = "k1";
    microvm-guest.operatorKeys = [ "ssh-ed25519 AAAA" ];
    k0s-node = { enable = true; role = "${role}"; address = "192.0.2.21"; version = "1.36"; };
  } ]; in ${expression}`);

const KUBELET = 'c.environment.etc."k0s/kubelet.conf.d/50-shutdown.conf".text';
const LOGIND = 'c.environment.etc."systemd/logind.conf.d/50-kubelet.conf".text';
const FLAG = "--config-dir=/etc/k0s/kubelet.conf.d";

const kubelet = z.object({
  // The kubelet rejects other values, which a worker profile may have.
  shutdownGracePeriod: z.literal("0s"),
  shutdownGracePeriodCriticalPods: z.literal("0s"),
  shutdownGracePeriodByPodPriority: z.array(
    z.object({ priority: z.number(), shutdownGracePeriodSeconds: z.number() }),
  ),
});
const stagesOf = (role: string) =>
  kubelet.parse(of(`builtins.fromJSON ${KUBELET}`, "", role)).shutdownGracePeriodByPodPriority;

describe("a shutdown", () => {
  test.each(["worker", "controller+worker"])("of a %s ends Ceph after its clients", (role) => {
    const [client, metadataServer, osd] = [0, 2_000_000_000, 2_000_001_000];
    expect(stagesOf(role).map(({ priority }) => priority)).toEqual([client, metadataServer, osd]);
  });

  test("has time limits that fit, from the pod to the provider", () => {
    // The defaults of Kubernetes and systemd, and the limit on hosts with a released module.
    const [podSeconds, unitSeconds, releasedHostSeconds] = [30, 90, 300];
    const stages = stagesOf("worker").map((stage) => stage.shutdownGracePeriodSeconds);
    // The rest of the stage is for unmounting its volumes.
    expect(stages[0]).toBeGreaterThan(podSeconds);
    const delay = stages.reduce((sum, seconds) => sum + seconds);
    expect(of(LOGIND)).toBe(`[Login]\nInhibitDelayMaxSec=${delay}\n`);

    const unit = '(t.virtualization [ ]).systemd.services."microvm@"';
    const host = z.number().parse(evaluate(`${unit}.serviceConfig.TimeoutStopSec`));
    // A service that hangs, and then a file system.
    expect(delay + 2 * unitSeconds).toBeLessThan(Math.min(host, releasedHostSeconds));

    expect(VM_STOP_SECONDS).toBeGreaterThan(host);
    const slots = readFileSync(join(checkout, "src/provider/scripts/machines/slots.sh"), "utf8");
    expect(slots).toContain(`\nSTOP_SECONDS=${VM_STOP_SECONDS}\n`);
    // It limits the stop of each VM before a reboot of the hypervisor.
    const [hypervisor] = siteWith({ "hypervisors.hv1.system": {} }).model.hypervisors;
    expect(hypervisor?.system?.bootTimeoutSeconds).toBeGreaterThan(host);
  });

  test("by Ctrl+Alt+Del goes through logind, and also happens without it", () => {
    const found = of(`let
      target = c.systemd.targets.\${t.lib.removeSuffix ".target" c.systemd.ctrlAltDelUnit};
    in map (name: c.systemd.services.\${t.lib.removeSuffix ".service" name}) target.wants`);
    expect(found).toMatchObject([
      {
        script: "systemctl reboot --check-inhibitors=no",
        unitConfig: { DefaultDependencies: false, FailureAction: "reboot" },
      },
    ]);
  });

  const POWER_KEY = `[
    (c.environment.etc."modprobe.d/power-key.conf".text or "")
    (builtins.filter (t.lib.hasPrefix "w /sys/module/") c.systemd.tmpfiles.rules)
  ]`;

  test("by tiny_power_button acts as Ctrl+Alt+Del, without a new initrd", () => {
    const { SIGINT } = constants.signals;
    expect(of(POWER_KEY)).toEqual([
      `options tiny_power_button power_signal=${SIGINT}\n`,
      [`w /sys/module/tiny_power_button/parameters/power_signal - - - - ${SIGINT}`],
    ]);
    expect(of("c.boot.extraModprobeConfig")).toBe("");
  });

  test("by tiny_power_button stays as it is where Ctrl+Alt+Del is not ours", () => {
    expect(of(POWER_KEY, "", "controller")).toEqual(["", []]);
    expect(of(POWER_KEY, 'systemd.ctrlAltDelUnit = "reboot.target";')).toEqual(["", []]);
  });

  test("powers cloud-hypervisor off, because it would survive a reboot", () => {
    const vmm = 'microvm.hypervisor = "cloud-hypervisor";';
    expect(of("c.systemd.services.pulumi-microvm-shutdown", vmm)).toMatchObject({
      script: "systemctl poweroff --check-inhibitors=no",
      unitConfig: { FailureAction: "poweroff" },
    });
  });

  test("gets new limits in a live switch: logind reloads, and k0s restarts", () => {
    expect(of("c.systemd.services")).toMatchObject({
      "systemd-logind": { reloadIfChanged: true, restartTriggers: [of(LOGIND)] },
      k0s: { restartTriggers: [of(KUBELET)] },
    });
    expect(of("c.systemd.services.k0s.after")).toContain("systemd-logind.service");
  });

  test("of a controller waits for no pods", () => {
    const found = of(`[ (${LOGIND} or null) c.systemd.ctrlAltDelUnit ]`, "", "controller");
    expect(found).toEqual([null, "reboot.target"]);
  });

  test.each([
    ['systemd.ctrlAltDelUnit = "poweroff.target";', "remove systemd.ctrlAltDelUnit", ""],
    [
      'services.k0s.extraArgs = "--kubelet-extra-args=--config-dir=/etc/own";',
      "move your files to /etc/k0s/kubelet.conf.d",
      'environment.etc."k0s/kubelet.conf.d/60-own.conf".text = "";',
    ],
  ])("with %s has a warning", (setting, remedy, mended) => {
    expect(of("c.warnings", setting)).toEqual([expect.stringContaining(remedy)]);
    expect(of("c.warnings", mended)).toEqual([]);
  });
});

describe("the kubelet keeps our flags", () => {
  const OURS = `--kubelet-extra-args=--node-ip=192.0.2.21,2001:db8::21\\s${FLAG}`;
  test.each([
    ["--debug", `${OURS} --debug`],
    ["--debug --kubelet-extra-args=--v=2", `--debug ${OURS}\\s--v=2`],
    ['--kubelet-extra-args="--v=2 --a" --debug', `${OURS}\\s"--v=2 --a" --debug`],
    ["--kubelet-extra-args '--v=2 --a'", `${OURS}\\s'--v=2 --a'`],
    ["'--kubelet-extra-args=--v=2 --a'", `'${OURS}\\s--v=2 --a'`],
    ['"--kubelet-extra-args" "--v=2 --a"', `"${OURS}\\s""--v=2 --a"`],
  ])("with %s", (own, expected) => {
    const more = `services.k0s.extraArgs = ${JSON.stringify(own)};
      k0s-node.dualStack.address = "2001:db8::21";`;
    const command = z.string().parse(of("c.systemd.services.k0s.serviceConfig.ExecStart", more));
    expect(command.split(" $K0S_TOKEN_ARGUMENT ")[1]).toBe(expected);
  });
});

test("the nftables firewall accepts what Cilium redirects to its DNS proxy", () => {
  const rules = "c.networking.firewall.extraInputRules";
  const nftables = "networking.nftables.enable = true;";
  expect(of(rules, nftables)).toBe("meta mark & 0xf00 == 0x200 accept");
  expect([of(rules), of(rules, nftables, "controller")]).toEqual(["", ""]);
});

test("ceph-volume finds the node's LVM programs in /usr/sbin", () => {
  expect(of("c.systemd.tmpfiles.rules")).toContain(
    "L /usr/sbin - - - - /run/current-system/sw/bin",
  );
});
