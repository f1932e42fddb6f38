/** The part of `finding-remedies.ts` that applies only to deployments with sentinels. */

export const sentinelRemedies = {
  "spread-sentinels": "Run three sentinels, on three machines.",
  "monitor-primary":
    "Run `SENTINEL MONITOR {group} HOST PORT QUORUM` there, with the primary's address.",
  "monitor-afresh":
    "If this persists, run `SENTINEL REMOVE {group}` and then `SENTINEL MONITOR {group} HOST PORT {quorum}` with the \
real primary's address on each sentinel that is wrong. That resets its other settings for this primary.",
  "set-auth-pass":
    "If the servers have a password, it must be the same on all, and each sentinel needs it: \
`SENTINEL SET {group} auth-user NAME auth-pass PASSWORD`. \
Unless you have created a user for sentinels, the name is default.",
  "set-sentinel-pass":
    "Give all sentinels the same login, and run `SENTINEL CONFIG SET sentinel-user NAME` and \
`SENTINEL CONFIG SET sentinel-pass PASSWORD` on each. A sentinel without a password may be in protected mode.",
  "lower-quorum": "If there are no others, run `SENTINEL SET {group} quorum {count}` on each.",
  "connect-sentinels":
    "Start the missing sentinels. \
They find each other through the primary, if they use the same name and may use its channel __sentinel__:hello.",
  "restore-sentinels":
    "A leader needs the quorum, and the majority of all sentinels that it has ever seen.",
  "align-sentinels": "Give each the same value with `SENTINEL SET {group} {setting} VALUE`.",
  "await-tilt-end":
    "TILT mode ends 30 s after the last jump of the clock or pause of the process. \
If it returns, look at the machine's load.",
  "renew-sentinel-id":
    "If a file was copied, stop that sentinel, delete the line that begins with `sentinel myid`, and start it.",
  "reset-sentinels":
    "To make the sentinels forget an address for good, run `SENTINEL RESET {group}` on each, 30 s apart, \
but only while the primary is running.",
  "check-listening": "Look at firewalls, and at its bind, protected-mode and TLS settings.",
  "check-announcement":
    "If this persists, look at the address that it announces, and at its access to the primary.",
  "announce-addresses":
    "Use addresses that all machines reach in `sentinel monitor`, `sentinel announce-ip`, \
`replicaof` and `replica-announce-ip`, and restart the processes whose files you have changed.",
  "force-sentinel-failover":
    "After a failed attempt, sentinels may wait for twice the failover-timeout. \
`SENTINEL FAILOVER {group}` does not wait.",
  "restore-commands": "Remove `rename-command` from its configuration file, and restart it.",
  "tell-renamed-commands":
    "If the command has the same new name on all servers, you can instead run \
`SENTINEL SET {group} rename-command OLD NEW` on each sentinel, \
and check with `atoll sentinel check {sentinel} --renamed OLD=NEW`.",
  "allow-failover-commands": "Allow it there with `ACL SETUSER {user} {rules}`.",
  "share-replica-user":
    "Every server, the primary too, needs the same users, because each may become a replica.",
  "give-config-file": "Start it with a writable configuration file in a writable directory.",
  "await-demotion": "The sentinels should make it a replica within seconds.",
  "raise-priority": "If that is not intended, run `CONFIG SET replica-priority 100` there.",
  "await-discovery":
    "The primary does have replicas. Sentinels learn of them within 10 s if they can log in to it. \
If the replicas announce host names, run `SENTINEL CONFIG SET resolve-hostnames yes` on each sentinel.",
  "start-first-replica":
    "Start an empty server with `replicaof {host} {port}`. \
If there is a replica already, its log says why it cannot connect.",
  "follow-primary": "Run `REPLICAOF {host} {port}` there, which replaces its data.",
} as const;
