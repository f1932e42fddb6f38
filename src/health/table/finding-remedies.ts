/**
 * The templates of the remedies for the findings in `finding-causes.ts`. Each consists of whole sentences, and a
 * finding's advice is its remedies in their order. The operator replaces words such as SIZE and PASSWORD.
 */
import { sentinelRemedies } from "./finding-sentinel-remedies.ts";

const forAsking = {
  "check-address":
    "Check the process, the address, and whether it needs TLS. \
If there are other nodes, ask one of them: they may still be serving clients.",
  "assume-risk": "The state is unknown, which counts as a risk.",
  "allow-info":
    "To see them, the user needs the same password there, and the right that `ACL SETUSER NAME +info` gives.",
  "ask-with-rights":
    "Check again as a user with more permissions, from a machine that reaches all nodes.",
  "ask-from-inside":
    "Do not replace a node that is still running. \
Check again from a machine that reaches all nodes at the addresses that they announce.",
  "ask-sentinel": "Run `atoll status HOST:PORT` with the address of a sentinel.",
} as const;

const forServers = {
  "await-end": "Check again when that has finished.",
  "keep-setting":
    "If the server has a configuration file, `CONFIG REWRITE` keeps the change after a restart. \
Otherwise add the setting to the command that starts the server, or the next restart undoes it.",
  "check-processes": "Check the processes, their machines, and the network.",
  "stop-busy-script":
    "`SCRIPT KILL` ends a script that has not written yet, and `FUNCTION KILL` ends such a function.",
  "resume-clients": "Unless the pause is still needed, end it there with `CLIENT UNPAUSE`.",
  "abort-failover": "If the replica does not catch up, run `FAILOVER ABORT` on the primary.",
  "shrink-data": "Delete keys that you no longer need.",
  "raise-server-limit":
    "Raise the limit with `CONFIG SET maxmemory SIZE` there and on any replicas, if their machines have the memory.",
  "let-server-evict":
    "If the data is only a cache, \
`CONFIG SET maxmemory-policy allkeys-lru` lets the server delete the least recently used keys.",
  "check-folder": "The log says why. Check the free space and the permissions of the folder.",
  "make-rewrite-room": "Free disk space there. The disk should have room for twice the data.",
  "save-snapshot": "Then run `BGSAVE` there.",
  "rewrite-file": "Then run `BGREWRITEAOF` there.",
  "enable-append-only": "If the data matters, run `CONFIG SET appendonly yes` there.",
  "verify-deployment": "`atoll verify {address}` compares the copies and checks the files.",
  "show-hidden-series":
    "A clock has jumped, or a retention was shortened. \
`INFO hidden-series` shows the commands that bring the samples back.",
  "accept-versions":
    "That is fine during an upgrade or a migration. After a failover, newer commands may be missing.",
} as const;

const forReplication = {
  "start-nodes": "Start {nodes} again, or repair the network.",
  "protect-replicas":
    "But do not start a primary that has crashed without an append-only file: \
it may overwrite its replicas with old data, or empty them. A replica must take over first.",
  "restore-data": "If the files are lost, restore the data from a backup.",
  "promote-replica":
    "Only if you have made sure that no primary is running, run `REPLICAOF NO ONE` on {replica}. \
That loses any writes that it has not received.",
  "follow-successor":
    "Then run `REPLICAOF HOST PORT` with the new primary's address on the other replicas.",
  "await-forgetting": "A primary soon forgets a replica that is gone for good.",
  "await-backlog-end":
    "If it was removed on purpose, \
this warning ends after the number of seconds that `CONFIG GET repl-backlog-ttl` shows.",
  "add-replica": "Give each primary a replica on another machine.",
  "start-or-add-replica": "Start the nodes that are down, or add a replica on another machine.",
  "require-fewer-replicas":
    "To accept writes with fewer copies instead, run `CONFIG SET min-replicas-to-write {count}` there.",
  "spread-nodes":
    "That is fine for development. To survive a failure of the machine, spread them over several.",
  "read-replica-log": "If this persists, the replica's log says why it cannot synchronize.",
  "set-replica-login":
    "If its login is refused, run `CONFIG SET masteruser NAME masterauth PASSWORD` there. \
Unless you have created a user for replicas, the name is default.",
  "raise-backlog":
    "If it happens often, give the primary a larger backlog with `CONFIG SET repl-backlog-size SIZE`.",
  "check-replica-load": "Check the network, and the load on the replica's machine.",
  "copy-afresh":
    "A client may have deleted keys there. Stop the replica, move its snapshot and its append-only files away, \
and start it with `replica-read-only yes`, so that it copies all data.",
} as const;

