/**
 * WAIT and WAITAOF across shards. The reply is the lowest count reported by any of the shards to which the client has
 * written.
 */
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { array, encodeReply, integer } from "../../base/redis/reply.ts";
import { forcingWaitAof } from "../../node/clients/plain-client.ts";
import type { Asker } from "./asker.ts";
import { callOf, decode, isErrorBytes } from "./call.ts";
import type { OwnerLink } from "./owner-link.ts";

export async function wait(asker: Asker, words: readonly Uint8Array[]): Promise<Uint8Array> {
  const { parts, links } = asker;
  const isAof = /^waitaof$/i.test(latin1Text(words[0] as Uint8Array));
  const command = isAof ? words.with(0, latin1(forcingWaitAof)) : words;
  const wanted = words.slice(1, -1).map((word) => Number(latin1Text(word)));
  const ownerIds = parts.shards.all().map(({ id }) => id);
  // A node that has given up its slots is asked at most once more, or it would keep the count at 0 for ever.
  const former = links.written.filter(({ ownerId }) => !ownerIds.includes(ownerId));
  for (const link of former) if (link.writes === "confirmed") link.writes = "none";
  const writtenIds = links.written.map(({ ownerId }) => ownerId);
  const asked = writtenIds.length > 0 ? writtenIds : ownerIds;
  asker.isInWait = true;
  const results = await Promise.all(
    asked.map((id) => confirmedOn(asker, links.to(id), command, wanted)),
  );
  asker.isInWait = false;
  for (const link of former) link.writes = "none";
  const failure = results.find((result) => result instanceof Uint8Array);
  if (failure !== undefined) return failure;
  links.prune();
  // Report 0 if a link was lost with unconfirmed writes, because there is no way to tell how far they have propagated.
  const isUnknown = links.hasLostWrites || results.length === 0;
  links.hasLostWrites = false;
  const least = wanted.map((_, at) =>
    integer(isUnknown ? 0 : Math.min(...results.map((counts) => counts[at] ?? 0))),
  );
  return encodeReply(least.length === 1 ? (least[0] ?? integer(0)) : array(least), 2);
}

/** Runs WAIT or WAITAOF on one link, and returns the acknowledgement counts or an error. */
async function confirmedOn(
  asker: Asker,
  link: OwnerLink | undefined,
  command: readonly Uint8Array[],
  wanted: readonly number[],
): Promise<number[] | Uint8Array> {
  const reply = await asker.askOn(link, callOf(command, -1));
  if (link === undefined || link.loss !== undefined) return [];
  const { text, items } = decode(reply);
  // A primary that has been demoted to a replica counts as having no acknowledgements.
  if (isErrorBytes(reply)) {
    if (!/replica instances|^UNBLOCKED force/.test(text)) return reply;
    link.writes = "none";
    return [];
  }
  const counts = items.length === 0 ? [Number(text)] : items.map((item) => Number(item.text));
  const isReached = wanted.every((count, at) => (counts[at] ?? 0) >= count);
  if (isReached && link.writes === "unconfirmed") link.writes = "confirmed";
  return counts;
}
