# needs: facts
# Prints the SHA-256 of a backup. Changes nothing. p_cluster p_name
read_parameters
file=$STATE/backups/$p_cluster/$p_name
[ -f "$file" ] || fail operation "there is no backup $p_name of $p_cluster"
digest=$(sha256sum <"$file")
fact sha256 "${digest%% *}"
finish
