/** The module virtualization: the units and programs of a hypervisor. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "../../../dev/lab/paths";
import { evaluate } from "../nix";
import { storePathOf } from "./storePath";

describe("virtualization", () => {
  test("libvirtd, KVM without nesting, Nix with flakes, the tools of our scripts", () => {
    const found = evaluate(`let c = t.virtualization [ ]; in {
      failing = t.failing c;
      libvirtd = c.virtualisation.libvirtd.enable;
      modprobe = c.boot.extraModprobeConfig;
      nix = c.nix.settings.experimental-features;
      packages = c.environment.systemPackages;
    }`);
    expect(found).toEqual({
      failing: [],
      libvirtd: true,
      modprobe: "options kvm_intel nested=0\noptions kvm_amd nested=0\n",
      nix: ["nix-command", "flakes"],
      packages: ["e2fsprogs", "xfsprogs", "iproute2", "netcat"],
    });
  });

  test.each([
    ["", true],
    ["--delete-older-than 7d", false],
  ])("with nix.gc.options = %j, the template collects garbage: %s", (options, automatic) => {
    const template = join(checkout, "templates/site/modules/host.nix");
    const module = `({ config, lib, ... }:
      { inherit (import ${template} { inherit config lib; hypervisor = { }; }) nix; })`;
    const gc = `(t.virtualization [ ${module} { nix.gc.options = "${options}"; } ]).nix.gc`;
    expect(evaluate(gc)).toEqual({ automatic, dates: ["weekly"], options });
  });

  test("only root and the user of the VMs can enter their directories", () => {
    expect(evaluate("(t.virtualization [ ]).systemd.tmpfiles.rules")).toContain(
      "z /var/lib/microvms 0700 microvm kvm -",
    );
  });

  test("the host does not sleep, unless that is allowed", () => {
    const sleep = (module: string): unknown =>
      evaluate(`let c = t.virtualization [ ${module} ]; in {
        masked = builtins.filter (name: !c.systemd.targets.\${name}.enable)
          (builtins.attrNames c.systemd.targets);
        lid = c.services.logind.settings.Login.HandleLidSwitch or null;
      }`);
    expect(sleep("")).toEqual({
      masked: ["hibernate", "hybrid-sleep", "sleep", "suspend", "suspend-then-hibernate"],
      lid: "ignore",
    });
    expect(sleep("{ microvm-virtualization.allowSleep = true; }")).toEqual({
      masked: [],
      lid: null,
    });
  });

  test("a switch reloads logind when the setting of the lid changes", () => {
    const logind = (module: string): unknown =>
      evaluate(`(t.virtualization [ ${module} ]).systemd.services.systemd-logind`);
    expect(logind("")).toMatchObject({ reloadIfChanged: true, restartTriggers: ["ignore"] });
    const locks = '{ services.logind.settings.Login.HandleLidSwitch = "lock"; }';
    expect(logind(locks)).toMatchObject({ restartTriggers: ["lock"] });
  });

  test("nested virtualization if it is requested", () => {
    expect(
      evaluate(
        "(t.virtualization [ { microvm-virtualization.nested = true; } ]).boot.extraModprobeConfig",
      ),
    ).toContain("kvm_amd nested=1");
  });

  test("the autostart unit runs the provider's script once, when the network is online", () => {
    const unit = evaluate("(t.virtualization [ ]).systemd.services.pulumi-microvm-autostart");
    expect(unit).toMatchObject({
      wantedBy: ["multi-user.target"],
      after: ["network-online.target", "libvirtd.service"],
      restartIfChanged: false,
      serviceConfig: { Type: "oneshot", RemainAfterExit: true },
    });
    expect(unit).toHaveProperty("serviceConfig.ExecStart", `/bin/sh ${storePathOf("autostart")}`);
  });

  test("the unit that ends a trial boot depends only on the directory of its state", () => {
    const unit = evaluate("(t.virtualization [ ]).systemd.services.pulumi-microvm-boot-trial");
    expect(unit).toMatchObject({
      wantedBy: ["sysinit.target"],
      restartIfChanged: false,
      unitConfig: {
        DefaultDependencies: false,
        IgnoreOnIsolate: true,
        RequiresMountsFor: "/var/lib/pulumi-microvm",
      },
    });
    const script = storePathOf("boot-trial");
    expect(unit).toHaveProperty("serviceConfig.ExecStart", `/bin/sh ${script}`);
  });

  test("microvm@ runs the provider's scripts after each start and each stop", () => {
    const service = '(t.virtualization [ ]).systemd.services."microvm@".serviceConfig';
    expect(evaluate(`${service}.ExecStartPost`)).toEqual([
      `+/bin/sh ${storePathOf("firewall-at-start")} %i`,
      `-+/bin/sh ${storePathOf("memory-at-start")} %i`,
    ]);
    expect(evaluate(`${service}.ExecStop`)).toEqual([`/bin/sh ${storePathOf("await-stop")}`]);
    expect(evaluate(`${service}.TimeoutStopSec`)).toBe(300);
  });

  test("microvm@ does not start a VM that the provider holds, as in the lab", () => {
    const unit = evaluate('(t.virtualization [ ]).systemd.services."microvm@".unitConfig');
    const condition = "!/var/lib/pulumi-microvm/held/%i";
    expect(unit).toEqual({ ConditionDirectoryNotEmpty: condition });
    const lab = readFileSync(
      join(checkout, "dev/lab/host/files/etc/systemd/system/microvm@.service"),
      "utf8",
    );
    const head = lab.slice(lab.indexOf("[Unit]"), lab.indexOf("[Service]"));
    expect(head.split("\n")).toContain(`ConditionDirectoryNotEmpty=${condition}`);
    const documented = readFileSync(join(checkout, "docs/hosts.md"), "utf8");
    expect(documented).toContain(`ConditionDirectoryNotEmpty=${condition}`);
  });

  test("a switch of the host does not restart microvm@", () => {
    const service = '(t.virtualization [ ]).systemd.services."microvm@"';
    expect(evaluate(`${service}.restartIfChanged`)).toBe(false);
  });

  test("rejects settings that the provider does not support", () => {
    const failing = evaluate(
      `t.failing (t.virtualization [ {
        microvm.stateDir = "/srv/vms";
        microvm.host = { enable = false; useNotifySockets = true; };
      } ])`,
    );
    expect(failing).toEqual([
      expect.stringContaining("microvm.host.enable = true"),
      expect.stringContaining("leave microvm.stateDir at its default"),
      expect.stringMatching(/^With microvm\.host\.useNotifySockets, .*; set it to false\.$/),
    ]);
    expect(evaluate("t.failing (t.evaluate [ t.ours.virtualization ])")).toEqual([
      expect.stringContaining("import microvm.nixosModules.host"),
    ]);
  });
});
