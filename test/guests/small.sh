#!/bin/sh
# A full box on a machine of 512 MB. The other two boxes only help to found the site, and then leave it the memory.
says 'SwapTotal: +0 kB' cat /proc/meminfo
atoll secret >site.key
REDISCLI_AUTH=$(atoll secret --password site.key)
export REDISCLI_AUTH
for first in 7000 7010 7020; do
  atoll up --join 127.0.0.1:7000,127.0.0.1:7010,127.0.0.1:7020 --secret-file site.key --bind 127.0.0.1 \
    --shards 1 --replicas 0 --dir box-$first --port $first >box-$first.log 2>&1 &
done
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
