/** The causes that an uplink finds for a single key. Their subject is the name of that key at the site. */
import type { ReportedRow } from "./row.ts";
import type { uplinkRemedies } from "./uplink-remedies.ts";

export const uplinkKeyCauses = {
  "centre-full": {
    summary: "the centre is full",
    text: "{subject}: at the centre: {error}",
    remedies: [],
  },
  "centre-denies": {
    summary: "the site's user lacks an ACL permission at the centre",
    text: "{subject}: at the centre: {error}",
    remedies: [],
  },
  "wrong-type": {
    summary: "a key already exists with a different type at the centre",
    text: "{subject}: at the centre: {error}",
    remedies: [],
  },
  "centre-refuses": {
    summary: "the centre refuses some keys",
    text: "{subject}: at the centre: {error}",
    remedies: [],
  },
  "centre-lacks-series": {
    summary: "the centre does not support time series",
    text: "{subject}: at the centre: the server does not support time series, which need Redis 8 or Atoll",
    remedies: [],
    group: "centre-refuses",
  },
  "entry-without-room": {
    summary: "the centre has no room for a large entry",
    text: "{subject}: at the centre: the centre has had no room for a large entry, \
so it is retried at growing intervals",
    remedies: ["enlarge-centre", "skip-entry", "delete-entry"],
    group: "centre-full",
  },
  "prefix-outranked": {
    summary: "the site holds its data back, because another site has the same prefix",
    text: "{subject}: at the centre: another site writes to this key: two sites have the same prefix, \
or one is a clone. This site holds its data back",
    remedies: ["own-prefix"],
    group: "shared-prefix",
  },
  "prefix-contested": {
    summary: "the centre has data from two sites with the same prefix",
    text: "{subject}: at the centre: another site writes to this key: two sites have the same prefix, \
or one is a clone. The centre now has data from both sites",
    remedies: ["own-prefix"],
    group: "shared-prefix",
  },
  "shared-prefix": {
    summary: "another site may have the same prefix",
    text: "{subject}: the centre has data from another copy of this key. \
That is normal after a restore; otherwise two sites have the same prefix",
    remedies: ["own-prefix"],
  },
  "key-evicted": {
    summary: "a key is missing at a centre that evicts keys",
    text: "{subject}: at the centre: the key was evicted or deleted",
    remedies: ["resend-evicted", "accept-centre-loss", "read-manual"],
    group: "centre-evicts",
  },
  "key-vanished": {
    summary: "a key is missing at a centre that does not tell whether it evicts keys",
    text: "{subject}: the key was evicted or deleted at the centre, \
and the uplink needs the permission +info there to tell which",
    remedies: ["resend-evicted", "accept-centre-loss", "read-manual"],
    group: "centre-evicts",
  },
  "outbox-key-missing": {
    summary: "the outbox keeps all entries of a stream that the centre has lost",
    text: "{subject}: the outbox deletes nothing, because the key was evicted or deleted at the centre",
    remedies: ["resend-evicted", "accept-centre-loss", "read-manual"],
    group: "centre-evicts",
  },
  "key-keeps-vanishing": {
    summary: "the centre keeps losing a key together with its progress hash",
    text: "{subject}: at the centre: the key keeps vanishing, so it is resent at growing intervals",
    remedies: ["examine-centre"],
    group: "centre-evicts",
  },
  renumbered: {
    summary: "stream entries are given different IDs at the centre",
    text: "{subject}: its entries get other IDs at the centre, because the stream there has already reached the later \
timestamp {time}. After a restore of the site, they may be duplicates",
    remedies: ["resend-renumbered"],
  },
  shrinking: {
    summary: "history beyond the limit is being deleted at the centre",
    text: "{subject}: the centre has more than the limit allows, so each new item now deletes about two old ones \
there. That is normal after its consumers have caught up, or after duplicates",
    remedies: ["correct-maxlen", "correct-retention"],
  },
  unread: {
    summary: "unread or pending entries exceed the limit at the centre",
    text: "{subject}: the stream exceeds its limit at the centre, \
because a consumer group there has not read or not acknowledged the oldest entries",
    remedies: ["start-workers", "give-up-pending", "delete-centre-group"],
  },
  "retention-denied": {
    summary: "the site's user needs +ts.info +ts.alter +ts.range",
    text: "{subject}: the retention of an existing series cannot be changed at the centre",
    remedies: ["grant-retention"],
  },
  "retention-ahead": {
    summary: "samples are ahead of the centre's clock, so a retention is unsafe",
    text: "{subject}: samples are ahead of the centre's clock, so a retention would delete too much there. \
It is extended if the user's rights allow that. \
If they are forecasts, keep them, and set the retention at the centre instead of in the uplink",
    remedies: ["delete-future-samples", "grant-retention"],
  },
  "retention-lacks-clock": {
    summary: "the site's user needs +time for a safe retention",
    text: "{subject}: the retention cannot be checked or shortened at the centre, \
because the user may not read the clock there",
    remedies: ["grant-clock"],
  },
  "key-unreadable": {
    summary: "some keys cannot be read at the site",
    text: "{subject}: at the site: {error}",
    remedies: [],
  },
  "key-denied": {
    summary: "the uplink's user lacks an ACL permission at the site",
    text: "{subject}: at the site: {error}",
    remedies: [],
    group: "key-unreadable",
  },
  "key-restless": {
    summary: "something keeps changing the uplink's checkpoints",
    text: "{subject}: at the site: the key cannot be sent, \
because something keeps changing the uplink's checkpoints for it",
    remedies: [],
    group: "key-unreadable",
  },
  "foreign-series": {
    summary: "time series can only be sent from Atoll",
    text: "{subject}: at the site: time series can only be sent from Atoll",
    remedies: [],
    group: "key-unreadable",
  },
  "entry-too-large": {
    summary: "an entry has too many bytes or fields to be sent",
    text: "{subject}: at the site: {excess}",
    remedies: ["skip-entry", "delete-entry"],
    group: "key-unreadable",
  },
  "site-read-only": {
    summary: "the site refuses writes",
    text: "{subject}: the site refuses writes, so the uplink keeps its progress only in memory: {error}",
    remedies: [],
  },
  "visible-group": {
    summary: "applications can see the uplink's consumer group",
    text: "{subject}: applications can see the uplink's consumer group",
    remedies: ["grant-checkpoints"],
    group: "other",
  },
  "forwarding-loop": {
    summary: "another uplink sends the site's own data back",
    text: "{subject}: it is a copy of this site's own data that an uplink has sent back, so it is not forwarded again",
    remedies: ["narrow-patterns"],
    group: "other",
  },
  outbox: {
    summary: "the outbox is not deleting sent entries at the site",
    text: "{subject}: at the site: the outbox does not work: {error}",
    remedies: [],
  },
  "outbox-unsupported": {
    summary: "the site's server is too old for the outbox",
    text: "{subject}: at the site: the outbox does not work: it needs Atoll, or Redis 8.2 or later, \
because this server lacks ACKED",
    remedies: [],
    group: "outbox",
  },
  "outbox-denied": {
    summary: "the outbox may not trim a stream",
    text: "{subject}: at the site: the outbox does not work",
    remedies: ["grant-xtrim"],
    group: "outbox",
  },
  "outbox-lacks-groups": {
    summary: "the outbox waits for the workers' consumer groups",
    text: "{subject}: the outbox deletes nothing until the workers have created their consumer groups",
    remedies: ["start-workers", "choose-outbox-keys"],
    group: "outbox",
  },
  "outbox-other-centre": {
    summary: "the outbox waits for another centre",
    text: "{subject}: the outbox keeps its entries until the centre {centre} has them too",
    remedies: ["remove-former-centre"],
    group: "outbox",
  },
  "outbox-held": {
    summary: "the outbox waits for another uplink",
    text: "{subject}: the outbox deletes nothing until another uplink, with the group {group}, has sent the entries",
    remedies: ["remove-former-uplink", "delete-former-outbox"],
    group: "outbox",
  },
} as const satisfies Record<string, ReportedRow<keyof typeof uplinkRemedies>>;
