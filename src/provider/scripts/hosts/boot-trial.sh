# needs: system
# The unit pulumi-microvm-boot-trial of each system. If this boot is a trial and is not confirmed in
# time, it reboots the host. The host then boots its default, the previous system. The trial is
# recorded as rolled back, not as a failed boot: if the run was cancelled, nobody logged in.
p_nonce=boot-trial
p_operation=$p_nonce

end_unconfirmed_boot() {
  read_trial
  [ "$phase" = booting ] || return 0
  # The requested boot has not happened yet: this is the boot in which it was requested.
  [ "$trial_boot" != "$(this_boot)" ] || return 0
  tried=$new
  [ "$(current_system)" = "$tried" ] || return 0
  sleep "$trial_seconds"
  read_trial
  case $phase:$new in
    "booting:$tried")
      journal "the boot of $tried was not confirmed; rebooting into the previous system"
      trial_boot=$(this_boot)
      put_trial rolling-back || true
      systemctl reboot
      ;;
  esac
}

end_unconfirmed_boot
