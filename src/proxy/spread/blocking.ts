/** Handles the forwarding of blocking commands, such as BLPOP. */

import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import type { Clock } from "../../node/clock.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { Asker } from "./asker.ts";
import { callOf, decode, isErrorBytes } from "./call.ts";
import type { Request } from "./request.ts";
import type { Rule } from "./rules.ts";

/** Returns the index of the timeout argument, or 0 for XREAD and XREADGROUP without BLOCK. */
function timeoutAt({ row }: Rule, request: Request): number {
  if (row.group !== "stream") return row.name.endsWith("mpop") ? 1 : request.count - 1;
  let found = 0;
  for (let at = 1; at < request.count - 1; at++) {
    const option = request.text(at).toLowerCase();
    if (option === "streams") break;
    if (option === "group") at += 2;
    else if (option === "block") found = ++at;
  }
  return found;
}

export function mayBlock(rule: Rule, request: Request): boolean {
  return timeoutAt(rule, request) > 0;
}

/** Returns true for the null with which a blocking command says that it has taken nothing. */
export function isTimeoutReply(reply: Uint8Array): boolean {
  return /^(?:[*$]-1|_)\r/.test(latin1Text(reply.subarray(0, 4)));
}

/**
 * Returns the function for `Call.renew`, which re-encodes the command with its remaining timeout. The timeout starts
 * now.
 */
export function renewalOf(
  rule: Rule,
  request: Request,
  clock: Pick<Clock, "steadyMs">,
): () => Uint8Array {
  const words = request.words();
  const at = timeoutAt(rule, request);
  const unitMs = rule.row.group === "stream" ? 1 : 1000;
  const timeoutMs = Number(request.text(at)) * unitMs;
  const startedMs = clock.steadyMs();
  // A timeout in any other format is forwarded unchanged, for the owner to validate. A timeout of 0 means no limit.
  const form = unitMs === 1 ? /^[1-9]\d{0,11}$/ : /^\d{0,9}(?:\.\d+)?$/;
  const isLimited = form.test(request.text(at)) && timeoutMs > 0;
  return () => {
    // Redis 7.0 may round one millisecond down to 0.
    const leftMs = Math.max(2, Math.ceil(startedMs + timeoutMs - clock.steadyMs()));
    return encodeCommand(isLimited ? words.with(at, latin1(String(leftMs / unitMs))) : words);
  };
}

/**
 * Forwards CLIENT UNBLOCK to the nodes on which the target client is blocked. Returns undefined if the command should
 * be answered locally instead.
 */
export function unblock(asker: Asker, request: Request): Promise<Uint8Array> | undefined {
  const ending = request.count === 3 ? "timeout" : request.text(3).toLowerCase();
  if (request.count > 4 || (ending !== "timeout" && ending !== "error")) return undefined;
  const target = asker.parts.blocked.get(Number(request.text(2)));
  if (target === undefined || String(target.client.id) !== request.text(2)) return undefined;
  const words = request.words();
  const asked = placesOfWait(target).map(({ ownerId, remoteId }) =>
    asker.askNode(ownerId, words.with(2, latin1(remoteId))),
  );
  return asked.length === 0 ? undefined : Promise.all(asked).then(mostTelling);
}

/** Of several replies to CLIENT UNBLOCK, returns an error, or else a success, or else the 0. */
function mostTelling(replies: Uint8Array[]): Uint8Array {
  const success = replies.find((reply) => decode(reply).text === "1");
  return replies.find(isErrorBytes) ?? success ?? (replies[0] as Uint8Array);
}

/**
 * Implements `Client.unblockForwarded`, which unblocks a client without waiting for another node's reply. It is used
 * when this node stops, and for CLIENT UNBLOCK inside a transaction, which cannot wait.
 */
export function unblockAtOnce({ parts, links }: Asker, id: number, fails: boolean): boolean {
  const target = parts.blocked.get(id);
  if (target === undefined) return false;
  const places = placesOfWait(target);
  for (const { ownerId, remoteId } of target.unblockCount === 0 ? places : []) {
    const call = callOf(["CLIENT", "UNBLOCK", remoteId, fails ? "error" : "timeout"], -1);
    target.unblockCount++;
    void parts.sideLinks.ask(ownerId, links.profile, call).then(() => target.unblockCount--);
  }
  return places.length > 0;
}

/** Returns the nodes on which a client is blocked, and the client ID that its link has on each. */
function placesOfWait({ links }: Asker): { ownerId: string; remoteId: string }[] {
  return links.busy.flatMap(({ ownerId, remoteId }) =>
    remoteId === undefined ? [] : [{ ownerId, remoteId }],
  );
}
