# needs: backups
# Takes a backup from stdin. It gets its name only if it is complete. p_cluster p_name p_digest;
# p_keep: how many backups stay
read_parameters
prepare_backups
part=$(mktemp "$BACKUPS/.part.XXXXXX")
trap 'rm -f "$part"' EXIT
cat >"$part"
digest=$(sha256sum <"$part")
[ "${digest%% *}" = "$p_digest" ] || fail operation "only a part of the backup $p_name arrived"
sync "$part"
mv -fT "$part" "$BACKUPS/$p_name"
limit_backups
finish
