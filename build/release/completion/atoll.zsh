#compdef atoll
# The options of the tools come from their help.
local -a subcommands=(@SUBCOMMANDS@)
local -a directives=(@DIRECTIVES@)
if ((CURRENT == 2)); then
  compadd -- $subcommands --help --version
elif [[ $words[2] == help ]]; then
  compadd -- $subcommands
elif [[ $words[2] == cluster ]] && ((CURRENT == 3)); then
  compadd -- $($words[1] cluster help 2>/dev/null | grep -oE '^  [a-z][a-z-]+')
elif [[ $PREFIX != -* ]]; then
  [[ $words[2] == sentinel ]] && ((CURRENT == 3)) && compadd check
  _files
elif [[ "$words[2,3]" == "sentinel check" ]]; then
  compadd -- $($words[1] sentinel check --help 2>&1 | grep -oE -- '--[a-z][a-z0-9-]*')
elif [[ $words[2] == (server|sentinel) || " $words[2,CURRENT-1] " == " up"*" -- "* ]]; then
  compadd -- --${^directives}
elif (($subcommands[(Ie)$words[2]])); then
  compadd -- $($words[1] $words[2] --help 2>&1 | grep -oE -- '--[a-z][a-z0-9-]*')
fi
