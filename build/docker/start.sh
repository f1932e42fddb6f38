#!/bin/sh
# Starts every program of Atoll in the image. If it runs as root, it chooses the user that fits
# /data, and continues as that user: see docs/reference/packages.md.
set -eu

programs=/usr/local/lib/atoll
default_id=65532
name=${0##*/}

case "$name:${1-}" in
  atoll-entrypoint:* | *-server:* | atoll:server | atoll:up) may_change_owners=yes ;;
  *) may_change_owners=no ;;
esac

# The entry point takes the arguments of atoll, or a program of the image with its arguments.
if [ "$name" != atoll-entrypoint ]; then
  set -- "$programs/$name" "$@"
else
  case "${1-}" in
    sh | bash | env | /bin/* | /usr/bin/* | /usr/local/bin/* | *.sh) ;;
    */*) set -- "$programs/atoll" "$@" ;;
    *)
      if [ -f "$programs/$1" ]; then
        name=$1
        shift
      else
        name=atoll
      fi
      set -- "$programs/$name" "$@"
      ;;
  esac
fi

listens_on() {
  grep -qs ":$(printf %04X "$1") 0*:0000 0A " /proc/net/tcp /proc/net/tcp6
}

# The health check of a container that has only a sentinel.
if [ "$*" = "$programs/atoll ping" ] && listens_on 26379 && ! listens_on 6379; then
  export ATOLL_PORT="${ATOLL_PORT-26379}"
fi

# The health check of a box. A socket that nobody listens on may be left from a box that was killed.
if [ "$*" = "$programs/atoll ping" ] && grep -qs /atoll-box.sock /proc/net/unix; then
  for directory in /data /data/*; do
    [ ! -S "$directory/atoll-box.sock" ] || set -- "$programs/atoll" ping --dir "$directory"
  done
fi

if [ "$(id -u)" != 0 ] || [ "${ATOLL_KEEP_ROOT-}" = yes ]; then exec "$@"; fi

# Prints the server's files that pass the tests of `find` in the arguments. Other files are never
# touched, because someone may have mounted the wrong directory.
data_files() {
  find /data/ -mindepth 1 -maxdepth 2 \( -type f -o -type d \) \
    \( -name '*.rdb' -o -name '*.aof' -o -name '*.manifest' -o -name 'nodes*.conf' \
    -o -name appendonlydir \) "$@" 2>/dev/null || true
  # Everything in a box's directory belongs to the box, except for a mounted site.conf.
  if [ -f /data/atoll-data/atoll-box.json ]; then
    mounted=$(grep -o ' /data/atoll-data/site\.conf ' /proc/self/mountinfo | head -n 1 | tr -d ' ')
    find /data/atoll-data \( -type f -o -type d \) ! -path "$mounted" "$@" 2>/dev/null || true
  fi
}

# Keep the groups from `--group-add`, but drop the root group.
groups=$(id -G | tr ' ' '\n' | grep -vx 0 | paste -sd, -)
if [ -n "$groups" ]; then groups=--groups=$groups; else groups=--clear-groups; fi

setpriv=setpriv
as_default_user() {
  "$setpriv" --reuid=$default_id --regid=$default_id "$groups" "$@"
}

default_user_fits() {
  as_default_user test -w /data &&
    data_files ! -user $default_id -print0 | as_default_user xargs -0 -r -I{} test -r {} -a -w {}
}

# With `--cap-drop ALL`, root cannot change its user, so try the setuid copy of setpriv. If that
# fails, as with `no-new-privileges`, continue as root without capabilities.
if ! as_default_user true 2>/dev/null; then
  setpriv=$programs/root-only/setpriv groups=--keep-groups
  if default_user_fits 2>/dev/null; then
    [ "${HOME-}" != ~root ] || HOME=~nonroot
    exec "$setpriv" --reuid=$default_id --regid=$default_id $groups --no-new-privs "$@"
  fi
  # 400 is NET_BIND_SERVICE.
  if grep -Eq '^CapPrm:.0*(400)?$' /proc/self/status && { [ $may_change_owners = no ] ||
    { [ -w /data ] && [ -z "$(data_files ! \( -readable -writable \) -print)" ]; }; }; then
    exec setpriv --no-new-privs "$@"
  fi
  echo "atoll: cannot give up root without the capabilities SETUID and SETGID. Start the container" \
    "as the owner of /data: --user $(stat -c %u:%g /data)" >&2
  exit 1
fi

has_only_settings() {
  [ -z "$(find "$1/" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name '*.conf' ! -name '*.acl')" ]
}

looks_like_volume() {
  [ -n "$(data_files -print)" ] || has_only_settings /data
}

uid=$default_id gid=$default_id
if ! default_user_fits; then
  owner=$(stat -c %u /data)
  if [ "$owner" != 0 ]; then
    uid=$owner gid=$(stat -c %g /data)
    [ "$gid" != 0 ] || gid=$uid
  fi
  # If this fails, as on NFS, the server says what it cannot read or write.
  if [ $may_change_owners = yes ]; then
    if [ "$owner" = 0 ] && looks_like_volume; then chown "$uid:$gid" /data || true; fi
    data_files ! -user "$uid" -execdir chown -h "$uid:$gid" {} +
  fi
fi

# A sentinel replaces its file, so it must be able to write that and the directory.
case "${1##*/} ${2-} $* " in
  *-sentinel" ${2-} $* ") file=${2-} ;;
  "atoll sentinel "*) file=${3-} ;;
  "atoll server "*" --sentinel "*) file=${3-} ;;
  *" --sentinel "*) file=${2-} ;;
  *) file= ;;
