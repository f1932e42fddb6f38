/** Stores the entries of SLOWLOG and COMMANDLOG. */
import { Logged } from "../../../assembly/abi.ts";
import { concat, latin1 } from "../../base/bytes/bytes.ts";
import { array, bulk, bulks, integer, KeptReply, type ReplyValue } from "../../base/redis/reply.ts";

/**
 * A command to be logged. It may be truncated, but includes at least as many arguments and bytes as the limits in
 * `Logged` specify.
 */
export interface LoggedCommand {
  readonly argv: readonly Uint8Array[];
  /** The number of all arguments. */
  readonly count: number;
  /** The whole lengths of the arguments, if these may be cut. */
  readonly lengths?: readonly number[];
}

/** What an entry shows of its client. */
interface Sender {
  readonly name: string;
  readonly link: { readonly remoteAddress: string };
}

/** How much of a command an entry keeps. */
export interface EntryLimits {
  readonly argumentsMax: number;
  readonly argumentBytesMax: number;
}

const usualLimits: EntryLimits = {
  argumentsMax: Logged.Arguments,
  argumentBytesMax: Logged.ArgumentBytes,
};

/** The latest commands that were slow, or had a large request, or a large reply: SLOWLOG and COMMANDLOG. */
export class CommandLog {
  /** Microseconds or bytes from which a command is logged; Infinity: never. */
  threshold = Number.POSITIVE_INFINITY;
  limits = usualLimits;
  private lengthMax = 0;
  /** Newest first. */
  private entries: ReplyValue[] = [];
  private nextId = 0;
  private lastAmount = 0;

  /** A negative threshold turns the log off. */
  configure(threshold: number, lengthMax: number): void {
    this.threshold = threshold < 0 ? Number.POSITIVE_INFINITY : threshold;
    this.lengthMax = lengthMax;
    this.entries.splice(lengthMax);
  }

  /** Adds a command. The caller has compared `amount` with the threshold. */
  add(client: Sender, nowMs: number, amount: number, command: LoggedCommand): void {
    if (this.lengthMax === 0) return;
    this.lastAmount = Math.round(amount);
    const entry = array([
      integer(this.nextId++),
      integer(Math.floor(nowMs / 1000)),
      integer(this.lastAmount),
      bulks(shorten(command, this.limits)),
      bulk(client.link.remoteAddress),
      bulk(client.name),
    ]);
    this.entries.unshift(new KeptReply(() => entry));
    if (this.entries.length > this.lengthMax) this.entries.pop();
  }

  get length(): number {
    return this.entries.length;
  }

  /** Both are 0 while the log is empty. */
  get newest(): { readonly id: number; readonly amount: number } {
    return this.length === 0
      ? { id: 0, amount: 0 }
      : { id: this.nextId - 1, amount: this.lastAmount };
  }

  reset(): void {
    this.entries = [];
  }

  /** Returns the reply to GET. A negative count means all entries. */
  reply(count: number): ReplyValue {
    return array(this.entries.slice(0, count < 0 ? undefined : count));
  }
}

/** Returns copies of the first bytes of the first arguments, with notes about the rest. */
export function shorten(
  { argv, count, lengths }: LoggedCommand,
  limits = usualLimits,
): Uint8Array[] {
  const kept = count > limits.argumentsMax ? argv.slice(0, limits.argumentsMax - 1) : argv;
  const texts: Uint8Array[] = kept.map((argument, index) => {
    const start = argument.slice(0, limits.argumentBytesMax);
    const more = (lengths?.[index] ?? argument.length) - start.length;
    return more === 0 ? start : concat([start, latin1(`... (${more} more bytes)`)]);
  });
  if (kept.length < count) texts.push(latin1(`... (${count - kept.length} more arguments)`));
  return texts;
}
