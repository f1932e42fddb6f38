#!/bin/sh
# A full box on a machine of 512 MB that also runs systemd, its journal and sshd, and swaps to zram.
memory() { awk -v name="$1:" '$1 == name { print $2 * 1024 }' /proc/meminfo; }
systemctl start ssh
soon says '/dev/zram0 .*' cat /proc/swaps
says '.*memory.*' cat /sys/fs/cgroup/cgroup.controllers
ok "the system has $(mb "$(memory MemTotal)"), of which $(mb "$(memory MemAvailable)") are available, and $(mb "$(memory SwapTotal)") of zram"

install -m 600 /job/site.key .
REDISCLI_AUTH=$(atoll secret --password site.key)
export REDISCLI_AUTH port=7000
systemd-run -u box atoll up --join 127.0.0.1 --secret-file /data/site.key --bind 127.0.0.1 --dir /data/box
soon says '.*run atoll found.*' journalctl -u box -o cat
atoll found --dir box
soon says OK cli set hello world
process=$(field process_id)
says machine field maxmemory_source

survives() {
  nothing_killed
  says "$process" field process_id
  says 'SSH-.*' bash -c 'head -n 1 </dev/tcp/127.0.0.1/22'
  ok "$1; the node's peak is $(mb "$(awk '/^VmHWM/ { print $2 * 1024 }' "/proc/$process/status")"); $(mb "$(memory MemAvailable)") are available, and $(mb $(($(memory SwapTotal) - $(memory SwapFree)))) in zram"
}
# These values do not compress, so zram gains nothing from them.
fill() {
  head -c 16000 /dev/urandom | tr '\0' x |
    redis-benchmark -p $port -a "$REDISCLI_AUTH" -q -c 1 -P 16 -r 1000000000 -n "$1" -x set key:__rand_int__ >/dev/null
}
while_writing() {
  cli eval "for i = 1, 200 do redis.call('del', redis.call('randomkey')) end" 0
  fill_up && says "$@"
}

fill_up
survives "refuses writes at $(mb "$(field used_memory)")"

soon says 0 field aof_rewrite_in_progress
cli bgrewriteaof
soon while_writing 0 field aof_rewrite_in_progress
says ok field aof_last_bgrewrite_status
survives "a rewrite"

mkdir backups
(atoll backup 127.0.0.1:$port backups --secret-file site.key --work-dir work && echo 0 || echo 1) >backup.log 2>&1 &
soon while_writing '[01]' cat backup.log
says 0 cat backup.log
survives "a backup"
