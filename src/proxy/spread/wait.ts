/**
 * WAIT and WAITAOF across shards. The reply is the lowest count reported by any of the shards to which the client has
 * written.
 */
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { waitRoundMs } from "../../base/limits.ts";
import { array, encodeReply, integer } from "../../base/redis/reply.ts";
import { waitAofRounds } from "../../node/clients/plain-client.ts";
import type { Asker } from "./asker.ts";
import { callOf, decode, errorBytes, isErrorBytes } from "./call.ts";
import type { OwnerLink } from "./owner-link.ts";

export async function wait(asker: Asker, words: readonly Uint8Array[]): Promise<Uint8Array> {
  const { parts, links } = asker;
  const numbers = words.slice(1).map(latin1Text);
  // Forward unusual or invalid arguments unchanged, so that a primary validates them and produces the error.
  if (
    !numbers.every((text) => /^(?:0|-?[1-9]\d{0,17})$/.test(text)) ||
    Number(numbers.at(-1)) < 0
  ) {
    const call = callOf(words, parts.shards.anySlot);
    // Use a dedicated link, because the primary may accept a huge number and block indefinitely.
    call.isPrivate = true;
    return asker.ask(call);
  }
  const wanted = numbers.map(Number);
  const dueMs = parts.node.clock.steadyMs() + (wanted.pop() || Number.POSITIVE_INFINITY);
  links.prune();
  const asked =
    links.written.size > 0
      ? [...links.written.keys()]
      : parts.shards.all().map(({ id }) => links.to(id, false));
  links.waitOn(asked.filter((link) => link !== undefined));
  asker.wait = {};
  const results = await Promise.all(
    asked.map((link) => confirmedOn(asker, link, words, { wanted, dueMs })),
  );
  links.waitOn([]);
  const { ending } = asker.wait;
  asker.wait = undefined;
  if (ending === "error") return errorBytes("UNBLOCKED client unblocked via CLIENT UNBLOCK");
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

/**
 * Runs WAIT or WAITAOF on one link, and returns the acknowledgement counts or an error. It polls with short timeouts,
 * because other clients may be waiting on the same link.
 */
async function confirmedOn(
  asker: Asker,
  link: OwnerLink | undefined,
  words: readonly Uint8Array[],
  { wanted, dueMs }: { readonly wanted: readonly number[]; readonly dueMs: number },
): Promise<number[] | Uint8Array> {
  const { clock } = asker.parts.node;
  const { written } = asker.links;
  const [name = "", ...counted] = words.slice(0, -1).map(latin1Text);
  const names = name.toLowerCase() === "waitaof" ? waitAofRounds : { first: name, later: name };
  for (let command = names.first; ; command = names.later) {
    const roundMs = Math.max(1, Math.ceil(Math.min(waitRoundMs, dueMs - clock.steadyMs())));
    const call = callOf(
      [command, ...counted, String(roundMs)].map((word) => latin1(word)),
      -1,
    );
    call.mayBypass = false;
    const reply = await asker.askOn(link, call);
    if (link === undefined || link.loss !== undefined) return [];
    const { text, items } = decode(reply);
    // A primary that has been demoted to a replica counts as having no acknowledgements.
    if (isErrorBytes(reply)) return /replica instances|^UNBLOCKED/.test(text) ? [] : reply;
    const counts = items.length === 0 ? [Number(text)] : items.map((item) => Number(item.text));
    const isReached = wanted.every((count, at) => (counts[at] ?? 0) >= count);
    if (isReached && written.has(link)) written.set(link, true);
    if (isReached || clock.steadyMs() >= dueMs || asker.wait?.ending) return counts;
  }
}
