#!/bin/sh
# Provides what everything else requires: Node, npm's dependencies and the compiled program.
# Sourced by tools/run and lab/run in the checkout, with the cache's directory in `cache`.
: "${cache:?}"

# The versions of dev/lab/versions.ts.
NODE_VERSION=24.24.0
OLDEST_NODE_VERSION=22.23.3

# with_progress TITLE COMMAND...: runs a silent command, and prints a line every 10 s meanwhile.
with_progress() {
  (
    seconds=0
    while sleep 1 2>/dev/null && kill -0 $$ 2>/dev/null; do
      seconds=$((seconds + 1))
      [ $((seconds % 10)) -ne 0 ] || echo "  $1 ... $seconds s" >&2
    done
  ) >/dev/null 9>&- &
  progress=$!
  shift
  code=0
  "$@" || code=$?
  { kill "$progress" && wait "$progress"; } 2>/dev/null || true
  return "$code"
}

# Runs may overlap, but no two of them may run the same step at once.
lock() {
  mkdir -p "$cache"
  exec 9>"$cache/$1.lock"
  if command -v flock >/dev/null && ! flock -n 9; then
    echo "lab: another run holds the lock $cache/$1.lock; waiting up to 30 minutes" >&2
    with_progress waiting flock -w 1800 9
  fi
}

unlock() {
  exec 9>&-
}

# Puts Node on PATH, in front of an older major version, and for `test:oldest` of any other.
# Everything that the lab starts finds it there: jest, Pulumi's language host, the provider plugin.
ensure_node() {
  major=$(node -p 'process.versions.node.split(".")[0]' 2>/dev/null) || major=0
  if [ "${PULUMI_MICROVM_LAB_OLDEST:-}" = 1 ]; then
    NODE_VERSION=$OLDEST_NODE_VERSION
    [ "$major" -ne "${NODE_VERSION%%.*}" ] || return 0
  else
    [ "$major" -lt "${NODE_VERSION%%.*}" ] || return 0
  fi
  case "$(uname -s)-$(uname -m)" in
    Linux-x86_64) platform=linux-x64 ;;
    Linux-aarch64) platform=linux-arm64 ;;
    *)
      echo "lab: Node ${NODE_VERSION%%.*} or newer is required: https://nodejs.org/en/download" >&2
      exit 1
      ;;
  esac
  node_directory=$cache/node/$NODE_VERSION-$platform
  if [ ! -e "$node_directory" ]; then
    lock node
    [ -e "$node_directory" ] || install_node
    unlock
  fi
  PATH=$node_directory/bin:$PATH
}

# npm's package of the official build: it needs no download or script after the installation. It
# gets its name when it is complete and runs, so an interrupted installation never counts.
install_node() {
  echo "lab: installing Node $NODE_VERSION in $node_directory" >&2
  mkdir -p "$cache/node"
  # With the lock held, others are left by runs that were killed.
  if command -v flock >/dev/null; then rm -rf "$node_directory".*; fi
  partial=$(mktemp -d "$node_directory.XXXXXX")
  trap 'rm -rf "$partial"' EXIT
  with_progress "installing Node" npm install --prefix "$partial" --ignore-scripts --no-save \
    --no-package-lock --no-audit --no-fund --loglevel=error "node-$platform@$NODE_VERSION" >&2
  made=$partial/node_modules/node-$platform
  # Headers to compile modules with, and manuals.
  rm -rf "$made/include" "$made/share"
  "$made/bin/node" --version >/dev/null
  # Without flock another run may have been faster. Its copy is as good.
  mv -T "$made" "$node_directory" 2>/dev/null || [ -e "$node_directory" ]
  rm -rf "$partial"
  trap - EXIT
}

ensure_dependencies() {
  installed=node_modules/.package-lock.json
  if [ ! -e "$installed" ] || [ -n "$(find package-lock.json -newer "$installed")" ]; then
    echo "lab: npm ci" >&2
    # No dependency needs its script, and our own only compiles, which is the next step.
    with_progress "npm ci" npm ci --ignore-scripts --no-audit --no-fund --loglevel=error >&2
    touch "$installed"
  fi
}

# Sets PATH, installs what is missing, and compiles. $1: an option of tools/compile, or empty.
prepare_checkout() {
  # lab/install/nix.ts fills the second directory if the machine has no supported Nix, and
  # systemTools.ts the last one. The PATH of an ordinary user lacks sbin, which has mkfs.ext4.
  PATH=$PWD/node_modules/.bin:$cache/nix/bin:$PATH:/usr/sbin:/sbin:$cache/tools/bin
  PATH=${PULUMI_MICROVM_LAB_NEWEST:+$PULUMI_MICROVM_LAB_NEWEST/bin:}$PATH
  export PATH
  ensure_node
  lock "build-$(printf %s "$PWD" | cksum | cut -d ' ' -f 1)"
  ensure_dependencies
  with_progress compiling dev/tools/compile "$1"
  unlock
}
