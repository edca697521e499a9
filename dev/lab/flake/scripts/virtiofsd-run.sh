#!/bin/bash
# Replaces the virtiofsd of a systemd-nspawn guest, which gets its shares as bind mounts. Only its
# timing is imitated: microvm.nix's supervisord takes a second or more to stop, and the stop of
# microvm-set-booted@NAME waits for it.
trap 'sleep 1; exit 0' TERM
systemd-notify --ready
sleep infinity &
wait
