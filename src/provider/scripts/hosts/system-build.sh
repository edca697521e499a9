# needs: begin realise
# Keeps the host's next system until it is switched to, and builds it before if necessary.
# p_copied: what was copied to this host: the system, or its derivation
# p_build_seconds: time limit of the build
lock 5 built-system
working
case $p_copied in *.drv) status "building on the host" ;; esac
# A GC root until the next boot. The switch adds a lasting one.
realise --add-root "$RUN/built-system" "$p_copied"
forget_expected host.system
finish
