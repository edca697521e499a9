# needs: begin
# Builds derivations that were copied to this host. p_build_seconds: time limit of the build.
EXPECTED=$RUN/expected

# forget_expected KEY: removes the temporary GC roots of closure-expect.sh.
forget_expected() {
  if [ -d "$EXPECTED/$1" ]; then rm -r "${EXPECTED:?}/$1"; fi
}

# require_copied PATH...: the provider copies them again after this error.
require_copied() {
  for copied do
    nix-store --check-validity "$copied" 2>/dev/null || fail_collected "$copied"
  done
}

fail_collected() {
  fail collected "$1 is not in the host's Nix store: its garbage collector has deleted it" \
    "Run up again."
}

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
  if [ "$1" = --add-root ]; then shift 2; fi
  require_copied "$@"
  fail operation "the build failed on the host: $(first_error)"
}

# Prints Nix's first error. Its indented lines have the end of the build log. The errors after it
# only name the derivations that depend on the failed one. Without an error, prints the last lines.
first_error() {
  awk '/^[^ ]/ && found { exit } /^error:/ { found = 1 } found { $1 = $1; print }' "$errors" |
    grep . || tail -n 8 "$errors"
}
