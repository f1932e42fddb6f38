/** Handles the forwarding of blocking commands, such as BLPOP. */

import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import type { Clock } from "../../node/clock.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { Asker } from "./asker.ts";
import { callOf, withoutBypass } from "./call.ts";
import { nobody } from "./owner-link.ts";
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
 * Forwards CLIENT UNBLOCK to the node on which the target client is blocked. Returns undefined if the command should be
 * answered locally instead.
 */
export function unblock(asker: Asker, request: Request): Promise<Uint8Array> | undefined {
  const ending = request.count === 3 ? "timeout" : request.text(3).toLowerCase();
  if (request.count > 4 || (ending !== "timeout" && ending !== "error")) return undefined;
  const target = asker.parts.blocked.get(Number(request.text(2)));
  if (target === undefined || String(target.client.id) !== request.text(2)) return undefined;
  const place = placeOfWait(target);
  return place && asker.tellNode(place.ownerId, request.words().with(2, latin1(place.remoteId)));
}

/**
 * Implements `Client.unblockForwarded`, which unblocks a client without waiting for another node's reply. It is used to
 * end a WAIT, whose polling loop runs on this node, and for CLIENT UNBLOCK inside a transaction, which cannot wait.
 */
export function unblockAtOnce({ parts, links }: Asker, id: number, fails: boolean): boolean {
  const target = parts.blocked.get(id);
  const ending = fails ? "error" : "timeout";
  if (target?.wait !== undefined) {
    target.wait.ending = ending;
    return true;
  }
  const place = target && placeOfWait(target);
  const link = place && links.to(place.ownerId, false);
  if (place === undefined || link === undefined) return false;
  const call = withoutBypass(callOf(["CLIENT", "UNBLOCK", place.remoteId, ending], -1));
  link.send(call, { ...nobody, loginMs: links.loginMs });
  return true;
}

/** Returns the node on which a client is blocked on a key, and the client ID that its link has on that node. */
function placeOfWait({
  wait,
  lastLink: link,
}: Asker): { ownerId: string; remoteId: string } | undefined {
  if (wait !== undefined || link?.remoteId === undefined || link.loss !== undefined)
    return undefined;
  return { ownerId: link.ownerId, remoteId: link.remoteId };
}
