# needs: closure realise
# Builds derivations that were copied to this host, and sets GC roots for store paths.
# p_name p_record
# p_former_name: the name whose roots these replace, or empty
# p_roots: pairs of `key path`
# p_derivations: derivations to build first, or empty
# p_build_seconds: time limit of the build

# Lists of store paths are split into words below. A store path can contain a `?`, which must not
# match file names.
set -f

# Written before the build, which continues after a cancellation. The cancelled run then finds the
# record and adds the closure to the state.
record_closure() {
  mkdir -p "$STATE/closures"
  write_file "$record" 0644 "$p_record"
}

build_closure() {
  [ -n "$p_derivations" ] || return 0
  status "building on the host"
  # Store paths contain no white space.
  # shellcheck disable=SC2086
  realise $p_derivations
}

set_roots() {
  mkdir -p "$directory"
  chmod 0755 "$GCROOTS/pulumi-microvm" "$directory"
  # shellcheck disable=SC2086
  set -- $p_roots
  rooted=
  while [ $# -ge 2 ]; do
    require_copied "$2"
    if [ "$(readlink "$directory/$1" || true)" != "$2" ]; then
      journal "adding GC root $p_name/$1 for $2"
      set_link "$directory/$1" "$2"
    fi
    rooted="$rooted $2"
    shift 2
  done
  # A collection that runs already has not seen the new roots. This tells it to keep the paths.
  # shellcheck disable=SC2086
  nix-store --option substitute false --realise $rooted >/dev/null 2>&1 || require_copied $rooted
  forget_expected "$p_name"
}

# Removes the roots of the former name, unless another stack uses that name. The VM's own GC roots
# keep what it still runs.
drop_former() {
  [ -n "$p_former_name" ] || return 0
  former=$STATE/closures/$p_former_name.json
  [ -e "$former" ] || return 0
  lock 6 "closure.$p_former_name"
  working
  if is_ours "$former"; then drop_closure "$p_former_name"; fi
}

lock 5 "closure.$p_name"
working
require_ours "$record" "closure $p_name"
record_closure
build_closure
set_roots
drop_former
finish
