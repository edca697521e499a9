# shellcheck shell=bash
# Precedes the daily check in its sandbox: run.ts. PATH has only programs that work on local text.
# So bash finds no other one, and asks the test for what that program prints and returns.

command_not_found_handle() {
  local input='' answer is_discarded=false
  # jq leaves its input to the loop around it, if it has another source.
  if [[ $1 != jq || ($2 != --null-input && ! -f ${*: -1}) ]]; then
    IFS= read -r -N 9999999 input || true
  fi
  [[ ! /dev/stdout -ef /dev/null ]] || is_discarded=true
  exec 9<>"/dev/tcp/127.0.0.1/$SANDBOX_PORT"
  printf '%s\0' "$#" "${has_limit:-false}" "$is_discarded" "$input" "${RESTIC_REPOSITORY:-}" \
    "${RESTIC_PASSWORD:-}" "$@" >&9
  IFS= read -r -N 9999999 -u 9 answer || true
  eval "$answer"
}

timeout() {
  local has_limit=true
  "${@:2}"
}
