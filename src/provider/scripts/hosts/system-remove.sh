# needs: begin system
# Removes the ownership record and the GC roots of the host's system. The system itself stays.

# True if the host has rebooted into its previous system. That ends a trial, but leaves its file.
has_booted_previous() {
  [ "$trial_boot" != "$(this_boot)" ] && [ "$(current_system)" = "$previous" ]
}

forget_system() {
  [ -e "$record" ] || return 0
  require_ours "$record" "the NixOS system of this host"
  read_trial
  if [ "$phase" != none ]; then
    has_booted_previous || fail operation "the trial of $new is not over ($phase)" \
      "Run up first, or wait until the host has rolled back."
    set_profile "$previous"
  fi
  journal "removing the record of the NixOS system"
  remove_files "$roots/toplevel" "$roots/previous" "$trial" "$rolled_back" "$RUN/built-system"
  [ ! -d "$roots" ] || rmdir "$roots"
  remove_files "$own_generations" "$record"
}

lock 5 system
working
forget_system
leave_no_log
finish
