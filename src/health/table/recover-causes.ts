/**
 * The situations in which `atoll recover` needs the operator, and its instructions. Each consists of whole sentences.
 */
import type { Row } from "./row.ts";

export const recoverRemedies = {
  "recover-again": "Then run `atoll recover` again.",
  "wait-minutes": "Wait a few minutes.",
  "use-a-box":
    "This node belongs to a site. Run `atoll recover` on one of its boxes, without an address.",
  "check-both-ports":
    "Check that all running nodes reach each other on their client ports and their bus ports (client port + 10000).",
  "use-new-addresses":
    "If the boxes have new addresses, stop each with `atoll down`, \
and start it with its old folder and the new addresses in `--join`. That loses nothing.",
  "meet-moved-node":
    "If a node runs at a new address, send `CLUSTER MEET {host} {port}` to it, so that the others find it.",
  "start-with-old-files": "Start {names} with the old files, or repair the network.",
  "start-other-copies": "Start the other copies with their original files, if those still exist.",
  "use-old-folder":
    "If the old folder of a lost box still exists, start that box with it instead of the empty one.",
  "replace-lost-boxes":
    "Bring back {boxes}. If a box is lost for good, make sure that it stays off, \
and start an empty box with the `atoll up` command that the lost box had, preferably under its name or address.",
  "carry-on-alone":
    "If you have no spare, `atoll recover --alone` continues as a site of one box, which can grow again.",
  "join-running-box": "To add an empty box, list a running box in its --join, such as {box}.",
  "keep-old-boxes-off":
    "Keep {boxes} switched off until you have emptied the folders there. \
With the old files and no contact to this box, that would be a second site, whose writes are lost later.",
  "remove-lost-box":
    "Bring back {boxes}. If {box} is lost for good, remove it with `atoll leave --box {box}`.",
  "start-listed-boxes": "Start all boxes that the site is being created from.",
  "salvage-data":
    "To save the data that is left at any time, \
run `atoll backup {address} FOLDER --salvage --secret-file FILE` with the site's secret file.",
  "examine-copy":
    "Copy the folder of {node}, and examine its damaged files on {host} with: `{command}`",
  "move-files-away":
    "If they cannot be repaired, stop that box, move the node's folder away, and start the box.",
  "choose-takeover":
    "Choose the copy that stays, and run this command again with `--keep HOST:PORT`. \
For several shards, separate the nodes with commas.",
  "return-empty":
    "After a recovery without a majority, start the lost nodes only with empty folders. \
With their old files they may take slots back, and erase the writes since the recovery.",
  "fix-stopped-node":
    "Read the log of {node} on its box, and fix whatever prevents the node from running. \
If that is impossible, stop that box.",
  "correct-or-stop": "Correct that, or stop the node.",
  "reach-node": "Repair the network, or use a machine that reaches that node.",
  "start-monitored": "Start the primary and the missing sentinels.",
  "sentinel-takeover":
    "`SENTINEL FAILOVER {group}` on a sentinel promotes a replica, and gives up the writes that it lacks.",
  "add-durable-replicas":
    "Start two empty nodes with `--appendonly yes --cluster-durable yes`, \
and add each with `atoll cluster add-node NEW_ADDRESS {address} --replica`.",
  "replace-node":
    "Start {nodes} again. If {node} is lost for good, remove it with `atoll cluster del-node {address} {id}`, \
and add a new node with `atoll cluster add-node NEW_ADDRESS {address} --replica`.",
  "copy-folder-first":
    "A replaced node drops its own data when it returns. If you need that data, copy its folder first.",
  "save-backups":
    "If you have backups, copy them to another place first. \
New backups will lack these keys, and will replace the old ones over time.",
  "restore-keys":
    "To get these keys back, give `atoll restore` the `--number` of a backup from before the outage. \
Without `--keys`, it also resets all other keys to that backup.",
  "merge-versions":
    "Read the keys on each node (on a replica, after `READONLY`), write the right values on the primary, \
and run `atoll verify`.",
  "keep-version":
    "Run this command again with `--keep HOST:PORT`, naming a node that has the right version.",
} as const;

export const recoverSituations = [
  {
    summary: "nodes or boxes are missing",
    remedies: ["start-with-old-files", "start-other-copies", "use-old-folder"],
  },
  { summary: "addresses have changed", remedies: ["use-new-addresses", "meet-moved-node"] },
  { summary: "too few boxes answer", remedies: ["replace-lost-boxes", "recover-again"] },
  {
    summary: "only one box is left",
    remedies: ["carry-on-alone", "keep-old-boxes-off", "join-running-box"],
  },
  { summary: "a box is missing, but enough others answer", remedies: ["remove-lost-box"] },
  { summary: "the site has not been created", remedies: ["start-listed-boxes"] },
  { summary: "the remaining boxes have the last copies", remedies: ["salvage-data"] },
  { summary: "a site was named by an address", remedies: ["use-a-box"] },
  {
    summary: "the nodes may still recover by themselves",
    remedies: ["wait-minutes", "recover-again"],
  },
  { summary: "the nodes disagree", remedies: ["check-both-ports"] },
  {
    summary: "damaged files may hold the last copy",
    remedies: ["examine-copy", "move-files-away"],
  },
  { summary: "the copies of a lost primary cannot be ranked", remedies: ["choose-takeover"] },
  { summary: "the servers cannot outrank the lost nodes", remedies: ["return-empty"] },
  { summary: "a box cannot start its node", remedies: ["fix-stopped-node"] },
  { summary: "a running node refuses the questions", remedies: ["correct-or-stop"] },
  { summary: "a running node cannot be reached", remedies: ["reach-node"] },
  {
    summary: "the sentinels do not replace their primary",
    remedies: ["start-monitored", "sentinel-takeover"],
  },
  { summary: "a durable primary lacks replicas", remedies: ["add-durable-replicas"] },
  { summary: "a cluster serves, but lacks a node", remedies: ["replace-node"] },
  { summary: "data is given up", remedies: ["copy-folder-first", "save-backups", "restore-keys"] },
  { summary: "the copies of a shard differ", remedies: ["merge-versions", "keep-version"] },
] as const satisfies readonly Row<keyof typeof recoverRemedies>[];
