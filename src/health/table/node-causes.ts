/** The causes that concern one node or one shard of a site. */
import type { ReportedRow } from "./row.ts";
import type { siteRemedies } from "./site-remedies.ts";

export const nodeCauses = {
  "node-starting": {
    summary: "a node is starting",
    text: "node {subject} is starting",
    remedies: [],
  },
  "node-loading": {
    summary: "a node is loading its data",
    text: "node {subject} is loading its data",
    remedies: [],
    group: "loading",
  },
  "node-down": {
    summary: "a node is down, and its box is trying to start it",
    text: "node {subject} is down",
    remedies: ["read-node-log"],
    isAdviceApart: true,
    group: "box-missing",
  },
  "node-starved": {
    summary: "a node stays down until its box has memory for it",
    text: "node {subject} is down until its box has memory for it",
    remedies: ["stop-programs", "give-memory", "delete-keys"],
    isAdviceApart: true,
    group: "box-memory",
  },
  "node-damaged": {
    summary: "a node cannot load its files",
    text: "node {subject} has damaged files",
    remedies: [],
    group: "box-disk",
  },
  "node-not-ok": {
    summary: "a replica considers the cluster down",
    text: "the cluster is not ok for {subject}",
    remedies: ["open-bus-ports"],
    isAdviceApart: true,
  },
  "node-outdated": {
    summary: "a node that has outlived its box's process is being restarted",
    text: "{subject} uses its previous release, ports or access settings until it has restarted",
    remedies: [],
  },
  "node-not-durable": {
    summary: "a node of a durable site is not in durable mode",
    text: "{subject} is not running in durable mode",
    remedies: ["read-node-log"],
    isAdviceApart: true,
    group: "durable-lacking",
  },
  "clients-full": {
    summary: "a node has reached maxclients",
    text: "{subject} has reached maxclients, and refuses new clients",
    remedies: ["close-connections", "change-setting"],
    isAdviceApart: true,
  },
  "no-rewrite-room": {
    summary: "a disk has no room for a rewrite of the append-only file",
    text: "{subject} has no room on its disk for a second copy of the data, \
which a rewrite of its append-only file needs",
    remedies: ["free-disk"],
    isAdviceApart: true,
    group: "box-disk",
  },
  "file-missing": {
    summary: "a node could not create its append-only file",
    text: "{subject} could not create its append-only file, so its data is only in memory",
    remedies: ["free-disk", "mend-disk"],
    isAdviceApart: true,
    group: "box-disk",
  },
  "files-incomplete": {
    summary: "a primary waits for a node with more complete data",
    text: "{subject} has started with files that may lack writes, and is waiting for a node with more complete data",
    remedies: [],
  },
  "secret-unreadable": {
    summary: "a node cannot read the secret file",
    text: "{subject} cannot read the secret file, so it would fail to restart",
    remedies: ["restore-secret-file"],
    isAdviceApart: true,
  },
  "restore-unfinished": {
    summary: "a restore is running, or was interrupted",
    text: "{subject} is in an unfinished restore",
    remedies: ["finish-restore", "drop-restore-mark"],
  },
  certificate: {
    summary: "a certificate expires soon, or cannot be used",
    text: "{subject} has a certificate that {problem}",
    remedies: ["renew-certificate"],
  },
  "local-user-missing": {
    summary: "the user for local clients is missing or disabled",
    text: "{subject} cannot log local clients in as {users}: the user is missing or disabled",
    remedies: ["enable-local-user"],
    isAdviceApart: true,
  },
  "copies-differ": {
    summary: "the copies of a shard do not have the same data",
    text: "{subject} and its replicas do not all have the same data",
    remedies: ["run-verify"],
  },
  "copy-replaced": {
    summary: "a replica with different data has been given a new copy",
    text: "{subject} has sent a new copy to a replica whose data differed, and will compare it again",
    remedies: [],
  },
  "comparison-overdue": {
    summary: "the copies of a shard could not be compared for two days",
    text: "{subject} could not compare its data with its replicas for two days, because {failure}",
    remedies: ["run-verify"],
    isAdviceApart: true,
  },
  "file-damaged": {
    summary: "a running node has a damaged file",
    text: "{subject} has a damaged file that is not repaired yet",
    remedies: ["run-verify"],
  },
  "file-check-overdue": {
    summary: "a node could not check its files for two weeks",
    text: "{subject} could not check its files for two weeks",
    remedies: ["run-verify"],
  },
  "no-replicas-wanted": {
    summary: "the site was created or reshaped without replicas",
    text: "the site is set to --replicas 0",
    remedies: ["add-replicas"],
    isAdviceApart: true,
    group: "few-copies",
  },
  "replica-behind": {
    summary: "a replica holds no current copy",
    text: "{subject} holds no current copy of {primary}",
    remedies: ["check-replica"],
    group: "few-copies",
  },
  "replica-missing": {
    summary: "a primary lacks a replica",
    text: "{subject} lacks a replica",
    remedies: ["read-box-log"],
    isAdviceApart: true,
    group: "few-copies",
  },
  "failover-barred": {
    summary: "no replica of a shard is allowed to take over",
    text: "cluster-replica-no-failover forbids the replicas of {subject} to take over",
    remedies: ["change-setting"],
    isAdviceApart: true,
  },
  "replicas-tight": {
    summary: "min-replicas-to-write would stop a shard after the loss of a box",
    text: "after the loss of a box, min-replicas-to-write would stop the shard of {subject}",
    remedies: ["change-setting"],
    isAdviceApart: true,
  },
  "almost-full": {
    summary: "a shard is almost full",
    text: "{subject} is almost full",
    remedies: ["delete-keys", "add-box", "give-memory", "raise-site-limit", "raise-box-limit"],
    group: "box-memory",
  },
  "replica-too-small": {
    summary: "a replica has too little memory to take over",
    text: "{subject} has too little memory to take over from {primary}, given its maxmemory",
    remedies: ["change-setting", "delete-keys"],
    isAdviceApart: true,
    group: "box-memory",
  },
  "no-extra-replica": {
    summary: "there is no memory for a replica that stands in for a missing box",
    text: "no extra replica of {subject} is kept, because that would leave too little memory for writes",
    remedies: [],
    group: "box-memory",
  },
  "config-behind": {
    summary: "a node lacks the latest shared configuration",
    text: "{subject} lacks the latest configuration",
    remedies: ["read-node-log"],
    isAdviceApart: true,
    group: "box-settings",
  },
  "settings-differ": {
    summary: "the nodes differ in their users or in a setting",
    text: "{subject} differs from {other} in {name}",
    remedies: ["change-setting", "align-settings"],
    isAdviceApart: true,
    group: "box-settings",
  },
} as const satisfies Record<string, ReportedRow<keyof typeof siteRemedies>>;
