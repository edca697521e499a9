#!/bin/bash
# Builds the package k0s of a guest: bin/k0s starts the lab's stand-in with short waits, or a real
# k0s. Neither is in the Nix store, because they are too large to be copied to each host.
# shellcheck disable=SC2154 # the variables are the derivation's attributes
set -eu

mkdir -p "$out/bin"
if [ -n "$real" ]; then
  printf '#!/bin/sh\nexec %s "$@"\n' "$real" >"$out/bin/k0s"
else
  cat >"$out/bin/k0s" <<SCRIPT
#!/bin/sh
# For the programs of pods, which have no image.
export PATH="\$PATH:/usr/sbin:/usr/bin"
export LAB_K0S_VERSION=v$version
export LAB_K0S_POD_PROGRAMS=$programs
export LAB_K0S_RESYNC_SECONDS=1 LAB_K0S_LEASE_SECONDS=10 LAB_K0S_DEAD_MEMBER_SECONDS=20
exec $programs/k0s/k0s "\$@"
SCRIPT
fi
# For backups. NixOS has it from nixpkgs.
cat >"$out/bin/age" <<SCRIPT
#!/bin/sh
exec $programs/k0s/age "\$@"
SCRIPT
chmod 0755 "$out"/bin/*
