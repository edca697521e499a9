# Completes `pulumi-microvm` and `npx pulumi-microvm` in bash.
_pulumi_microvm() {
  local line=${COMP_LINE:0:COMP_POINT} directory=$PWD words program value
  COMPREPLY=()
  # COMP_WORDS is split at each `=` too. Without -r, a backslash protects a space.
  read -a words <<<"$line"
  [[ $line != *" " ]] || words+=("")
  [[ ${words[0]} != npx ]] || words=("${words[@]:1}")
  if [[ ${#words[@]} -lt 2 || ${words[0]} != *pulumi-microvm ]]; then
    compopt -o default
    return
  fi
  # npx is slow, and would ask the registry outside a project.
  until [[ -z $directory || -x $directory/node_modules/.bin/pulumi-microvm ]]; do
    directory=${directory%/*}
  done
  program=${directory:+$directory/node_modules/.bin/pulumi-microvm}
  while read -r value _; do
    if [[ $value == :files ]]; then compopt -o default; else COMPREPLY+=("${value#*=}"); fi
  done < <("${program:-${words[0]}}" complete -- "${words[@]:1}" 2>/dev/null)
}
complete -F _pulumi_microvm pulumi-microvm
complete -p npx &>/dev/null || complete -F _pulumi_microvm npx
