/** The causes that the rules in `src/deployment/findings/` find by asking the nodes of any deployment. */
import type { findingRemedies } from "./finding-remedies.ts";
import type { Row } from "./row.ts";

type Rows = Record<string, Row<keyof typeof findingRemedies>>;

const forMemory = [
  "shrink-data",
  "raise-server-limit",
  "let-server-evict",
  "add-primary",
  "keep-setting",
  "enlarge-boxes",
  "raise-own-site-limit",
  "let-site-evict",
] as const;

export const serverFindings = {
  unreachable: {
    summary: "the node that was asked does not answer, although others may still serve",
    remedies: ["check-address", "stop-busy-script"],
  },
  "out-of-reach": {
    summary: "a node cannot be reached from here, but other nodes are in contact with it",
    remedies: ["ask-from-inside"],
  },
  denied: {
    summary: "a node refuses the login or a command of the health check",
    remedies: ["assume-risk", "allow-info"],
  },
  unchecked: {
    summary: "something could not be checked",
    remedies: ["ask-with-rights", "ask-sentinel"],
  },
  "silent-primary": {
    summary: "a primary does not answer, but seems to be running",
    remedies: ["check-processes", "stop-busy-script"],
  },
  "lost-alone": {
    summary: "a primary is lost, and has no working replica",
    remedies: ["start-nodes", "restore-data"],
  },
  "lost-target": {
    summary: "the target of a slot migration is lost, with the keys that had already moved",
    remedies: ["start-nodes", "recover-cluster", "recover-on-box"],
  },
  "lost-stuck": {
    summary: "a primary is lost, and its replica will not take over by itself",
    remedies: [
      "start-nodes",
      "protect-replicas",
      "promote-replica",
      "follow-successor",
      "permit-takeover",
      "recover-cluster",
      "recover-on-box",
    ],
  },
  failed: {
    summary: "a node other than a primary with data has been declared failed",
    remedies: [
      "start-nodes",
      "stop-busy-script",
      "remove-lost-node",
      "await-forgetting",
      "reset-sentinels",
    ],
  },
  silent: {
    summary: "a node other than a primary with data does not answer",
    remedies: ["start-nodes", "stop-busy-script", "remove-lost-node", "await-forgetting"],
  },
  "two-primaries": {
    summary: "two nodes accept writes for the same keys",
    remedies: ["stop-one-side", "await-demotion"],
  },
  "no-replica": {
    summary: "a primary has no replica that could take over",
    remedies: [
      "start-nodes",
      "await-backlog-end",
      "add-replica",
      "start-or-add-replica",
      "await-discovery",
      "start-first-replica",
    ],
  },
  "replica-beside": {
    summary: "all replicas of a primary are on its own machine",
    remedies: ["add-replica", "give-boxes-machines"],
  },
  "one-machine": {
    summary: "all nodes are on one machine",
    remedies: ["spread-nodes", "spread-sentinels"],
  },
  loading: {
    summary: "a node is loading its data",
    remedies: ["await-end"],
  },
  "memory-full": {
    summary: "a primary uses 99 % of its memory, and cannot evict keys",
    remedies: forMemory,
  },
  "memory-high": {
    summary: "a node uses 90 % of its memory, and cannot evict keys",
    remedies: forMemory,
  },
  "failed-save": {
    summary: "a snapshot or a write to the append-only file has failed",
    remedies: ["check-folder", "save-snapshot"],
  },
  "failed-rewrite": {
    summary: "a rewrite of the append-only file has failed, or would not fit",
    remedies: ["check-folder", "rewrite-file", "make-rewrite-room"],
  },
  unsaved: {
    summary: "changes have not been saved for more than an hour",
    remedies: ["enable-append-only", "keep-setting"],
  },
  "too-few-replicas": {
    summary: "min-replicas-to-write stops writes now, or would after a failover by sentinels",
    remedies: ["start-or-add-replica", "require-fewer-replicas", "keep-setting"],
  },
  "writes-held": {
    summary: "CLIENT PAUSE or FAILOVER holds back writes",
    remedies: ["resume-clients", "abort-failover"],
  },
  "damaged-copy": {
    summary: "the checks of copies and files have found damage, or are overdue",
    remedies: ["verify-deployment"],
  },
  "missing-keys": {
    summary: "a replica is at its primary's offset, but has fewer than half of its keys",
    remedies: ["copy-afresh"],
  },
  "hidden-samples": {
    summary: "samples of time series are hidden, and will be freed",
    remedies: ["show-hidden-series"],
  },
  "link-down": {
    summary: "a replica has no link to its primary",
    remedies: ["read-replica-log", "set-replica-login", "keep-setting"],
  },
  "link-silent": {
    summary: "the link of a replica counts as up, but nothing arrives over it",
    remedies: ["check-replica-load"],
  },
  synchronizing: {
    summary: "a replica is copying all data",
    remedies: ["await-end", "raise-backlog"],
  },
  lag: {
    summary: "a replica is at least 8 MiB behind",
    remedies: ["check-replica-load"],
  },
  versions: {
    summary: "the nodes run different versions",
    remedies: ["accept-versions"],
  },
  "no-primary": {
    summary: "the server that should be the primary is a replica",
    remedies: ["promote-replica", "monitor-afresh", "set-auth-pass"],
  },
} as const satisfies Rows;

