/**
 * The causes that an uplink finds. A status record names the group of a cause, or its code if it has no group. Centres
 * and their programs know those names, so a new row needs a group.
 */
import type { ReportedRow } from "./row.ts";
import { uplinkKeyCauses } from "./uplink-key-causes.ts";
import type { uplinkRemedies } from "./uplink-remedies.ts";

/** The summaries of the codes in a status record that are not themselves causes. */
export const uplinkGroups = {
  other: "see the uplink's log at the site",
  uncounted: "the uplink has not yet counted the backlog and the losses of all keys",
  "keys-changed":
    "keys that the site has deleted or trimmed may be incomplete here, \
because the uplink was not running or the centre lost data",
  "lag-unknown": "the site has a backlog of unknown age",
  // Only uplinks up to release 0.5.0 send this code.
  "outbox-unsafe":
    "the outbox deletes entries that may not be on the centre's disk; the centre needs WAITAOF, \
appendonly yes and appendfsync everysec, and the site's user needs +waitaof +wait +info",
};

export const uplinkCauses = {
  ...uplinkKeyCauses,
  "centre-unreachable": {
    summary: "a node of the centre cannot be reached",
    text: "{subject}: {error}",
    remedies: ["announce-centre-ip", "announce-centre-name"],
    group: "other",
  },
  "centre-silent": {
    summary: "the centre has not replied yet",
    text: "no reply yet",
    remedies: [],
    group: "other",
  },
  "centre-login": {
    summary: "a node of the centre refuses the site's login",
    text: "{subject}: {error}",
    remedies: ["create-centre-user", "announce-centre-ip", "announce-centre-name"],
    group: "other",
  },
  "centre-announces-site": {
    summary: "the centre announces an address that leads to the site",
    text: "{subject}: this is a node of the site itself",
    remedies: ["announce-centre-ip", "announce-centre-name"],
    group: "other",
  },
  "centre-announces-stranger": {
    summary: "the centre announces an address that leads to another server",
    text: "{subject}: this server does not belong to the centre's cluster",
    remedies: ["announce-centre-ip", "announce-centre-name"],
    group: "other",
  },
  "site-unreadable": {
    summary: "the uplink cannot read the site",
    text: "{subject}: {error}",
    remedies: [],
  },
  "site-login": {
    summary: "the site refuses the uplink's login",
    text: "{subject}: {error}",
    remedies: [],
    group: "site-unreadable",
  },
  "site-unsearchable": {
    summary: "the uplink cannot list the site's keys",
    text: "{error}",
    remedies: [],
    group: "site-unreadable",
  },
  "source-is-sentinel": {
    summary: "the uplink was given the address of a Sentinel",
    text: "{subject}: this is a sentinel",
    remedies: ["name-data-node"],
    group: "site-unreadable",
  },
  "source-is-replica": {
    summary: "the uplink reads a replica, and may not ask for its primary",
    text: "{subject} is a replica",
    remedies: ["grant-role"],
    group: "site-unreadable",
  },
  "uplink-stopped": {
    summary: "the uplink was stopped",
    text: "it was stopped",
    remedies: [],
    group: "other",
  },
  "uplink-silent": {
    summary: "the uplink has stopped reporting",
    text: "the uplink has stopped reporting",
    remedies: [],
    group: "other",
  },
  "uplink-hung": {
    summary: "a box has ended its uplink, which had stopped reporting",
    text: "its process has stopped reporting",
    remedies: [],
    group: "other",
  },
  "uplink-unstarted": {
    summary: "a box cannot start the uplink's process",
    text: "its process cannot start: {error}",
    remedies: [],
    group: "other",
  },
  "uplink-misconfigured": {
    summary: "the uplink cannot work with its settings or files",
    text: "{error}",
    remedies: [],
    group: "other",
  },
  "uplink-killed": {
    summary: "the uplink's process was killed",
    text: "its process was killed; the machine may be out of memory",
    remedies: [],
    group: "other",
  },
  "uplink-exited": {
    summary: "the uplink's process has exited",
    text: "its process exited with code {code}",
    remedies: [],
    group: "other",
  },
  "centre-evicts": {
    summary: "the centre evicts or loses keys",
    text: "the centre has maxmemory-policy {policy}, and evicts the site's data when it is full",
    remedies: ["stop-centre-evictions"],
  },
  "outbox-centre-volatile": {
    summary:
      "the outbox keeps all entries, because the centre does not sync them to an append-only file",
    text: "the outbox deletes nothing, because the centre does not sync the entries to an append-only file",
    remedies: ["persist-centre", "trust-centre"],
    group: "outbox",
  },
  "outbox-centre-denied": {
    summary:
      "the outbox keeps all entries, because the site's user at the centre lacks +waitaof +wait +info",
    text: "the outbox deletes nothing, because the site's user may not ask whether entries are on the centre's disk",
    remedies: ["grant-waitaof", "trust-centre"],
    group: "outbox",
  },
  "outbox-centre-unsupported": {
    summary: "the outbox keeps all entries, because the centre lacks WAITAOF",
    text: "the outbox deletes nothing, because the centre lacks WAITAOF and cannot confirm that entries are safe",
    remedies: ["upgrade-centre", "trust-centre"],
    group: "outbox",
  },
  "outbox-centre-evicts": {
    summary: "the outbox keeps all entries, because the centre may evict them",
    text: "the outbox deletes nothing, because the centre's maxmemory-policy lets it evict the entries",
    remedies: ["stop-centre-evictions", "trust-centre"],
    group: "outbox",
  },
  "outbox-unconfirmed": {
    summary: "the outbox waits for the centre's disk or replicas",
    text: "the outbox deletes nothing until the centre confirms that the entries are safe: {error}",
    remedies: ["repair-centre-disk", "trust-centre"],
    group: "outbox",
  },
  "outbox-no-match": {
    summary: "a pattern of the outbox matches no forwarded stream",
    text: "no forwarded stream matches the outbox's pattern '{subject}'",
    remedies: ["choose-outbox-keys"],
    group: "no-match",
  },
  "keys-unchecked": {
    summary: "idle keys may be missing at a centre that keeps losing keys",
    text: "the centre keeps losing keys, and idle keys that have not been checked recently may be missing too",
    remedies: ["recheck-keys"],
    group: "centre-evicts",
  },
  "centre-is-site": {
    summary: "the centre has the address of the site",
    text: "the centre's URL points to the site itself, so the copies do not leave the site",
    remedies: [],
    group: "other",
  },
  "record-refused": {
    summary: "the centre refuses the status record",
    text: "the centre refuses the status record, so its list of sites is out of date: {error}",
    remedies: [],
    group: "other",
  },
  "record-foreign": {
    summary: "the status record at the centre belongs to another site",
    text: "the centre does not list this site, because its status record describes other data: \
two sites have the same prefix, or this one was restored or replaced",
    remedies: ["own-prefix", "accept-site", "accept-any-site"],
    group: "shared-prefix",
  },
  "record-contested": {
    summary: "a second site, or a restored or replaced one, has used the prefix",
    text: "a second site has reported to the centre under this prefix",
    remedies: ["own-prefix", "accept-site", "accept-any-site"],
    group: "shared-prefix",
  },
  "losses-unsaved": {
    summary: "the uplink may not store its unreported losses at the site",
    text: "losses cannot be stored at the site, so the centre may never hear of them if the uplink restarts",
    remedies: ["grant-losses"],
    group: "other",
  },
  "clocks-differ": {
    summary: "the clocks of the site and the centre differ by more than a minute",
    text: "the site's clock is {difference} the centre's, so readings may be refused or misdated",
    remedies: ["compare-clocks"],
    group: "box-clock",
  },
  "too-many-keys": {
    summary: "too many keys match the uplink's patterns",
    text: "more than {count} keys match the patterns, and further keys are not sent",
    remedies: [],
    group: "other",
  },
  "no-match": {
    summary: "a pattern matches no key",
    text: "no stream or time series matches '{subject}'",
    remedies: ["split-patterns"],
  },
} as const satisfies Record<string, ReportedRow<keyof typeof uplinkRemedies>>;
