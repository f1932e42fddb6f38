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
  /** No correct reply can be given, so the client is disconnected once it has been sent all earlier replies. */
  Fatal = 3,
  /** The call has failed and will not be retried. Its reply is an error that gives the reason. */
  Failed = 4,
}

export interface ScriptText {
  readonly name: string;
  readonly text: string;
  /** False if clients have only sent it with EVAL. */
  readonly isLoaded: boolean;
}

/** A command, or a whole transaction, that is being forwarded to the node that owns its keys. */
export class Call {
  state: CallState = CallState.Waiting;
  /** Start and end offsets of the command's key in `bytes`. Both are 0 unless the command has exactly one key. */
  keyStart = 0;
  keyEnd = 0;
  /** Number of replies that precede the call's final reply: those to MULTI and to the queued commands. */
  leadingReplies = 0;
  /** Scripts that must be loaded on the owner before the command runs. */
  scripts: readonly ScriptText[] | undefined;
  /**
   * For a script, the method used to distinguish errors that the script returns from the owner's refusal to run it. See
   * `guardOf` in `scripts.ts`.
   */
  guard: "transaction" | "probe" | undefined;
  /** The OOM error that the owner returned when it could not queue the script in a transaction. */
  memoryError: string | undefined;
  /** True if nobody waits for the reply. */
  isIgnored = false;
  /** If set, the reply goes to this callback and not to the client. Callbacks run in the order of the calls. */
  collect: ((reply: Uint8Array) => void) | undefined;
  /** A reply size limit that overrides the client's limit. `isTooLong` is set if the reply exceeds the limit. */
  replyBytesMax: number | undefined;
  isTooLong = false;
  /** Number of bytes that the link has buffered so far of a long, incomplete reply. */
  arrivedBytes = 0;
  /** Has the reply from `replyStart` to `replyEnd`, until all earlier calls have been answered. */
  reply: Uint8Array | undefined;
  replyStart = 0;
  replyEnd = 0;
  /** Calls with the same number have arrived from their client together. 0 for a call that this node has made. */
  batch = 0;
  /** The node to which the call was last redirected. `asks` is true for ASK and false for MOVED. */
  redirect: { readonly id: string; readonly asks: boolean } | undefined;
  refusals = 0;
  /** The deadline for retrying the call. It is 0 until the call is first refused. */
  dueMs = 0;
  /** Number of times that a link was lost after this call had been sent over it. */
  losses = 0;
  /** True if the call was bound to a specific link, and failed because that link was lost or could not be opened. */
  isUnreached = false;
  /** For a blocking command, returns the command re-encoded with its remaining timeout, so that it can be resent. */
  renew: (() => Uint8Array) | undefined;
  /** The next call in the queue of the link that has this one. */
  next: Call | undefined;
  /** The guard that this link has used. It needs none if its owner marks the errors of scripts. */
  usedGuard: Call["guard"];
  /** Number of replies to ASKING and SCRIPT LOAD, which come before all others of this call. */
  prefixReplies = 0;

  constructor(
    public bytes: Uint8Array,
    public start: number,
    public end: number,
    /** The slot that routes the call, or -1 if the call is bound to a specific link and is not retried. */
    public slot: number,
    /** True if the command may write, and therefore must not run twice. */
    public writes: boolean,
  ) {}

  /** Returns true if this call and `other` may access the same key. */
  overlaps(other: Call): boolean {
    if (this.slot !== other.slot) return false;
    if (this.keyEnd === 0 || other.keyEnd === 0) return true;
    const key = this.bytes.subarray(this.keyStart, this.keyEnd);
    return Buffer.compare(key, other.bytes.subarray(other.keyStart, other.keyEnd)) === 0;
  }
}

/**
 * Restores the command order after an owner has refused one command but run a later one on the same key, as can happen
 * at the end of a failover. If the later command is a read, its reply is dropped and it is repeated. If it is a write,
 * it cannot be undone, so the refused command must never run. Returns the size of the dropped replies in bytes.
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
      if (call.reply !== undefined) droppedBytes += call.replyEnd - call.replyStart;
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

/** Builds the probe for a script call: the same command and keys, but with an empty script. See `scripts.ts`. */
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

/**
 * Matches the errors which prove that a command has not run. A script can return the same texts; `scripts.ts` explains
 * how the two cases are told apart.
 */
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

/**
 * Parses an error which means that the command has not run and may be resent. For MOVED and ASK, the result includes
 * the redirection. Returns undefined for any other error.
 */
export function refusalIn(text: string): { kind?: string; address?: string } | undefined {
  const found = refusal.exec(text);
  return found === null ? undefined : { ...found.groups };
}
