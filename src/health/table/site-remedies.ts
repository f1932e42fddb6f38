/** The templates of the remedies for the causes that a site reports. Each is a clause without a full stop. */

export const siteRemedies = {
  // Boxes and links
  "start-box": "start that box, or check its power and its network",
  "join-second-box": "for a second copy, start another box with --join {box}",
  "join-third-box": "automatic failover needs a third box or a witness",
  "join-replacement": "start an empty box with --join {box}",
  "accept-size": "if the smaller site is intended, run `atoll reshape --boxes {count}`",
  "reshape-to-fit": "add boxes, or run `atoll reshape --shards {shards} --replicas {replicas}`",
  "start-founders": "start all boxes that the site is being created from",
  "start-other-boxes": "start the other boxes, or repair the network",
  "copy-secret":
    "give all boxes the same secret file, or stop that box if it belongs to another site",
  "copy-newest-secret":
    "if the last secret in the file of {other} is the one that you want to keep, copy that file to the other boxes. \
Otherwise correct that file",
  "drop-old-secret":
    "once all boxes and clients have the new one, remove the first secret from the file on each box",
  "separate-boxes": "unless this is a trial, give each box its own machine",
  "copy-set-aside":
    "if you miss data, see 'Writes that were set aside' in the manual, and otherwise delete that folder",
  "review-set-aside":
    "copy back what you need, as 'Writes that were set aside' in the manual shows. \
Then run `rm {folder}/confirmed` on that box",
  "upgrade-box": "stop all boxes that have the older release, and start them with the newer one",
  "correct-box":
    "check which program runs at that address, and start the box there with its own folder, \
or with an empty one if that is lost",
  "free-port": "stop the program that uses the port",
  "empty-twin": "stop the box with the copied folder, and start it with an empty one",
  "check-load": "check the load and the network of that box",
  "check-network": "check its network",
  "check-firewall": "check the network and the firewalls between the boxes",
  "open-bus-ports": "if that lasts, open the bus ports (client port + 10000) between the boxes",
  "read-box-log": "if that lasts, read the log of the box",
  "read-node-log": "if that lasts, read the log of that node",
  "check-replica": "check its log, and that no firewall closes that port",
  "set-clock": "set the clock, and keep it right with NTP",
  "add-replicas": "add replicas with `atoll reshape --replicas {count}`",

  // Disks and files
  "free-disk": "free some space there",
  "mend-disk": "repair the disk",
  "examine-files": "on {box}, run `{command}`",
  "run-verify": "run `atoll verify`",
  "finish-restore": "finish it by running `atoll restore` again",
  "drop-restore-mark": "keep the present data, and delete the key `{key}`",
  "restore-secret-file": "put the file back, and let the user of the box read it",
  "renew-certificate": "renew it, and run `atoll restart`",
  "check-backup-target": "check the target of the backups and its credentials",
  "encrypt-backups":
    "put the same key file on each box, and name it with `atoll config set backup-key-file PATH`",
  "allow-unencrypted-backups": "accept that with `atoll config set backup-allow-unencrypted yes`",
  "share-backup-access": "give that box the same key, credentials and mounts as the others",

  // Lost primaries
  "bring-primary-back": "bring it back",
  "use-old-folders": "start the missing boxes with their old folders",
  "start-new-boxes": "start the boxes that replace the lost ones",
  "start-members":
    "start the boxes that have the data; if all are lost, empty the folder of this box to create a new site",
  "recover-majority": "run `atoll recover` if that is not possible",
  "recover-promote": "`atoll recover` promotes it with the data that it has",
  "recover-give-up": "give that data up with `atoll recover`",
  "recover-empty":
    "if the missing data is lost for good, `atoll recover` brings those slots back empty",
  "recover-files":
    "if no such node will return, `atoll recover` says what is lost, and continues without it",

  // Durable shards.
  "recover-durable":
    "if the others are lost for good, \
`atoll recover` (CLUSTER FAILOVER LOSE-DATA on {node}) continues without them, and may lose confirmed writes",
  "force-failover": "if no replica takes over, send `CLUSTER FAILOVER FORCE` to {node}",
  "check-late-copies": "check the disk and the replication of {nodes}",
  "restart-best-copy": "restart it, or wait for the other nodes",

  // Clients and settings
  "kill-script":
    "stop it with `atoll cli -h {host} -p {port} SCRIPT KILL`, or with `FUNCTION KILL` if it is a function. If the \
script has written data, send `SHUTDOWN NOSAVE` instead. \
A box then restarts the node, which loses what it has not saved",
  "end-pause": "`atoll cli -h {host} -p {port} CLIENT UNPAUSE` ends that",
  "bring-replica-back": "bring a replica back",
  "change-setting": "change that setting, whose origin `atoll config get {name}` shows",
  "align-settings": "make the boxes agree in their site.conf and their options",
  "close-connections": "close connections that are not needed",
  "enable-local-user": "define and enable that user in the site's configuration",

  // Memory
  "delete-keys": "delete keys",
  "shrink-shards": "delete keys until each shard is below {size}",
  "add-box": "add a box",
  "give-memory": "give {boxes} more memory",
  "stop-programs": "stop other programs there",
  "raise-site-limit": "raise the limit as far as it fits with `atoll config set maxmemory {size}`",
  "raise-box-limit":
    "write `maxmemory {size}` in place of the present limit in the site.conf of each box, \
and run `atoll restart` on one box at a time. If the limit is an option, start the boxes with the new value",
  "remove-site-limit":
    "remove that setting, which `atoll config unset maxmemory` does unless a box or node has its own",
  "lower-site-limit": "lower it with `atoll config set maxmemory {size}`",
} as const;
