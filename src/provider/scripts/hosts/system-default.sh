# needs: begin system
# Makes the running, confirmed system the default of the next boot. Sets the profile first, because
# a boot loader has entries only for the generations of the profile. p_toplevel
KEPT_GENERATIONS=5

install_boot_entries() {
  run_switch "$p_toplevel" boot
  [ "$code" = 0 ] || fail operation \
    "$p_toplevel runs, but is not the default boot entry: $(meaning "$code"): $(switch_lines)" \
    "Check the boot loader (is /boot full?), then run up again."
}

# microvm.nix installs the owner's VMs with `updateFlake` once, and makes no GC root for them. Only
# an old generation then keeps their systems. These are the roots that its command `microvm` makes.
root_other_vms() {
  for link in "$MICROVMS"/*/current; do
    [ -L "$link" ] || continue
    vm=$(basename "${link%/current}")
    [ ! -L "$GCROOTS/microvm/$vm" ] || continue
    journal "adding GC roots for the VM $vm"
    mkdir -p "$GCROOTS/microvm"
    set_link "$GCROOTS/microvm/booted-$vm" "$MICROVMS/$vm/booted"
    set_link "$GCROOTS/microvm/$vm" "$link"
  done
}

# Deletes our own old generations and their boot entries, so that Nix can collect their systems.
# Call it after the default has changed: until then, any of them may be the default.
delete_old_generations() {
  booted=$(readlink -f "$SYSTEMS/booted-system" || true)
  old=$(list_own_generations | head -n "-$KEPT_GENERATIONS" | while read -r number system; do
    case $system in
      "$p_toplevel" | "$previous" | "$booted") ;;
      *) printf ' %s' "$number" ;;
    esac
  done)
  [ -n "$old" ] || return 0
  root_other_vms
  journal "deleting our old generations of the system:$old"
  # shellcheck disable=SC2086
  nix-env --profile "$PROFILES/system" --delete-generations $old ||
    fail operation "nix-env could not delete the old generations$old" "Run up again."
  install_boot_entries
}

make_default() {
  require_ours "$record" "the NixOS system of this host"
  read_trial
  case $phase in
    # The system ran already. A trial is recorded, so that the boot loader is updated in the next
    # run if this one crashes after it has set the profile.
    none)
      new=$p_toplevel
      previous=$(readlink -f "$PROFILES/system" || true)
      previous=${previous:-$new}
      trial_boot=$(this_boot)
      ;;
    confirmed) ;;
    # The site does not want the requested boot any more. A login has reached the running system.
    booting)
      [ "$trial_boot" = "$(this_boot)" ] || fail operation \
        "the boot of $new is not confirmed yet; the default was not changed" "Run up again."
      bootctl set-oneshot "" >/dev/null 2>&1 || true ;;
    *) fail operation "the trial of $new is not over ($phase); the default was not changed" \
      "Run up again." ;;
  esac
  [ "$(current_system)" = "$p_toplevel" ] ||
    fail operation "$(current_system) runs, not $p_toplevel"
  [ "$phase" = confirmed ] || put_trial confirmed
  set_profile "$p_toplevel"
  status "making it the default of the next boot"
  journal "making $p_toplevel the default of the next boot"
  install_boot_entries
  delete_old_generations
  remove_files "$rolled_back" "$trial"
  remove_files "$roots/previous"
}

lock 5 system
working
make_default
finish
