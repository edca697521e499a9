# needs: lib
# Holds the lock of a stack's restarts until stdin ends. p_stack: a digest of the stack's name
read_parameters
mkdir -p "$RUN/locks"
exec 9>"$RUN/locks/restart-$p_stack"
# restart-running.sh takes the lock for a moment.
flock -w 1 9 || fail owned "another restart of this stack is running; nothing was changed" \
  "Wait until it has ended. If its machine has lost the network, that takes about 15 minutes."
# The repeated output lets TCP notice a client that is gone.
code=124
while [ "$code" = 124 ]; do
  status locked
  code=0
  timeout 10 cat >/dev/null 9>&- || code=$?
done
finish
