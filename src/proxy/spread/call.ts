/**
 * Represents a command that is forwarded to the node that owns its keys, and recognizes the errors that mean it has not
 * run.
 */
import { latin1 } from "../../base/bytes/bytes.ts";
import type { Text } from "../../base/redis/reply.ts";
import { encodeCommand } from "../../resp/command.ts";
import { ReplyReader } from "../../resp/reader.ts";
import type { Reply } from "../../resp/reply.ts";

export enum CallState {
  /** The command has not run yet, and is waiting to be sent. */
  Waiting = 0,
  Sent = 1,
  Answered = 2,
  /** No reply would be true, so the client is closed when its turn comes. */
  Fatal = 3,
  /** It has not run, and its reply says why. */
  Failed = 4,
}

export interface ScriptText {
  readonly name: string;
  readonly text: string;
}

/** A command, or a whole transaction, that is being forwarded to the node that owns its keys. */
export class Call {
  state: CallState = CallState.Waiting;
  /** Where its key is in `bytes`; both 0 unless it has exactly one. */
  keyStart = 0;
  keyEnd = 0;
  /** It may keep its link busy, or leaves state there, so the link is the client's own. */
  isPrivate = false;
  /** Replies that come before its own: those to MULTI and the queued commands. */
  leadingReplies = 0;
  /** Scripts that the owner must know. */
  scripts: readonly ScriptText[] | undefined;
  /** Of a script: what is sent with it to tell its errors from the owner's refusals. See `scripts.ts`. */
  guard: "transaction" | "probe" | undefined;
  /** The error of an owner that had no memory to queue the script. */
  memoryError: string | undefined;
  /** A read that no pause of writes holds, and that gives the same on any link. */
  mayBypass: boolean;
  /** Gets the reply instead of the client, in the order of the calls. */
  collect: ((reply: Uint8Array) => void) | undefined;
  /** A bound on its reply in place of the client's, and whether the reply has exceeded it. */
  replyBytesMax: number | undefined;
  isTooLong = false;
  /** Bytes of a long reply that its link has kept so far. */
  arrivedBytes = 0;
  /** The reply, while earlier calls have none. */
  reply: Uint8Array | undefined;
  /** The node that the last refusal has named, and whether by ASK. */
  redirect: { readonly id: string; readonly asks: boolean } | undefined;
  refusals = 0;
  /** When it stops waiting for an owner; 0 before the first refusal. */
  dueMs = 0;
  /** Links that have ended after it was sent on them. */
  losses = 0;
  /** Of a call to one given link: it has failed because a link has ended, or there was none. */
  isUnreached = false;
  /** Its last link was taken back before it has run. */
  isRecalled = false;
  /** Of a blocking command: returns it with what is left of its timeout. */
  renew: (() => Uint8Array) | undefined;

  constructor(
    public bytes: Uint8Array,
    public start: number,
    public end: number,
    /** -1 for a call to one given link, which is not repeated. */
    readonly slot: number,
    /** It must not run twice. */
    readonly writes: boolean,
  ) {
    this.mayBypass = !writes;
  }

  /** Returns true if the two may use the same key. */
  overlaps(other: Call): boolean {
    if (this.slot !== other.slot) return false;
    if (this.keyEnd === 0 || other.keyEnd === 0) return true;
    const key = this.bytes.subarray(this.keyStart, this.keyEnd);
    return Buffer.compare(key, other.bytes.subarray(other.keyStart, other.keyEnd)) === 0;
  }
}

/**
 * An owner may refuse one command and run the next, as at the end of a failover. A read that has overtaken must be
 * repeated. A write cannot be taken back, so the overtaken command must not run any more. Returns the bytes of the
 * replies that are dropped.
 */
export function undoOvertaking(calls: readonly Call[]): number {
  const waiting = new Map<number, Call[]>();
  let droppedBytes = 0;
  for (const call of calls) {
    if (call.slot < 0 || call.state === CallState.Failed) continue;
    const earlier = waiting.get(call.slot) ?? [];
    if (call.state !== CallState.Waiting) {
      const overtaken = earlier.find((each) => each.overlaps(call));
      if (overtaken === undefined) continue;
      if (call.writes) {
        overtaken.state = CallState.Fatal;
        continue;
      }
      droppedBytes += call.reply?.length ?? 0;
      call.reply = undefined;
      call.state = CallState.Waiting;
    }
    earlier.push(call);
    waiting.set(call.slot, earlier);
  }
  return droppedBytes;
}

export function callOf(words: readonly Text[], slot: number, writes = false): Call {
  const bytes = encodeCommand(words);
  return new Call(bytes, 0, bytes.length, slot, writes);
}

/** For a command that changes a setting or a client. A bypass would run it a second time, much later. */
export function withoutBypass(call: Call): Call {
  call.mayBypass = false;
  return call;
}

/** Returns the command and keys of a script's call, without the script. */
export function probeOf({ bytes, start, end }: Call): Uint8Array {
  const words = decode(bytes.subarray(start, end)).items.map(({ text }) => text);
  const keyCount = Math.max(0, Number(words[2]) || 0);
  return encodeCommand(words.slice(0, 3 + keyCount).with(1, ""));
}

export function errorBytes(text: string): Uint8Array {
  return latin1(`-${text}\r\n`);
}

export function tooLong(bytesMax: number): Uint8Array {
  return errorBytes(`ERR The reply is larger than ${bytesMax} bytes, which is too long to forward`);
}

export function isErrorBytes(reply: Uint8Array): boolean {
  return reply[0] === 0x2d;
}

/** Decodes one whole reply. */
export function decode(bytes: Uint8Array): Reply {
  const reader = new ReplyReader({ bytesMax: Number.POSITIVE_INFINITY });
  const [reply] = reader.read(bytes);
  return reply ?? { type: "error", text: `ERR ${reader.fault?.text}`, items: [] };
}

export const crossSlotText = "CROSSSLOT Keys in request don't hash to the same slot";

/** The errors after which a command has surely not run. A script can return the same texts: see `scripts.ts`. */
const refusal = new RegExp(
  "^(?:EXECABORT Transaction discarded because of: )?(?:" +
    [
      "(?<kind>MOVED|ASK) \\d+ (?<address>\\S*:\\d+)",
      "TRYAGAIN Multiple keys request during rehashing of slot",
      "CLUSTERDOWN (?:Hash slot not served|The cluster is down(?: and only accepts read commands)?)",
      "LOADING \\w+ is loading the dataset in memory",
      "READONLY You can't write against a read only replica.*",
      "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'\\.",
      "UNBLOCKED force unblock from blocking operation, instance state changed .*",
    ].join("|") +
    ")$",
);

/** Returns undefined unless the error says that the command may be sent again. */
export function refusalIn(text: string): { kind?: string; address?: string } | undefined {
  const found = refusal.exec(text);
  return found === null ? undefined : { ...found.groups };
}
