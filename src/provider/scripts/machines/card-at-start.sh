# needs: card
# For tap-up and tap-down of a runner: `join` or `leave`, and the arguments of join_network.
action=$1
shift
case $action in
  join) join_network "$@" ;;
  leave) leave_network "$@" ;;
esac
