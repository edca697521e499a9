# needs: ask-lan
# Prints who has the addresses and MACs, all side by side. Changes only the cache of neighbours.
#   used ADDRESS WHO   WHO: a MAC, `host` for this host, `routed` for a ping from behind a router
#   learned MAC PORT   a bridge has seen the MAC on this port within the last minute
# p_asked: addresses and MACs, separated by blanks

# A device with the MAC can have any address. The addresses that it had are asked again.
ask_mac() {
  bridge -s fdb show 2>/dev/null | awk -v mac="$1" '$1 == mac && / master / && !/permanent/ {
    for (i = 4; i < NF; i++) if ($i == "used" && split($(i + 1), age, "/") == 2 && age[2] < 60) {
      print "learned\t" mac "\t" $3
    }
  }'
  for known in $(ip -4 neighbour show | awk -v mac="$1" '$5 == mac { print $1 }'); do
    # A second flush could drop the answer to the first request.
    case " $p_asked " in *" $known "*) ;; *) ask_address "$known" & ;; esac
  done
  wait
}

read_parameters
for asked in $p_asked; do
  case $asked in
    ??:??:??:??:??:??) ask_mac "$asked" </dev/null & ;;
    *) ask_address "$asked" </dev/null & ;;
  esac
done
wait
finish