export const clusterFindings = {
  "no-majority": {
    summary: "the node that was asked does not reach the majority of the voters",
    remedies: [
      "start-nodes",
      "protect-replicas",
      "recover-cluster",
      "recover-on-box",
      "mind-confirmed-writes",
    ],
  },
  "no-slots": {
    summary: "the cluster has not been created",
    remedies: ["create-cluster"],
  },
  uncovered: {
    summary: "some slots have no owner",
    remedies: ["cover-slots", "recover-cluster", "recover-on-box"],
  },
  "cluster-down": {
    summary: "the node that was asked says that the cluster is down",
    remedies: ["check-cluster-bus"],
  },
  "cut-off": {
    summary: "the cluster is down for some nodes and ok for others, as in a partition",
    remedies: ["check-cluster-bus"],
  },
  "lost-waiting": {
    summary: "a primary has failed, and a replica is about to take over",
    remedies: ["await-election", "recover-cluster", "recover-on-box"],
  },
  disagreement: {
    summary: "the nodes disagree about the owners of slots",
    remedies: ["check-slots"],
  },
  "no-failover": {
    summary: "a single shard is set up to fail over, but could not now",
    remedies: ["restore-voters"],
  },
  "takeover-forbidden": {
    summary: "cluster-replica-no-failover is set on all working replicas of a primary",
    remedies: ["permit-takeover", "keep-setting"],
  },
  "no-election": {
    summary: "the cluster has too few voters ever to fail over by itself",
    remedies: ["let-replicas-vote", "keep-setting", "add-third-voter"],
  },
  "crowded-votes": {
    summary: "the loss of one machine would leave too few voters or sentinels",
    remedies: ["spread-voters", "spread-sentinels"],
  },
  "open-slots": {
    summary: "slots are being moved, or a move was interrupted",
    remedies: ["finish-move"],
  },
  joining: {
    summary: "a node is joining",
    remedies: ["check-cluster-bus"],
  },
  "empty-primary": {
    summary: "a primary has no slots",
    remedies: ["rebalance"],
  },
  imbalance: {
    summary: "the slots are spread unevenly",
    remedies: ["rebalance"],
  },
  "durable-stalled": {
    summary: "a durable shard confirms no writes",
    remedies: ["start-nodes"],
  },
  "durable-tight": {
    summary: "one more failure would stop a durable shard",
    remedies: ["restore-durable-copies"],
  },
  "durable-cramped": {
    summary: "a disk has no room for a rewrite of the append-only file",
    remedies: ["make-room-for-rewrite"],
  },
  "durable-lacking": {
    summary: "a node lacks the durable mode that others have",
    remedies: ["make-node-durable", "keep-setting"],
  },
} as const satisfies Rows;

export const siteFindings = {
  "site-down": {
    summary: "the boxes say that the site is down",
    remedies: [],
  },
  "site-at-risk": {
    summary: "the boxes say that the site is at risk",
    remedies: [],
  },
  "no-verdict": {
    summary: "the box gives no verdict, because it is stopped, is starting or has left",
    remedies: ["ask-another-box"],
  },
  "lost-nodes": {
    summary: "some nodes do not answer",
    remedies: ["return-or-leave"],
  },
  "keeper-absent": {
    summary: "a box's own process does not answer",
    remedies: ["start-box-process"],
  },
  "keeper-paused": {
    summary: "the keeper is paused",
    remedies: ["unpause-keeper", "return-or-leave"],
  },
} as const satisfies Rows;

export const sentinelFindings = {
  "no-groups": {
    summary: "the sentinel monitors nothing",
    remedies: ["monitor-primary", "set-auth-pass"],
  },
  "primary-down": {
    summary: "the monitored primary is down",
    remedies: ["check-listening", "force-sentinel-failover"],
  },
  "primary-disputed": {
    summary: "the sentinels name different primaries",
    remedies: ["monitor-afresh", "set-auth-pass"],
  },
  "no-quorum": {
    summary: "no sentinel could be elected to lead a failover",
    remedies: ["connect-sentinels", "lower-quorum", "restore-sentinels"],
  },
  "failing-over": {
    summary: "a failover is in progress",
    remedies: ["await-end"],
  },
  tilt: {
    summary: "a sentinel is in TILT mode",
    remedies: ["await-tilt-end"],
  },
  "few-sentinels": {
    summary: "there are fewer than three sentinels",
    remedies: ["spread-sentinels"],
  },
  "sentinel-settings": {
    summary: "the sentinels differ in their quorum or their timeout",
    remedies: ["align-sentinels"],
  },
  "sentinel-twins": {
    summary: "two sentinels have the same ID",
    remedies: ["renew-sentinel-id"],
  },
  "sentinel-stranger": {
    summary: "a sentinel counts towards the majority, but does not monitor this primary",
    remedies: ["monitor-primary", "set-auth-pass", "reset-sentinels"],
  },
  "no-contact": {
    summary: "a sentinel does not reach or know another member",
    remedies: ["check-listening", "check-announcement"],
  },
  "login-refused": {
    summary: "a sentinel cannot log in to another member",
    remedies: ["set-auth-pass", "set-sentinel-pass"],
  },
  loopback: {
    summary: "the sentinels announce a loopback address that other machines cannot use",
    remedies: ["announce-addresses", "reset-sentinels"],
  },
  "unfit-replica": {
    summary: "a replica cannot be promoted",
    remedies: ["reset-sentinels", "raise-priority", "keep-setting", "read-replica-log"],
  },
  "wrong-data": {
    summary: "a replica that may be promoted has old data, or that of another server",
    remedies: ["read-replica-log", "follow-primary"],
  },
  "missing-commands": {
    summary: "a server lacks or forbids a command that a failover needs",
    remedies: ["restore-commands", "tell-renamed-commands", "allow-failover-commands"],
  },
  "replica-login": {
    summary: "a server could not log in to a new primary",
    remedies: ["share-replica-user", "set-replica-login", "keep-setting"],
  },
  "no-config-file": {
    summary: "a server cannot store a new role",
    remedies: ["give-config-file"],
  },
} as const satisfies Rows;
