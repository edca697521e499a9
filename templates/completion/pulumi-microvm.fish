# Completes `pulumi-microvm` and `npx pulumi-microvm` in fish.
function __pulumi_microvm
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    test "$words[1]" = npx; and set -e words[1]
    # npx is slow, and would ask the registry outside a project.
    set -l directory $PWD
    while test -n "$directory"; and not test -x "$directory/node_modules/.bin/pulumi-microvm"
        set directory (string replace -r '/[^/]*$' '' -- $directory)
    end
    set -l program $words[1]
    test -n "$directory"; and set program $directory/node_modules/.bin/pulumi-microvm
    type -q $program; or return
    set -l lines ($program complete -- $words[2..] "$current" 2>/dev/null)
    if test "$lines" = :files
        __fish_complete_path "$current"
    else
        string replace ' ' \t -- $lines
    end
end
complete -c pulumi-microvm -f -a '(__pulumi_microvm)'
complete -c npx -n '__fish_seen_subcommand_from pulumi-microvm' -f -a '(__pulumi_microvm)'
