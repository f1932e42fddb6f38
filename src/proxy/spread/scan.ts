/**
 * SCAN over all shards, in slot order. After each step, the scanned node is asked which slots it owns, and only slots
 * that were entirely on that node count as scanned. So no key is missed while slots are migrating.
 *
 * A call stops at a slot boundary if it can, because the cursor is then below 2^31. In the middle of a slot, the cursor
 * also needs a position and a fingerprint, which do not fit into 31 bits.
 */

import { latin1Text } from "../../base/bytes/bytes.ts";
import {
  forwardRetryMsMax,
  scanRangesMax,
  scanSlotKeysMax,
  scanStepsMax,
} from "../../base/limits.ts";
import { keyHashSlot, SLOT_COUNT } from "../../base/redis/hash-slot.ts";
import { array, bulk, bulks, encodeReply } from "../../base/redis/reply.ts";
import { infoText } from "../../resp/info-fields.ts";
import type { Reply } from "../../resp/reply.ts";
import { nodeIdentity } from "../owners/login.ts";
import type { Asker } from "./asker.ts";
import { type Call, callOf, decode, errorBytes, refusalIn } from "./call.ts";
import type { OwnerLink } from "./owner-link.ts";
import { beingMoved } from "./patience.ts";
import {
  type Cursor,
  type CursorForm,
  cursorAt,
  cursorFormOf,
  cursorText,
  fingerprintMax,
  parseCursor,
  shortened,
} from "./scan-cursor.ts";

/**
 * A range of slots that one node owns, from the cursor's slot up to but excluding `end`. If the first slot is
 * migrating, `target` is the ID of its destination node.
 */
interface Holding {
  readonly end: number;
  readonly target?: string | undefined;
}

interface Server {
  readonly runId: string;
  readonly form: CursorForm | undefined;
}

interface Page {
  readonly keys: string[];
  readonly next: Cursor;
}

/**
 * The result of one scan step: a page, an encoded error for the client, or a string with the reason to retry. `server`
 * is set if the node stopped before the end of its slot range.
 */
type Step = (Page & { readonly server?: Server }) | Uint8Array | string;

/**
 * Caches the run ID and cursor format of the server behind each socket. An entry cannot go stale, because a restart
 * closes that socket.
 */
const servers = new WeakMap<object, Server>();

export async function scan(asker: Asker, words: readonly Uint8Array[]): Promise<Uint8Array> {
  const texts = words.map(latin1Text);
  const given = parseCursor(texts[1] ?? "");
  if (given === undefined) return errorBytes("ERR invalid cursor");
  const page = await pageFrom(asker, given, texts);
  if (page instanceof Uint8Array) return page;
  return encodeReply(array([bulk(cursorText(page.next)), bulks(page.keys)]), 2);
}

/** Runs the scan steps for one SCAN call of the client. Returns a page of keys, or an encoded error reply. */
async function pageFrom(
  asker: Asker,
  start: Cursor,
  texts: readonly string[],
): Promise<Page | Uint8Array> {
  const { shards, node } = asker.parts;
  const countAt = texts.findLastIndex((text, at) => at % 2 === 0 && /^count$/i.test(text));
  const count = countAt < 0 ? 10 : Number(texts[countAt + 1]);
  const dueMs = node.clock.steadyMs() + shards.patienceMs;
  let cursor = start;
  let keys: string[] = [];
  let askedKeys = count;
  let command = texts;
  for (let steps = 0; steps < scanStepsMax;) {
    const step: Step = await walk(asker, cursor, command);
    if (step instanceof Uint8Array) return step;
    if (typeof step === "string") {
      if (node.clock.steadyMs() > dueMs || shards.isHopeless(cursor.slot))
        return errorBytes(`CLUSTERDOWN Slot ${cursor.slot} is not served: ${step}`);
      await asker.sleep(forwardRetryMsMax / 5);
      continue;
    }
    steps++;
    keys = keys.concat(step.keys);
    command = texts;
    if (step.server?.form !== undefined) {
      const { slot } = step.next;
      // Stop at the slot boundary, and leave the partly scanned slot to the next SCAN call.
      if (slot > start.slot)
        return { keys: keys.filter((key) => keyHashSlot(key) < slot), next: cursorAt(slot) };
      if (start.position === 0n && askedKeys < scanSlotKeysMax) {
        // Doubling the work finishes a small slot in a few round trips.
        const more = Math.min(askedKeys, scanSlotKeysMax - askedKeys);
        askedKeys += more;
        command = [...texts, "COUNT", String(more)];
        cursor = step.next;
        continue;
      }
    }
    const short: Cursor | undefined = step.server?.runId ? shortened(step.next, cursor) : step.next;
    cursor = short ?? step.next;
    if (short === undefined) continue;
    if (steps >= scanRangesMax) break;
    // A nonzero fingerprint means that the node stopped within its slot range, so it has done the work that COUNT asks
    // for.
    if (cursor.slot >= SLOT_COUNT || cursor.fingerprint !== 0 || keys.length >= count) break;
  }
  return { keys, next: cursor };
}

