# needs: data
# Gives a backup as it is. p_cluster p_name
read_parameters
file=$STATE/backups/$p_cluster/$p_name
[ -f "$file" ] || fail operation "there is no backup $p_name of $p_cluster"
give cat "$file"
finish
