/** A root volume, a writable store, PCI devices and vhost-net in the system of a VM. */
import { evaluate } from "../nix";

const ROOT = `{
  name = "root"; image = "/root.img"; sizeMiB = 1; label = "kw1-root"; mountPoint = "/";
}`;
const guest = (keys: string, more = ""): string => `(t.guest [ {
  networking.hostName = "kw1";
  microvm-guest = {
    network = { ip = "192.0.2.31"; prefixLength = 24; mac = "02:00:00:00:00:31"; };
    ${keys}
  };
  ${more}
} ])`;

test("a volume at / counts as a volume for every path, and a root in memory for none", () => {
  const isOnVolume = (
    fsType: string,
  ): string => `import ${__dirname}/../../../nixos/lib/isOnVolume.nix {
    inherit (t) lib; config.fileSystems."/".fsType = "${fsType}";
  } "/var/lib/k0s"`;
  const found = evaluate(`[
    ${guest(`volumes = [ ${ROOT} ];`)}.fileSystems."/".device
    (${isOnVolume("ext4")}) (${isOnVolume("tmpfs")})
  ]`);
  expect(found).toEqual(["/dev/disk/by-label/kw1-root", true, false]);
});

test("a store on a disk is refused", () => {
  expect(evaluate(`t.failing ${guest("", "microvm.storeOnDisk = true;")}`)).toContainEqual(
    expect.stringMatching(/^VM kw1: .*; remove microvm\.storeOnDisk/),
  );
});

test("a writable store is verified if its database survives a restart", () => {
  const found = evaluate(`map (c: [
    c.microvm.writableStoreOverlay
    (builtins.attrNames c.boot.initrd.systemd.services)
    (c.systemd.services ? pulumi-microvm-verify-store)
  ]) [
    ${guest("")} ${guest("writableStore = true;")}
    ${guest(`writableStore = true; volumes = [ ${ROOT} ];`)}
  ]`);
  const on = ["/nix/.rw-store", ["pulumi-microvm-unhide-store"]];
  expect(found).toEqual([
    [null, [], false],
    [...on, false],
    [...on, true],
  ]);
});

test("a VM with a device has no balloon", () => {
  const found = evaluate(`{ inherit (${guest('pciDevices = [ "0000:01:00.0" ];')}.microvm)
    devices balloon; }`);
  expect(found).toEqual({ devices: [{ bus: "pci", path: "0000:01:00.0" }], balloon: false });
});

test("only the site's vhost-net is left out of the hardware, and it requires QEMU", () => {
  const card = (vhost: boolean): string =>
    `microvm.interfaces = [ { type = "tap"; id = "b"; mac = "b"; tap.vhost = ${vhost}; } ];`;
  const found = evaluate(`let
    output = import ${__dirname}/../../../nixos/lib/output.nix {
      inherit (t.inputs.microvm.lib) buildRunner;
    };
    hash = c: output.hardwareOf {
      pkgs = { };
      config = c // { microvm = c.microvm // { kernelParams = [ ]; }; };
    };
    on = ${guest("vhost = true;")};
  in {
    cards = map (card: card.tap.vhost) on.microvm.interfaces;
    isSame = [
      (hash on == hash ${guest("")})
      (hash ${guest("vhost = true;", card(true))} == hash ${guest("vhost = true;", card(false))})
    ];
    failing = t.failing ${guest("vhost = true;", 'microvm.hypervisor = "cloud-hypervisor";')};
  }`);
  expect(found).toEqual({
    cards: [true],
    isSame: [true, false],
    failing: [expect.stringContaining("VM kw1: only QEMU has vhost-net")],
  });
});
