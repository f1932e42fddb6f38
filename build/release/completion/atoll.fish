# Completion of atoll for fish. The options of the tools come from their help.
function __atoll_words
    set -l words (commandline -opc)
    set -l subcommands @SUBCOMMANDS@
    set -l directives @DIRECTIVES@
    if test (count $words) -eq 1; or test $words[2] = help
        printf '%s\n' $subcommands
    else if test "$words[2..-1]" = cluster
        atoll cluster help 2>/dev/null | string replace -rf '^  ([a-z][a-z-]+).*' '$1'
    else if not string match -q -- '-*' (commandline -ct)
        test "$words[2..-1]" = sentinel; and echo check
        __fish_complete_path (commandline -ct)
    else if test "$words[2..3]" = 'sentinel check'
        atoll sentinel check --help 2>&1 | string match -ra -- '--[a-z][a-z0-9-]*'
    else if contains -- $words[2] server sentinel; or string match -q -- 'up* -- *' "$words[2..-1] "
        printf '--%s\n' $directives
    else if contains -- $words[2] $subcommands
        atoll $words[2] --help 2>&1 | string match -ra -- '--[a-z][a-z0-9-]*'
    end
end
complete -c atoll -f -a '(__atoll_words)'
