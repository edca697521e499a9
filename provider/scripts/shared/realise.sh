# needs: begin
# Builds derivations that were copied to this host. p_build_seconds: time limit of the build.

# realise [--add-root LINK] DERIVATION...: skips what is already built. A build that was stopped
# starts again later. The daemon has the host's proxy and certificates, but root's Nix does not use
# it by default.
realise() {
  if [ -S /nix/var/nix/daemon-socket/socket ]; then export NIX_REMOTE=daemon; fi
  code=0
  timeout --foreground "$p_build_seconds" nix-store --realise --no-build-output "$@" \
    >/dev/null || code=$?
  case $code in
    0) return 0 ;;
    124) fail operation "the build on the host did not finish within $p_build_seconds s" \
      "Increase buildTimeout of the hypervisor, or build on your machine (build: operator)." ;;
  esac
  fail operation "the build failed on the host: $(first_error)"
}

# Prints Nix's first error. Its indented lines have the end of the build log. The errors after it
# only name the derivations that depend on the failed one. Without an error, prints the last lines.
first_error() {
  awk '/^[^ ]/ && found { exit } /^error:/ { found = 1 } found { $1 = $1; print }' "$errors" |
    grep . || tail -n 8 "$errors"
}
