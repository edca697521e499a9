# Completes `pulumi-microvm` and `npx pulumi-microvm` in zsh.
_pulumi_microvm() {
  local directory=$PWD program
  local -a given=("${(@Q)words[1,CURRENT]}") lines
  [[ $given[1] != npx ]] || shift given
  if [[ $#given -lt 2 || $given[1] != *pulumi-microvm ]]; then
    _default
    return
  fi
  # npx is slow, and would ask the registry outside a project.
  until [[ -z $directory || -x $directory/node_modules/.bin/pulumi-microvm ]]; do
    directory=${directory%/*}
  done
  program=${directory:+$directory/node_modules/.bin/pulumi-microvm}
  lines=(${(f)"$(${program:-$given[1]} complete -- "${(@)given[2,-1]}" 2>/dev/null)"})
  if [[ $lines == :files ]]; then
    compset -P '-*='
    _files
  else
    lines=("${(@)lines/ /:}")
    _describe pulumi-microvm lines
  fi
}
(( $+functions[compdef] )) || { autoload -Uz compinit && compinit }
compdef _pulumi_microvm pulumi-microvm
compdef -n _pulumi_microvm npx
