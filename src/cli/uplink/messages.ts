/**
 * The warnings and failure reasons that an uplink shows about a key or a setting. They are embedded in log lines and
 * status output, so they have no final full stop.
 */
import type { CentreCopy } from "../../uplink/copy.ts";

const sharedPrefix =
  "another site writes to this key: two sites have the same prefix, or one is a clone";
const ownPrefix = "Give each site its own prefix";
const noEviction = "Set maxmemory-policy noeviction at the centre";

export const reasons = {
  restless:
    "the key cannot be sent, because something keeps changing the uplink's checkpoints for it",
  outranked: `${sharedPrefix}. This site holds its data back. ${ownPrefix}`,
  rival: `${sharedPrefix}. The centre now has data from both sites. ${ownPrefix}`,
  formerRival: `the centre has data from another copy of this key. That is normal after a restore; otherwise two sites have the same prefix. ${ownPrefix}`,
  noRoom:
    "the centre has had no room for a large entry, so it is retried at growing intervals. Delete the entry, skip it with atoll uplink skip, or raise maxmemory there and restart the uplink",
  unchecked:
    "the centre keeps losing keys, and idle keys that have not been checked recently may be missing too. Restart the uplink to check them now",
  resent:
    "the centre has lost data that it had confirmed, so the uplink is resending what the site still has",
  erased: `the key keeps vanishing, so it is resent at growing intervals. Check whether the centre evicts keys, is flushed, or restarts without its data`,
  visibleGroup:
    "applications can see the uplink's consumer group. To let the uplink store its progress in a hash instead, give the site's user ~atoll-uplink:* +hgetall +hset +hdel +touch",
  loop: "it is a copy of this site's own data that an uplink has sent back, so it is not forwarded again. Choose patterns that leave out the keys of other sites",
  sameServer: "the centre's URL points to the site itself, so the copies do not leave the site",
  shrinking:
    "the centre has more than the limit allows, so each new item now deletes about two old ones there. That is normal after its consumers have caught up, or after duplicates. If you have set a wrong limit, correct it",
  unread:
    "the stream exceeds its limit at the centre, because a consumer group there has not read or not acknowledged the oldest entries. Start its workers, XACK the abandoned entries that XPENDING lists, or delete the group",
  heldBack: (group: string): string =>
    `the outbox deletes nothing until another uplink, with the group ${group}, has sent the entries. If that prefix is no longer used, run atoll uplink remove with it`,
  retentionDenied:
    "the retention of an existing series cannot be changed at the centre. Give the user there +ts.info +ts.alter +ts.range",
  lacksGroups:
    "the outbox deletes nothing until the workers have created their consumer groups. If there are no workers, set --outbox-groups or uplink-outbox-groups to 0",
  labels: (words: readonly string[]): string =>
    `some of its label names or values are reserved at the centre, so an underscore was appended to them: ${words.join(" ")}`,
  evicted: ({ stateKey }: CentreCopy): string =>
    `the key was evicted or deleted. ${noEviction}. To resend what the site still has, rename the key if it exists again, and delete the hash ${stateKey}. To accept the loss, set that hash's field accepted to 1`,
  vanished: ({ stateKey }: CentreCopy): string =>
    `the key was evicted or deleted at the centre; the uplink needs the permission +info there to tell which. If it was deleted on purpose, run HSET ${stateKey} accepted 1`,
  renumbered: ({ renumberedTo = "", stateKey }: CentreCopy): string =>
    `its entries get other IDs at the centre, because the stream there has already reached the later timestamp ${renumberedTo.split("-")[0]}. After a restore of the site, they may be duplicates. If a clock was wrong, rename the stream there, and delete ${stateKey}`,
  unsaved: (refusal: string): string =>
    `the site refuses writes, so the uplink keeps its progress only in memory: ${refusal}`,
  policy: (policy: string): string =>
    `the centre has maxmemory-policy ${policy}, and evicts the site's data when it is full. ${noEviction}`,
  unmatched: (pattern: string): string =>
    `no stream or time series matches '${pattern}'${isList(pattern) ? ". For several patterns, give --keys once for each" : ""}`,
};

/**
 * Whether the pattern looks like several patterns separated by spaces. It is still treated as one pattern, because key
 * names may contain spaces, and splitting `room *` would send every key.
 */
export function isList(pattern: string): boolean {
  return /\S\s+\S/.test(pattern);
}

export function evictsAnyKey(policy: string): boolean {
  return policy.startsWith("allkeys");
}

/** Removes the script digest and line number from the end of a Lua error, because they mean nothing to the user. */
export function withoutScriptPlace(error: string): string {
  return error.replace(/\.? script: \w+, on @.*/, "").replace(/\.$/, "");
}
