# The lab's replacement of the project's `mkSite`: the same input, site.json, and the same output,
# `pulumiMicrovm`. It builds small derivations with /bin/bash instead of NixOS systems, so it needs
# neither nixpkgs nor a network. The runners have microvm.nix's layout. They start a systemd-nspawn
# machine (scripts/microvm-run.sh), or QEMU if the name of the VM starts with `kq`.
{
  inputs.site = {
    url = "path:./default-site";
    flake = false;
  };

  outputs =
    { self, site }:
    let
      siteData = builtins.fromJSON (builtins.readFile "${site}/site.json");

      # Only x86_64: a pure evaluation does not know the system of the machine.
      build =
        attributes:
        derivation (
          {
            system = "x86_64-linux";
            builder = "/bin/bash";
            PATH = "/usr/bin:/bin";
          }
          // attributes
        );

      # Packages of every system, with versions; and shell commands that run in the activation of a
      # machine, to make its switch fail. Tests write both files in a copy of this flake.
      packages = builtins.fromJSON (builtins.readFile ./packages.json);
      faults = builtins.fromJSON (builtins.readFile ./faults.json);

      # Named networks and IPv6 use what the project's modules generate. A flake cannot read files
      # outside of itself, so tests put the modules into a copy: FlakeCopy.addModules.
      hasModules = builtins.pathExists ./modules;
      rendered =
        if hasModules then
          import ./modules/tests/nix/rendered.nix {
            site = siteData;
            hosts = builtins.fromJSON (builtins.readFile "${site}/hosts.json");
            guestModule = if builtins.pathExists ./guest.nix then ./guest.nix else { };
          }
        else
          throw "the lab's flake has named networks and IPv6 only after FlakeCopy.addModules";
      cardOf = machine: if machine.network ? card then rendered.machines.${machine.name} else null;
      ifCard =
        machine: attributes: if cardOf machine == null then { } else attributes (cardOf machine);

      isQemu = machine: builtins.substring 0 2 machine.name == "kq";
      # A QEMU guest with a role runs systemd and real pods, on the root of lab/vms.
      isQemuWorker = machine: isQemu machine && machine ? cluster;
      ifQemuWorker = machine: attributes: if isQemuWorker machine then attributes else { };
      workerRoot = builtins.readFile ./worker-root;
      bridgeOf = machine: (siteData.hypervisors.${machine.hypervisor} or { }).bridge or "br0";
      lines = builtins.concatStringsSep "\n";

      # The input of the VMM. A change of it requires a restart.
      hardwareOf = machine: {
        inherit (machine) name vcpu memoryMiB;
        inherit (machine.network) mac;
        vsockCid = machine.vsockCid or null;
        volumes = map (volume: { inherit (volume) image fsType; }) machine.volumes;
        shares = map (share: builtins.removeAttrs share [ "mountPoint" ]) machine.shares;
      }
      // ifCard machine (card: if card.tapUp == "" then { } else { inherit (card) tapUp; })
      # A real system has these in its initrd or in the arguments of its VMM. The lab's guests get
      # neither a writable store nor devices.
      // builtins.intersectAttrs { writableStore = 1; pciDevices = 1; } machine
      // rootOf machine;

      rootOf =
        machine:
        let
          roots = builtins.filter (volume: volume.mountPoint or null == "/") machine.volumes;
        in
        if roots == [ ] then { } else { rootImage = (builtins.head roots).image; };

      # The input of the guest's system: its part of the site without what only the VMM uses. The
      # profile is left out too: a real site only selects modules by its name.
      systemOf =
        machine:
        builtins.removeAttrs machine [
          "vcpu"
          "memoryMiB"
          "vsockCid"
          "hypervisor"
          "profile"
          "pciDevices"
          "vhost"
        ]
        // {
          volumes = map (volume: builtins.removeAttrs volume [ "image" "sizeMiB" ]) machine.volumes;
          shares = map (share: builtins.removeAttrs share [ "source" ]) machine.shares;
        };

      k0sOf =
        machine:
        let
          real = ifQemuWorker machine { inherit (rendered.machines.${machine.name}) k0sArguments; };
          generated = rendered.machines.${machine.name}.k0sConfiguration;
        in
        if machine ? cluster then
          import ./k0s.nix ({ inherit build machine generated; } // real)
        else
          null;

      toplevelOf =
        machine: k0s:
        build ({
          name = "lab-system-${machine.hostName}";
          args = [ ./scripts/build-toplevel.sh ];
          scripts = ./scripts;
          # Guests and hypervisors use the same script.
          switch = ./hypervisor/switch-to-configuration.sh;
          etc = ./etc;
          init = if isQemu machine then "qemu/init.sh" else "init.sh";
          inherit (machine) hostName;
          inherit (machine.network) mac;
          address = "${machine.network.ip}/${toString machine.network.prefixLength}";
          gateway = machine.network.gateway or "";
          nameservers = lines (machine.network.nameservers or [ ]);
          operatorKeys = lines (machine.operatorKeys or [ ]);
          # One line per volume, in the order of the disks: label, file system, mount point.
          volumes = lines (
            map (
              { label, fsType, ... }@volume: "${label}\t${fsType}\t${volume.mountPoint or "-"}"
            ) machine.volumes
          );
          shares = lines (map (share: "${share.tag}\t${share.mountPoint}") machine.shares);
          machine = builtins.toJSON (systemOf machine);
          packages = lines (
            builtins.attrValues (builtins.mapAttrs (name: version: "${name} ${version}") packages)
          );
          fault = faults.${machine.name} or "";
        }
        // ifCard machine (card: { networkUnit = card.unit; })
        // (
          if hasModules && machine ? cluster.mirrors then
            { generated = generatedOf rendered.machines.${machine.name}.containerd; }
          else
            { }
        )
        // ifQemuWorker machine {
          inherit workerRoot;
          init = "qemu/worker-init.sh";
          generated = generatedOf rendered.machines.${machine.name};
          inherit (rendered.machines.${machine.name}) ctrlAltDelUnit;
        }
        // (
          if k0s == null then
            { }
          else
            {
              k0sPackage = k0s.package;
              k0sUnit = k0s.unit;
              k0sConfiguration = k0s.configuration;
              k0sBackupUnit = k0s.backupUnit;
              inherit (k0s) nameHolderUnit pvcBackupUnit retainUnit;
            }
        ));

      runnerOf =
        machine: toplevel:
        build ({
          name = "microvm-${if isQemu machine then "qemu" else "nspawn"}-${machine.name}";
          args = [
            (
              if isQemu machine then
                ./scripts/qemu/build-runner.sh
              else if rootOf machine == { } then
                ./scripts/build-runner.sh
              else
                ./build-root-runner.sh
            )
          ];
          scripts = ./scripts;
          inherit toplevel;
          machineName = machine.name;
          vcpu = toString machine.vcpu;
          memoryMiB = toString machine.memoryMiB;
          inherit (machine.network) mac;
          bridge = bridgeOf machine;
          volumes = lines (map (volume: volume.image) machine.volumes);
          shares = lines (
            map (
              { source, tag, readOnly, ... }:
              "${source}\t${tag}\t${if readOnly then "ro" else "rw"}"
            ) machine.shares
          );
          hardware = builtins.toJSON (hardwareOf machine);
        }
        // ifCard machine (card: { inherit (card) tap tapUp tapDown; })
        // ifQemuWorker machine { inherit workerRoot; }
        // rootOf machine
        # Another runner with the same hardware. The lab's kernel may have no vhost-net.
        // builtins.intersectAttrs { vhost = 1; } machine);

      closureInfoOf =
        machine: toplevel:
        build {
          name = "closure-info-${machine.name}";
          args = [ ./scripts/build-closure-info.sh ];
          __structuredAttrs = true;
          exportReferencesGraph.closure = [ toplevel ];
        };

      # A hypervisor's system. Its start script and its kernel are separate store paths, so that
      # systems with equal content have equal units and kernels.
      hypervisorOf =
        hypervisor:
        build ({
          name = "lab-hypervisor-${hypervisor.name}";
          args = [ ./hypervisor/build.sh ];
          files = ./hypervisor;
          start = ./hypervisor/start.sh;
          kernel = ./hypervisor/kernel;
        }
        // (
          if hasModules then
            { generated = generatedOf rendered.hypervisors.${hypervisor.name}; }
          else
            { }
        ));

      # One line for each file: its path below /etc, and its content in the store.
      generatedOf =
        { files, ... }:
        lines (
          builtins.attrValues (
            builtins.mapAttrs (path: text: "${path} ${builtins.toFile "generated" text}") files
          )
        );

      # As in `nix build --json`. Without string context an evaluation builds nothing. `outPath`
      # must not be an attribute, because Nix converts a set with it to a plain string in JSON.
      pathsOf = drv: {
        drvPath = builtins.unsafeDiscardStringContext drv.drvPath;
        outputs.out = builtins.unsafeDiscardStringContext drv.outPath;
      };

      # Adds the name of the machine to an evaluation error.
      inContextOf =
        machine: value:
        builtins.addErrorContext "while evaluating machine ${machine.name} of the site" (
          builtins.deepSeq value value
        );

      deploymentOf =
        machine:
        let
          k0s = k0sOf machine;
          toplevel = toplevelOf machine k0s;
        in
        inContextOf machine (
          pathsOf (runnerOf machine toplevel)
          // {
            toplevel = pathsOf toplevel;
            closureInfo = pathsOf (closureInfoOf machine toplevel);
            hardware = builtins.hashString "sha256" (builtins.toJSON (hardwareOf machine));
            # A QEMU guest of the lab has no Nix and cannot switch its system.
            liveSwitch = !(isQemu machine);
            inherit packages;
          }
          // (if k0s == null then { } else { k0s = k0s.facts; })
        );
    in
    {
      pulumiMicrovm = {
        version = 1;
        machines = builtins.mapAttrs (_: deploymentOf) siteData.machines;
        hypervisors = builtins.mapAttrs (
          _: hypervisor:
          pathsOf (hypervisorOf hypervisor)
          // {
            inherit packages;
            bootHash = builtins.hashFile "sha256" ./hypervisor/kernel;
            # A lab's host keeps its logins and routes with each system.
            access.network =
              if hasModules then
                rendered.hypervisors.${hypervisor.name}.access
              else
                {
                  inherit (hypervisor) bridge;
                  card = hypervisor.nic;
                  addresses = [ hypervisor.hostIp ];
                  routes = [ "0.0.0.0/0" ];
                };
          }
        ) (siteData.hypervisors or { });
      };
    };
}
