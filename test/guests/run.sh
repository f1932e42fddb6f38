#!/bin/sh
# Runs /job/checks.sh in a guest, with these functions. The host reads the lines "ok:" and "exit:".
export PATH=/usr/sbin:/usr/bin HOME=/tmp
exec </dev/null >/dev/console 2>&1

ok() { echo "ok: $*"; }

# Runs a command. Fails unless it succeeds, and a whole line of its output matches the pattern.
says() (
  { set +x; } 2>/dev/null
  pattern=$1
  shift
  output=$("$@") && echo "$output" | tr -d '\r' | grep -Eqx -- "$pattern" && exit
  echo "$output" | tail -n 20
  exit 1
)

soon() (
  { set +x; } 2>/dev/null
  deadline=$(($(date +%s) + 120))
  until "$@"; do
    [ "$(date +%s)" -lt $deadline ] || exit 1
    sleep 3
  done
)

# The client is that of Redis, which starts faster under emulation.
cli() { redis-cli -e -p "${port:-6379}" "$@"; }
field() { cli info everything | tr -d '\r' | sed -n "s/^$1://p"; }
mb() { echo "$(($1 / 1048576)) MB"; }

# Writes values of 16 KB that compress to a quarter, until the server refuses or $1 are sent.
fill() {
  { head -c 4096 /dev/urandom; head -c 12000 /dev/zero; } | tr '\0' x |
    redis-benchmark -p "${port:-6379}" ${REDISCLI_AUTH:+-a "$REDISCLI_AUTH"} \
      -q -c 1 -P 16 -r 1000000000 -n "$1" -x set key:__rand_int__ >/dev/null
}
fill_up() { fill 1000000 2>&1 | grep OOM && [ "$(field used_memory)" -gt $((50 * 1048576)) ]; }
nothing_killed() { grep -x 'oom_kill 0' /proc/vmstat; }

(
  set -eux
  mkdir /data
  cd /data
  if command -v apt-get; then apt-get install -y /job/atoll.deb; else dpkg-deb -x /job/atoll.deb /; fi
  ok "Linux $(uname -rm): $(atoll --version)"
  # shellcheck source=/dev/null
  . /job/checks.sh
)
status=$?
if [ $status != 0 ]; then
  dmesg | tail -n 20
  find /data -name '*.log' -exec tail -v -n 30 {} +
  if command -v journalctl; then journalctl --no-pager -n 40; fi
fi
echo "exit: $status"
sleep 60
