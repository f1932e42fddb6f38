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
  restless: "the uplink's marks in it keep changing",
  outranked: `${sharedPrefix}. This site holds its data back. ${ownPrefix}`,
  rival: `${sharedPrefix}. The centre has data of both. ${ownPrefix}`,
  formerRival: `the centre has data from another copy of this key. That is usual after a restore; otherwise two sites have the same prefix. ${ownPrefix}`,
  noRoom:
    "the centre has had no room for a large entry, which is sent again less and less often. Delete the entry, skip it with atoll uplink skip, or raise maxmemory there and restart the uplink",
  unchecked:
    "the centre keeps losing keys, and may lack idle ones that have not been checked since. Restart the uplink to check them now",
  resent: "the centre has lost data that it had confirmed, and gets again what the site still has",
  erased: `the key keeps vanishing, so it is sent again less and less often. Check whether the centre evicts keys, is flushed, or restarts without its data`,
  visibleGroup:
    "applications can see the uplink's consumer group. To replace it by a hash, give the site's user ~atoll-uplink:* +hgetall +hset +hdel +touch",
  loop: "it is a copy of this site's own data that has come back, and is not sent again. Choose patterns that leave out the keys of other sites",
  sameServer: "the centre has the address of the site, so the copies do not leave it",
  shrinking:
    "the centre has more than the limit allows, so each new item now deletes about two old ones there. If the limit is a mistake, correct it",
  unread:
    "the stream exceeds its limit at the centre, because a consumer group there has not read the oldest entries. Start its workers, or delete the group",
  heldBack: (group: string): string =>
    `the outbox deletes nothing until another uplink, with the group ${group}, has sent the entries. If that prefix is no longer used, run atoll uplink remove with it`,
  retentionDenied:
    "the retention of an existing series cannot be changed at the centre. Give the user there +ts.info +ts.alter +ts.range",
  lacksGroups:
    "the outbox deletes nothing until the workers have created their consumer groups. If there are no workers, set --outbox-groups or uplink-outbox-groups to 0",
  labels: (words: readonly string[]): string =>
    `at the centre, its labels have an underscore after a word that is reserved there: ${words.join(" ")}`,
  evicted: ({ stateKey }: CentreCopy): string =>
    `the key was evicted or deleted. ${noEviction}. To send it again, delete it there together with the hash ${stateKey}. To accept the loss, set that hash's field accepted to 1`,
  vanished: ({ stateKey }: CentreCopy): string =>
    `the key was evicted or deleted at the centre; with the right +info, the uplink could tell which. If it was on purpose, run HSET ${stateKey} accepted 1`,
  renumbered: ({ renumberedTo = "", stateKey }: CentreCopy): string =>
    `its entries get other IDs at the centre, which is already at the time ${renumberedTo.split("-")[0]}. If a clock was wrong, rename the stream there, and delete ${stateKey}`,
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
