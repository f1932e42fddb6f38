import type { Engine } from "../../engine/engine.ts";
import type { Clock } from "../clock.ts";
import type { NodeModules } from "../modules.ts";
import type { Client } from "./client.ts";

/** The state of the current call: the engine works for one client at a time, on one chunk of its input. */
export class CurrentCall {
  client: Client | undefined;
  /** The client whose command made keys ready, while the clients that waited for them are served. */
  outer: Client | undefined;
  /** The client whose script continues after others have been served. */
  suspended: Client | undefined;
  /** Wall clock time for commands, in milliseconds. */
  nowMs: number;
  /** Monotonic time in milliseconds at which the engine's last run began. */
  segmentStartMs = 0;
  /** The current chunk; undefined if it lies in the engine's input region. */
  chunk: Uint8Array | undefined;
  inputLength = 0;
  /** Number of commands of the chunk that have run. */
  chunkCommands = 0;
  private readonly engine: Engine;
  private readonly clock: Clock;
  /** Records of clients that are gone; the engine may still use one of them. */
  private readonly closedHandles: number[] = [];

  constructor({ engine, clock }: NodeModules) {
    this.engine = engine;
    this.clock = clock;
    this.nowMs = clock.nowMs();
  }

  /** Reads the clock for the engine's next run. */
  beginSegment(): void {
    this.segmentStartMs = this.clock.monotonicMs();
    this.nowMs = this.clock.wallMs(this.segmentStartMs);
  }

  /** Returns true while the engine works for this client. */
  isCurrent(client: Client): boolean {
    return client === this.client || client === this.outer || client === this.suspended;
  }

  /** Frees the engine's record of a client that is gone: at once, or when the current call ends. */
  freeClient(client: Client): void {
    this.closedHandles.push(client.handle);
    if (this.client === undefined) this.freeClosedClients();
  }

  /** Must be called only between calls. */
  freeClosedClients(): void {
    if (this.suspended !== undefined) return;
    for (
      let handle = this.closedHandles.pop();
      handle !== undefined;
      handle = this.closedHandles.pop()
    ) {
      this.engine.freeClient(handle);
    }
  }

  /** Returns the bytes that were read. Valid while the client is the current one. */
  input(): Uint8Array {
    return this.chunk ?? this.engine.inputView(this.inputLength);
  }

  /** Ends the call. */
  clear(): void {
    this.client = undefined;
    this.chunk = undefined;
    this.inputLength = 0;
    if (this.closedHandles.length > 0) this.freeClosedClients();
  }
}
