# needs: lib enter
# The generation of a VM. A recovery raises it, so of two VMs with one address, the higher one is
# the successor. Hosts cannot log in to each other, so a guest tells it to all who ask: its sshd
# shows /etc/pulumi-microvm/generation as the banner of one user (microvm/guest.nix).

# recorded_generation VM: prints the generation in the records of its volumes. Without one, it is 0.
recorded_generation() {
  { echo 0; sed -n 's/.*"generation":\([0-9]\{1,15\}\).*/\1/p' "$STATE/volumes/$1".*.json; } \
    2>/dev/null | sort -n | tail -n 1
}

# publish_generation VM: writes it into the /etc share, and enters the directory of the VM.
publish_generation() {
  generation=$(recorded_generation "$1")
  enter_vm "$1"
  # The share can be that of an earlier VM of this name.
  [ "$generation" != 0 ] || [ -e ./etc/pulumi-microvm/generation ] || return 0
  make_entered etc
  make_entered pulumi-microvm
  echo "generation $generation" | put_new generation
  sync ./generation .
  enter_vm "$1"
}

# ask_generation ADDRESS: prints the generation of the guest there. It does not log in. An sshd
# without the banner has 0. Prints nothing if no sshd answers.
ask_generation() {
  said=$(timeout 10 ssh -F /dev/null -n -N -o BatchMode=yes -o ConnectTimeout=2 \
    -o PreferredAuthentications=none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null \
    -o GlobalKnownHostsFile=/dev/null -l pulumi-microvm-generation -- "$1" 2>&1) || true
  case $said in *'Permission denied ('*) ;; *) return 0 ;; esac
  printf '%s\ngeneration 0\n' "$said" | sed -n 's/^generation \([0-9]\{1,15\}\)$/\1/p' | head -n 1
}
