#!/bin/sh
# A full box on a machine of 512 MB. The other two boxes only help to found the site, and then leave it the memory.
says 'SwapTotal: +0 kB' cat /proc/meminfo
install -m 600 /job/site.key .
REDISCLI_AUTH=$(atoll secret --password site.key)
export REDISCLI_AUTH
found_site() {
  for first in 7000 7010 7020; do
    atoll up --join 127.0.0.1:7000,127.0.0.1:7010,127.0.0.1:7020 --secret-file site.key --bind 127.0.0.1 \
      --shards 1 --replicas "$1" --dir box-$first --port $first >box-$first.log 2>&1 &
    echo $! >box-$first.pid
  done
}
found_site 0
export port=7000
soon says OK cli set hello world
atoll down --dir box-7010
atoll down --dir box-7020
process=$(field process_id)
says machine field maxmemory_source

survives() {
  nothing_killed
  says "$process" field process_id
  ok "$1; the node's peak is $(mb "$(awk '/^VmHWM/ { print $2 * 1024 }' "/proc/$process/status")")"
}
# Replaces some values, so that a snapshot meets changes.
churn() {
  cli eval "for i = 1, 200 do redis.call('del', redis.call('randomkey')) end" 0
  fill_up
}
while_writing() { churn && says "$@"; }

fill_up
survives "refuses writes at $(mb "$(field used_memory)") of $(mb "$(field total_system_memory)")"

soon says 0 field aof_rewrite_in_progress
rewrites=$(field aof_rewrites)
cli bgrewriteaof
soon while_writing 0 field aof_rewrite_in_progress
[ "$(field aof_rewrites)" -gt "$rewrites" ]
says ok field aof_last_bgrewrite_status
survives "a rewrite"

mkdir backups
(atoll backup 127.0.0.1:$port backups --secret-file site.key --work-dir work && echo 0 || echo 1) >backup.log 2>&1 &
soon while_writing '[01]' cat backup.log
says 0 cat backup.log
atoll backup --check backups
survives "a backup"

# A real replica would need the memory again. This one drops the snapshot, and prints the writes that follow.
redis-cli -p $port --replica >replica.out 2>replica.log &
soon while_writing '.*state=online.*' field slave0
soon while_writing '[1-9][0-9]*' grep -ci '^"del","key:' replica.out
[ "$(field total_net_repl_output_bytes)" -gt $(($(cli dbsize) * 4000 * 9 / 10)) ]
survives "a replica's synchronization"

# Now the box is a replica. A real primary would need the memory again, so a stand-in sends what this one has saved.
keys=$(cli dbsize) full=$(field used_memory)
says OK cli save
mv box-7000/7000/dump.rdb full.rdb
atoll down --dir box-7000
wait
rm -r box-* backups
found_site 2
soon says OK cli -c set hello world
export port=7010
soon says up field master_link_status
primary=$(field master_port) process=$(field process_id)
# An orderly stop would make this box the primary.
others=$(for first in 7000 7020; do cat box-$first.pid && port=$first field process_id; done)
# shellcheck disable=SC2086
kill -9 $others

# Answers a replica's handshake, and sends the snapshot. Then it sets the key $1.
answer() {
  while read -r word; do
    case $word in
      PING* | AUTH* | REPLCONF*) printf '+OK\r\n' ;;
      CLUSTER*) printf -- '-ERR no ID\r\n' ;;
      PSYNC*) break ;;
    esac
  done
  printf '+FULLRESYNC %s 0\r\n$%s\r\n' "$(openssl rand -hex 20)" "$(wc -c <full.rdb)"
  cat full.rdb
  # shellcheck disable=SC2016
  printf '*3\r\n$3\r\nSET\r\n$%s\r\n%s\r\n$1\r\n1\r\n' ${#1} "$1"
  cat >/dev/null
}
# The replica ends with the snapshot and the key $1, and nothing else.
receive() {
  mkfifo "$1.in" "$1.out"
  answer "$1" >"$1.out" <"$1.in" &
  openssl s_server -quiet -accept "127.0.0.1:$primary" -cert /job/node.pem <"$1.out" >"$1.in" &
  soon says "$1" cli keys "$1"
  says $((keys + 1)) cli dbsize
  [ "$(field used_memory)" -gt $((full * 95 / 100)) ]
  soon says 0 field aof_rewrite_scheduled
  soon says 0 field aof_rewrite_in_progress
  says ok field aof_last_bgrewrite_status
  kill $!
}
receive old
survives "as an empty replica, it receives $(mb "$(field used_memory)")"
receive new
survives "as a full replica, it receives as much again"
