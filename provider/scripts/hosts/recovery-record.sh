# needs: lib
# Reads, writes or removes the record of a recovery that has begun: contract/recovery.ts.
# p_stack: a digest of the stack's name; p_action: read, write or remove; p_record: one line
read_parameters
file=$STATE/recovery.$p_stack
case $p_action in
  read) [ ! -e "$file" ] || printf 'record\t%s\n' "$(cat "$file")" ;;
  write)
    mkdir -p "$STATE"
    write_file "$file" 0600 "$p_record"
    ;;
  remove) remove_files "$file" ;;
esac
finish
