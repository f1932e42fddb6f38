/** A client that writes again and again, and measures the pauses between its confirmed writes. */
import { type Argument, encodeCommands } from "../clients/resp-client.ts";
import { pace, within } from "../run/time.ts";
import { until } from "../servers/server.ts";
import { connect, type WrittenNode } from "./confirmed-writes.ts";

const RETRY_MS = 10;
/** The patience of a client that waits for each reply. It is longer than any failover. */
export const FULL_PATIENCE_MS = 30_000;

export interface WriteLine {
  /** Resolves if the write is confirmed, and rejects otherwise. */
  write(): Promise<unknown>;
  close?(): void;
}

export class SteadyWriter {
  /** The longest time between two confirmations. Set it to 0 to begin a measurement. */
  longestPauseMs = 0;
  private confirmedCount = 0;
  private lastFailure: unknown;
  private isStopping = false;
  private readonly done: Promise<void>;

  /** `gapMs` is the time from a confirmation to the next write. */
  constructor(
    line: WriteLine,
    public gapMs = 10,
  ) {
    this.done = this.run(line);
  }

  /** Waits for the confirmation of a write that is sent after this call. */
  untilConfirmed(): Promise<void> {
    const wanted = this.confirmedCount + 2;
    const what = () => `a confirmed write; the last failure was ${this.lastFailure}`;
    return until(() => this.confirmedCount >= wanted, 3 * FULL_PATIENCE_MS, what);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.isStopping = true;
    return this.done;
  }

  private async run(line: WriteLine): Promise<void> {
    let confirmedMs = performance.now();
    while (!this.isStopping) {
      try {
        await line.write();
        const nowMs = performance.now();
        this.longestPauseMs = Math.max(this.longestPauseMs, nowMs - confirmedMs);
        confirmedMs = nowMs;
        this.confirmedCount++;
        await pace(this.gapMs);
      } catch (failure) {
        this.lastFailure = failure;
        await pace(Math.max(RETRY_MS, this.gapMs));
      }
    }
    line.close?.();
  }
}

export interface SetLineOptions {
  /** Returns the keys and values of the next pipeline. */
  next(): (readonly [key: string, value: Argument])[];
  /** Called for each OK, even if the rest of its pipeline fails. */
  onConfirmed?(key: string): void;
  /** Without a reply in this time, the client opens a new connection. */
  readonly patienceMs?: number;
}

/** Sends SET commands to one port. An error reply leaves the connection open. */
export function setLine(node: WrittenNode, options: SetLineOptions): WriteLine {
  const { next, onConfirmed, patienceMs = FULL_PATIENCE_MS } = options;
  let connection: ReturnType<typeof connect> | undefined;
  const close = (): void => {
    connection?.then((client) => client.close()).catch(() => undefined);
    connection = undefined;
  };
  const send = async (): Promise<unknown[]> => {
    connection ??= connect(node);
    const client = await connection;
    const entries = next();
    const replies = entries.map(async ([key]) => {
      const reply = await client.next();
      if (reply === "OK") onConfirmed?.(key);
      return reply;
    });
    client.send(encodeCommands(entries.map((entry) => ["SET", ...entry])));
    return Promise.all(replies);
  };
  const write = async (): Promise<void> => {
    const replies = await within(send(), patienceMs, node.address).catch((failure) => {
      close();
      throw failure;
    });
    if (!replies.includes("OK")) throw replies[0];
  };
  return { write, close };
}
