/** The causes for which a site, or a shard in durable mode, accepts no writes. */
import type { ReportedRow } from "./row.ts";
import type { siteRemedies } from "./site-remedies.ts";

export const outageCauses = {
  founding: {
    summary: "the site is being created",
    text: "the site is being created",
    remedies: ["start-founders"],
    isAdviceApart: true,
  },
  "box-searching": {
    summary: "a box has just started, and is looking for the others",
    text: "this box is looking for the other boxes",
    remedies: [],
  },
  "site-unreached": {
    summary: "an empty box no longer reaches the site that it waits to join",
    text: "no member of the site answers",
    remedies: ["start-members"],
    group: "box-missing",
  },
  "box-minority": {
    summary: "a box does not reach the majority of the boxes",
    text: "this box takes no writes without the majority",
    remedies: ["start-other-boxes", "recover-majority"],
    group: "box-missing",
  },
  "boxes-absent": {
    summary: "no box process answers, and not all slots are served",
    text: "no box process answers, and not all slots are served",
    remedies: ["start-other-boxes"],
    isAdviceApart: true,
    group: "box-missing",
  },
  "slots-moving": {
    summary: "slots are moving to another primary",
    text: "{slots} are moving to another primary",
    remedies: [],
  },
  "slots-unattended": {
    summary: "a primary seems to serve, but its box process does not answer",
    text: "{slots} still seem to be served, by nodes whose box process is not responding",
    remedies: ["start-other-boxes"],
    isAdviceApart: true,
    group: "box-missing",
  },
  "script-stuck": {
    summary: "a node is stuck in a script",
    text: "{subject} is stuck in a script",
    remedies: ["kill-script"],
  },
  electing: {
    summary: "a primary is lost, and a replica may be about to take over",
    text: "{slots} have no primary; {subject} will take over if it is a current copy",
    remedies: [],
  },
  "not-elected": {
    summary: "a primary is lost, and its replica was not elected",
    text: "{slots} have no primary, and {subject} was not elected",
    remedies: ["recover-promote"],
  },
  "newer-data-missing": {
    summary: "a lost primary may have newer data than its replica",
    text: "{slots} have no primary, and {subject} was not elected; the missing primary may have newer data",
    remedies: ["examine-files", "bring-primary-back", "recover-give-up"],
  },
  "no-copy": {
    summary: "no running node has a copy of some slots",
    text: "no answering node has a copy of {slots}",
    remedies: ["examine-files", "recover-empty"],
  },
  "primary-not-ok": {
    summary: "a primary considers the cluster down",
    text: "{subject} takes no writes until its cluster_state is ok",
    remedies: ["open-bus-ports"],
  },
  "refuses-disk": {
    summary: "a primary cannot write its files",
    text: "{subject} cannot write its files, and refuses writes",
    remedies: ["free-disk", "mend-disk"],
    group: "box-disk",
  },
  "refuses-memory": {
    summary: "a shard is full",
    text: "{subject} is full, and refuses writes",
    remedies: ["delete-keys", "add-box", "give-memory", "raise-site-limit", "raise-box-limit"],
    group: "box-memory",
  },
  "refuses-replicas": {
    summary: "a primary has fewer replicas than min-replicas-to-write",
    text: "{subject} has fewer replicas than min-replicas-to-write, and refuses writes",
    remedies: ["bring-replica-back", "change-setting"],
    isAdviceApart: true,
  },
  "refuses-majority": {
    summary: "a primary has lost contact with the majority",
    text: "{subject} holds writes back, because it has lost contact with the majority",
    remedies: ["check-network"],
  },
  "refuses-time": {
    summary: "a primary waits for the boxes to compare their clocks",
    text: "{subject} waits for the boxes to compare their clocks",
    remedies: [],
    group: "box-clock",
  },
  "refuses-pause": {
    summary: "a client has paused the writes of a primary",
    text: "{subject} holds writes back for a CLIENT PAUSE",
    remedies: ["end-pause"],
  },
  "writes-stalled": {
    summary: "a durable primary confirms no writes",
    text: "{subject} confirms no writes",
    remedies: [],
    group: "durable-stalled",
  },
  "durable-headless": {
    summary: "a durable shard has no primary",
    text: "{slots} have no primary",
    remedies: [],
    group: "durable-stalled",
  },
  "durable-isolated": {
    summary: "too few replicas of a durable primary answer",
    text: "{subject} cannot confirm writes, because too few of its replicas answer",
    remedies: ["start-other-boxes", "recover-majority"],
    group: "durable-stalled",
  },
  "durable-waiting": {
    summary: "a durable node waits for the majority of its shard",
    text: "{subject} is waiting for a majority of its shard's nodes",
    remedies: [],
    group: "durable-stalled",
  },
  "durable-shards": {
    summary: "a durable cluster has several shards",
    text: "the cluster has several shards but durable mode supports only one",
    remedies: [],
    group: "durable-stalled",
  },
  "durable-joining": {
    summary: "a durable primary needs two replicas in that mode",
    text: "the primary waits for two replicas to join in durable mode",
    remedies: [],
    group: "durable-stalled",
  },
  "durable-late": {
    summary: "the last writes are not on enough disks",
    text: "the last writes are not on enough disks",
    remedies: ["check-late-copies"],
    group: "durable-stalled",
  },
  "durable-loading": {
    summary: "a durable node is still loading its data",
    text: "a node of the shard has not loaded its data yet",
    remedies: [],
    group: "durable-stalled",
  },
  "durable-minority": {
    summary: "too few durable nodes are up with their data",
    text: "{count} of {total} nodes are up with their data, and {needed} are needed",
    remedies: ["recover-durable"],
    group: "durable-stalled",
  },
  "durable-barred": {
    summary: "the node with the last writes is not allowed to take over",
    text: "{subject} has the last writes, but cluster-replica-no-failover keeps it from taking over",
    remedies: ["force-failover"],
    group: "durable-stalled",
  },
  "durable-unloaded": {
    summary: "the node with the newest files has not loaded them",
    text: "{subject} has the newest data in its files, but has not loaded it",
    remedies: ["restart-best-copy"],
    group: "durable-stalled",
  },
  "durable-unwritten": {
    summary: "the primary has failed before its first durable write",
    text: "the primary has failed before its first durable write",
    remedies: ["force-failover"],
    group: "durable-stalled",
  },
  "durable-electing": {
    summary: "the durable nodes are electing a primary",
    text: "the nodes are electing the one with the latest writes as their leader",
    remedies: [],
    group: "durable-stalled",
  },
  "durable-damaged": {
    summary: "damaged files may hold confirmed writes",
    text: "the damaged files of {subject} may hold confirmed writes, so look at them first",
    remedies: ["examine-files"],
    group: "box-disk",
  },
  "durable-disk": {
    summary: "a durable primary cannot write its files",
    text: "the primary cannot write its files",
    remedies: ["free-disk", "mend-disk"],
    isAdviceApart: true,
    group: "box-disk",
  },
  "durable-rejecting": {
    summary: "a durable primary may be rejecting its replicas' connections",
    text: "the primary is rejecting connections, possibly from its replicas, because of maxclients",
    remedies: ["close-connections"],
    group: "durable-stalled",
  },
} as const satisfies Record<string, ReportedRow<keyof typeof siteRemedies>>;
