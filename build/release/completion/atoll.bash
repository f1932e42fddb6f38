# Completion of atoll for bash. The options of the tools come from their help.
_atoll() {
  local program=$1 current=$2 subcommand=${COMP_WORDS[1]} words=
  local subcommands='@SUBCOMMANDS@'
  local directives='@DIRECTIVES@'
  if ((COMP_CWORD == 1)); then
    words="$subcommands --help --version"
  elif [[ $subcommand == help ]]; then
    words=$subcommands
  elif [[ $subcommand == cluster ]] && ((COMP_CWORD == 2)); then
    words=$("$program" cluster help 2>/dev/null | grep -oE '^  [a-z][a-z-]+')
  elif [[ $subcommand == sentinel && $current == ch* ]] && ((COMP_CWORD == 2)); then
    words=check
  elif [[ $current != -* ]]; then
    words=
  elif [[ $subcommand == sentinel && ${COMP_WORDS[2]} == check ]]; then
    words=$("$program" sentinel check --help 2>&1 | grep -oE -- '--[a-z][a-z0-9-]*')
  elif [[ $subcommand == server || $subcommand == sentinel || " ${COMP_WORDS[*]:1:COMP_CWORD-1} " == " up"*" -- "* ]]; then
    words="--${directives// / --}"
  elif [[ " $subcommands " == *" $subcommand "* ]]; then
    words=$("$program" "$subcommand" --help 2>&1 | grep -oE -- '--[a-z][a-z0-9-]*')
  fi
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current")
}
complete -o default -F _atoll atoll
