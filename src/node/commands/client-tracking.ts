/** CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO. */
import { ClientFlag } from "../../../assembly/abi.ts";
import { latin1, untilZero } from "../../base/bytes/bytes.ts";
import { trackingPrefixBytesMax, trackingPrefixesMax } from "../../base/limits.ts";
import {
  bulk,
  bulkMap,
  bulks,
  error,
  integer,
  ok,
  type ReplyValue,
  set,
} from "../../base/redis/reply.ts";
import type { BareNode } from "../bare-node.ts";
import type { TrackingState } from "../clients/client.ts";
import {
  type BareCall,
  notAnInteger,
  outOfMemory,
  type Subcommands,
  syntaxError,
} from "./host-call.ts";

export const trackingSubcommands: Subcommands<BareNode> = {
  tracking,
  caching,
  getredir: ({ client }) => integer(client.tracking?.redirect ?? -1),
  trackinginfo: trackingInfo,
};

const modes = ["bcast", "optin", "optout"] as const;

interface Request {
  redirect: number;
  /** The options without a value. */
  readonly words: Set<string>;
  readonly prefixes: string[];
}

function tracking(call: BareCall): ReplyValue {
  const { client, node } = call;
  const request = parseRequest(call);
  if ("kind" in request) return request;
  if (call.word(2) === "off") {
    node.tracking.disable(client);
    return ok;
  }
  if (call.word(2) !== "on") return syntaxError;
  const { redirect, words, prefixes } = request;
  const fault = modeFault(request, client.tracking) ?? prefixFault(prefixes, client.tracking);
  if (fault !== undefined) return error(latin1(`ERR ${fault}`));
  const mode = modes.find((name) => words.has(name)) ?? "default";
  const wantsAll = mode === "bcast" && prefixes.length === 0;
  if (wantsAll && client.tracking?.prefixes[0] !== "") prefixes.push("");
  const options = { mode, redirect, noLoop: words.has("noloop") } as const;
  return node.tracking.enable(client, options, prefixes) ? ok : outOfMemory;
}

function parseRequest(call: BareCall): Request | ReplyValue {
  const request: Request = { redirect: 0, words: new Set(), prefixes: [] };
  for (let at = 3; at < call.count; at++) {
    const word = call.word(at);
    const hasValue = at + 1 < call.count;
    if (word === "redirect" && hasValue) {
      if (request.redirect !== 0) {
        return error("ERR A client can only redirect to a single other client");
      }
      const id = call.integer(++at);
      if (id === undefined) return notAnInteger;
      if (call.node.clients.get(id) === undefined) {
        return error("ERR The client ID you want redirect to does not exist");
      }
      request.redirect = id;
    } else if (word === "prefix" && hasValue) request.prefixes.push(call.text(++at));
    else if (word === "noloop" || modes.some((mode) => mode === word)) request.words.add(word);
    else return syntaxError;
  }
  return request;
}

function modeFault(
  { words, prefixes }: Request,
  state: TrackingState | undefined,
): string | undefined {
  const [bcast, optIn, optOut] = modes.map((mode) => words.has(mode));
  const advice =
    "before disabling tracking for this client, and then re-enabling it with a different mode.";
  if (!bcast && prefixes.length > 0) return "PREFIX option requires BCAST mode to be enabled";
  if (state !== undefined && bcast !== (state.mode === "bcast")) {
    return `You can't switch BCAST mode on/off ${advice}`;
  }
  if (bcast && (optIn || optOut)) return "OPTIN and OPTOUT are not compatible with BCAST";
  if (optIn && optOut) return "You can't specify both OPTIN mode and OPTOUT mode";
  if ((optIn && state?.mode === "optout") || (optOut && state?.mode === "optin")) {
    return `You can't switch OPTIN/OPTOUT mode ${advice}`;
  }
  return undefined;
}

function prefixFault(
  added: readonly string[],
  state: TrackingState | undefined,
): string | undefined {
  const known = state?.prefixes ?? [];
  const bytes = added.reduce((sum, { length }) => sum + length, state?.prefixBytes ?? 0);
  if (known.length + added.length > trackingPrefixesMax || bytes > trackingPrefixBytesMax) {
    return `A client can track at most ${trackingPrefixesMax} prefixes of ${trackingPrefixBytesMax} bytes in total`;
  }
  const overlapping = overlappingOf([...known, ...added]);
  const index = added.findIndex((prefix) => overlapping.has(prefix));
  const prefix = added[index];
  if (prefix === undefined) return undefined;
  const overlaps = (other: string): boolean => other.startsWith(prefix) || prefix.startsWith(other);
  const existing = known.find(overlaps);
  const other = existing ?? added.slice(index + 1).find(overlaps) ?? "";
  const which = existing === undefined ? "another provided" : "an existing";
  return (
    `Prefix '${untilZero(prefix)}' overlaps with ${which} prefix '${untilZero(other)}'. ` +
    "Prefixes for a single client must not overlap."
  );
}

/** Returns the prefixes that begin with another one, and those others. Sorts the list, to avoid comparing all pairs. */
function overlappingOf(prefixes: string[]): Set<string> {
  const found = new Set<string>();
  let shortest: string | undefined;
  for (const prefix of prefixes.sort()) {
    if (shortest !== undefined && prefix.startsWith(shortest)) found.add(shortest).add(prefix);
    else shortest = prefix;
  }
  return found;
}

function caching(call: BareCall): ReplyValue {
  const { tracking: state, handle } = call.client;
  if (state === undefined) {
    return error(
      "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled",
    );
  }
  const word = call.word(2);
  if (word !== "yes" && word !== "no") return syntaxError;
  const mode = word === "yes" ? "optin" : "optout";
  if (state.mode !== mode) {
    return error(
      `ERR CLIENT CACHING ${word.toUpperCase()} is only valid when tracking is enabled in ${mode.toUpperCase()} mode.`,
    );
  }
  call.node.engine.setClientFlag(handle, ClientFlag.Caching, true);
  return ok;
}

function trackingInfo(call: BareCall): ReplyValue {
  const state = call.client.tracking;
  const flags = [state === undefined ? "off" : "on"];
  if (state !== undefined && state.mode !== "default") flags.push(state.mode);
  if (call.hasFlag(ClientFlag.Caching)) {
    flags.push(state?.mode === "optin" ? "caching-yes" : "caching-no");
  }
  if (state?.noLoop) flags.push("noloop");
  if (state?.isBroken) flags.push("broken_redirect");
  return bulkMap([
    ["flags", set(flags.map(bulk))],
    ["redirect", integer(state?.redirect ?? -1)],
    ["prefixes", bulks(state?.prefixes ?? [])],
  ]);
}
