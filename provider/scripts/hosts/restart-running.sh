# needs: lib
# Prints `running` while restart-lock.sh holds its lock, and else `idle`. Only reads.
# p_stack: a digest of the stack's name
read_parameters
lock=$RUN/locks/restart-$p_stack
if [ ! -e "$lock" ] || flock -n -s "$lock" true; then echo idle; else echo running; fi
finish