esac
user_can() {
  setpriv --reuid="$uid" --regid="$gid" "$groups" test "$@"
}
if [ "$file" != "${file%.conf}" ] && [ -f "$file" ] && [ ! -L "$file" ]; then
  directory=$(dirname "$(realpath -- "$file")")
  if ! user_can -w "$file" || ! user_can -w "$directory"; then
    owner=$(stat -c %u "$file")
    if [ "$owner" = 0 ]; then
      chown -h "$uid:$gid" "$file" || true
    else
      uid=$owner gid=$(stat -c %g "$file")
      [ "$gid" != 0 ] || gid=$uid
    fi
    # Only a directory that Docker or the image has made, never one like /etc.
    case "$(stat -c %u "$directory")" in
      0 | "$default_id")
        if has_only_settings "$directory" && ! user_can -w "$directory"; then
          chown "$uid:$gid" "$directory" || true
        fi
        ;;
    esac
  fi
fi

# Docker creates the directory of a mount for root. If it is empty and meant for the plain socket,
# the user gets it. /run itself stays with root, which keeps the copy of the secret there.
take_socket_directory() {
  directory=$(realpath -m -- "$(dirname -- "$1")")
  if [ "$directory" != /run ] && mountpoint -q "$directory" && ! user_can -w "$directory" &&
    [ -n "$(find "$directory" -maxdepth 0 -type d -user 0 -empty)" ]; then
    chown "$uid:$gid" "$directory" || true
  fi
}

# A mounted secret has the owner and the mode that it has outside. If the user cannot read it, the
# program gets a copy. Every later program, such as the health check, brings that up to date.
copy=/run/atoll-secret/site.key
origin=/run/atoll-secret/origin
copy_secret() {
  cmp -s "$origin" "$copy" && [ "$(stat -c %u "$copy")" = "$uid" ] && return
  install -o "$uid" -m 400 "$origin" "$copy.$$" && mv -f "$copy.$$" "$copy"
}
if [ "$1 ${2-}" = "$programs/atoll up" ]; then
  previous=
  for word; do
    shift
    case "$previous $word" in
      "--secret-file "*) file=$word ;;
      "$previous --secret-file="*) file=${word#*=} ;;
      *) file= ;;
    esac
    case "$previous $word" in
      "--plain-socket "*) take_socket_directory "$word" ;;
      "$previous --plain-socket="*) take_socket_directory "${word#*=}" ;;
    esac
    previous=$word
    if [ -f "$file" ] && ! user_can -r "$file" && install -d -m 755 "${copy%/*}" &&
      ln -sfn "$(realpath -s -- "$file")" "$origin" && copy_secret; then
      word=${word%"$file"}$copy
    fi
    set -- "$@" "$word"
  done
elif [ -f "$origin" ]; then
  copy_secret || true
  if [ "$(stat -L -c %h "$origin")" = 0 ]; then
    echo "atoll: the secret file was replaced outside of the container, which still sees the" \
      "old one. Restart the container." >&2
  fi
fi

# `atoll secret` stays root: it only prints, and must be able to read a mounted secret.
if [ "$1 ${2-}" = "$programs/atoll secret" ]; then exec "$@"; fi

[ "${HOME-}" != ~root ] || HOME=$(getent passwd "$uid" | cut -d: -f6)
exec setpriv --reuid="$uid" --regid="$gid" "$groups" --inh-caps=-all --no-new-privs "$@"