async function walk(asker: Asker, cursor: Cursor, texts: readonly string[]): Promise<Step> {
  const { shards } = asker.parts;
  const { slot } = cursor;
  const owner = shards.ownerOf(slot);
  const knownEnd = shards.endOfRange(slot);
  if (owner === null)
    return shards.queries.state === "ok"
      ? { keys: [], next: cursorAt(knownEnd) }
      : "it has no owner";
  const ask = (): Promise<Holding | string> => holdingOf(asker, owner, slot, knownEnd);
  let before = cursor.isAtTarget ? await ask() : undefined;
  if (typeof before === "string") return before;
  const link = asker.links.to(before?.target ?? owner);
  if (link === undefined) return "its owner cannot be reached";
  const server = await serverOf(asker, link);
  if (typeof server === "string") return server;
  const { form, runId } = server;
  // If the server does not scan in slot order, a slot range is covered only if the node owns it throughout the scan.
  if (form === undefined) before ??= await ask();
  if (typeof before === "string") return before;
  const print = `${link.ownerId} ${runId} ${form === undefined ? before?.end : ""}`;
  const fingerprint = 1 + (Bun.hash.crc32(print) % fingerprintMax);
  const position = fingerprint === cursor.fingerprint ? cursor.position : 0n;
  const start = String(form?.encode(slot, position) ?? position);
  const call = callOf([texts[0] ?? "", start, ...texts.slice(2)], -1);
  const scanned = asker.askOn(link, call);
  // Slot ownership must be checked after the SCAN. Unless both commands use the same link, wait for the SCAN's reply
  // first.
  if (link.ownerId !== owner || !asker.mayRun(clusterNodes)) await scanned;
  const [bytes, holding] = await Promise.all([scanned, ask()]);
  const reply = decode(bytes);
  if (reply.type === "error") return isPassing(call, reply) ? reply.text : bytes;
  if (typeof holding === "string") return holding;
  const { end, target } = holding;
  if (before !== undefined && (before.end !== end || before.target !== target)) return beingMoved;
  const keys = (reply.items[1]?.items ?? [])
    .map(({ text }) => text)
    .filter((key) => keyHashSlot(key) >= slot && keyHashSlot(key) < end);
  const reached = BigInt(reply.items[0]?.text ?? 0);
  const next = form?.decode(reached) ?? { slot, position: reached };
  const isAtTarget = link.ownerId !== owner;
  if (next.position >= 2n ** 33n) return unknownCursor;
  if (reached !== 0n && next.slot < end)
    return { keys, next: { ...next, isAtTarget, fingerprint }, server };
  return { keys, next: target === undefined || isAtTarget ? cursorAt(end) : cursorAt(slot, true) };
}

const unknownCursor = errorBytes(
  "ERR SCAN must ask the nodes which server software they run. " +
    "Allow INFO for this user, or set masteruser and masterauth.",
);
const clusterNodes = ["CLUSTER", "NODES"];

/**
 * Asks a node for the range of slots that it owns, starting at `slot`. A migrating slot forms a range of its own. A
 * string result is the reason to retry.
 */
async function holdingOf(
  asker: Asker,
  id: string,
  slot: number,
  knownEnd: number,
): Promise<Holding | string> {
  const reply = await inquire(asker, id, clusterNodes);
  if (typeof reply === "string") return reply;
  // If neither the client's user nor this node's may run CLUSTER NODES, rely on the slot map from the cluster bus.
  if (reply.type === "error") return { end: knownEnd };
  const own = /^\S+ \S+ myself.*$/m.exec(reply.text)?.[0].split(" ").slice(8) ?? [];
  let end = slot;
  for (const word of own) {
    const [first = -1, last = first] = word.split("-").map(Number);
    if (first <= slot && slot <= last) end = Math.min(last + 1, knownEnd);
  }
  if (end === slot) return beingMoved;
  for (const word of own) {
    const [, leaving = -1, target] = /^\[(\d+)->-(\w+)\]$/.exec(word) ?? [];
    if (Number(leaving) === slot) return { end: slot + 1, target };
    if (Number(leaving) > slot) end = Math.min(end, Number(leaving));
  }
  return { end };
}

async function serverOf(asker: Asker, link: OwnerLink): Promise<Server | string> {
  const known = servers.get(link.carrier);
  if (known !== undefined) return known;
  const reply = await inquire(asker, link.ownerId, ["INFO", "server"]);
  if (typeof reply === "string") return reply;
  const runId = infoText(reply.text, "run_id") ?? "";
  const server = { runId, form: cursorFormOf(reply.text) };
  if (reply.type !== "error") servers.set(link.carrier, server);
  return server;
}

/**
 * Sends a query such as INFO to a node, as the client's user if that is permitted, and otherwise as this node's user. A
 * string result is the reason to retry.
 */
async function inquire(
  asker: Asker,
  id: string,
  words: readonly string[],
): Promise<Reply | string> {
  const { node } = asker.parts;
  const call = callOf(words, -1);
  const asked = asker.mayRun(words)
    ? asker.askOn(asker.links.to(id), call)
    : asker.askAs({ ...nodeIdentity(node), protocol: 2, database: 0, noTouch: false }, id, call);
  const reply = decode(await asked);
  return reply.type === "error" && isPassing(call, reply) ? reply.text : reply;
}

/** Returns true if the error is transient, so that a retry may succeed. */
function isPassing({ isUnreached }: Call, { text }: Reply): boolean {
  return isUnreached || refusalIn(text) !== undefined;
}
