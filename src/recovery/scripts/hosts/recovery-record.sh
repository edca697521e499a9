# needs: lib
# Reads, writes or removes a record of recoveries: recovery/observation/record.ts.
# p_stack: the end of its file name; p_action: read, write or remove; p_record: one line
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