const forClusters = {
  "await-election": "That usually takes seconds.",
  "recover-cluster":
    "If this lasts, run `atoll recover {address}`. It shows the recovery options, and asks before it gives up data.",
  "mind-confirmed-writes": "Without a majority, a recovery may lose even confirmed writes.",
  "remove-lost-node": "If a node is gone for good, remove it from the cluster.",
  "create-cluster":
    "Run `atoll cluster create ADDRESSES` with the addresses of all nodes, or add this node to a cluster.",
  "cover-slots": "Run `atoll cluster fix {address}`.",
  "finish-move":
    "If no slot migration is running, one was interrupted: `atoll cluster fix {address}` completes it.",
  "check-slots":
    "This is normal for a few seconds after a failover or a slot migration. \
If it persists, run `atoll cluster check {address}`.",
  "check-cluster-bus":
    "This is normal for a few seconds after a start or a failover. \
If it persists, check the network and the ports of the cluster bus.",
  "stop-one-side":
    "Stop the clients of one side, save its data if it matters, and then repair the network between the nodes.",
  "permit-takeover":
    "Unless that is intended, run `CONFIG SET cluster-replica-no-failover no` on {replicas}.",
  "let-replicas-vote":
    "For automatic failover, add a witness. \
With two replicas, you can instead run `CONFIG SET cluster-replicas-vote yes` on all nodes, if they run Atoll.",
  "add-third-voter": "Add a witness or a third shard.",
  "restore-voters": "Start the nodes that are down, or add a replica or a witness.",
  "spread-voters":
    "Fail over to replicas on other machines. With only two machines, add a witness on a third.",
  "add-primary": "Another primary could take over some of the slots.",
  rebalance:
    "Unless that is intended, \
`atoll cluster rebalance {address} --use-empty-masters` gives each primary an equal share.",
  "restore-durable-copies": "Start the nodes that are down, check the disks, or add a replica.",
  "make-room-for-rewrite":
    "Free some disk space. Otherwise the append-only file cannot be rewritten, and fills the disk.",
  "make-node-durable":
    "Run `CONFIG SET appendonly yes` and then `CONFIG SET cluster-durable yes` there.",
} as const;

const forSites = {
  "ask-another-box": "Run `atoll status` on another box. The site may still be serving clients.",
  "recover-on-box":
    "If this lasts, run `atoll recover` on a box. It shows the recovery options, and asks before it gives up data.",
  "return-or-leave":
    "Start the box again, or check the network. If it is gone for good, start an empty box under its name. \
Or let a box with another name join, and then run `atoll leave --box NAME` with the name of the lost one.",
  "start-box-process":
    "Read the box's log. `atoll status` on that box shows the command that starts it again.",
  "unpause-keeper": "To resume, run `CONFIG SET cluster-keeper-paused no` on {nodes}.",
  "give-boxes-machines":
    "The keeper keeps a primary and its replicas on different boxes. Give each box a machine of its own.",
  "enlarge-boxes": "To hold more data, give {boxes} more memory.",
  "raise-own-site-limit":
    "If you have set a limit, `atoll config set maxmemory SIZE` checks whether a higher one fits, and applies it.",
  "let-site-evict":
    "If the data is only a cache, \
`atoll config set maxmemory-policy allkeys-lru` lets the site delete the least recently used keys.",
} as const;

export const findingRemedies = {
  ...forAsking,
  ...forServers,
  ...forReplication,
  ...forClusters,
  ...forSites,
  ...sentinelRemedies,
} as const;
