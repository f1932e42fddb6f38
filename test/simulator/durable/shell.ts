/** What `src/node/durable/durable.ts` does, for a simulated machine. */
import type { Durable } from "../../../src/cluster/durable/state.ts";
import { type CopyHost, DurableCopy } from "../../../src/node/durable/copy.ts";
import type { Write, Writes } from "../writes.ts";

interface Machine extends Pick<CopyHost, "replicate" | "step"> {
  /** Null while the files are loaded again. */
  replication(): CopyHost["replication"] | null;
  /** Runs the action in the next turn of this process. */
  soon(action: () => void): void;
  sync(): void;
  steadyMs(): number;
  systemMs(): number;
  /** Sends a PING, and returns the offset after it. Undefined while pings are paused. */
  ping(): number | undefined;
}

export class DurableShell {
  readonly copy: DurableCopy;
  /** The number of reads that needed no round trip. */
  leaseReads = 0;
  private held: { slot: number; value: Write | null; offset: number; floor: Write | null }[] = [];

  constructor(
    private readonly state: Durable,
    private readonly writes: Writes,
    private readonly machine: Machine,
  ) {
    this.copy = new DurableCopy({
      ...machine,
      get core() {
        return state.core;
      },
      get replication() {
        return machine.replication()!;
      },
      onAcknowledging: () => state.readLease.noteAcknowledged(machine.steadyMs()),
      takeJournal: () => {},
      syncSoon: () => machine.soon(machine.sync),
      step: () => machine.soon(machine.step),
      onProgress: () => this.release(),
      isRefused: () => false,
    });
  }

  apply(): void {
    const { state } = this;
    if (this.machine.replication() !== null) this.copy.follow(state.service);
    if (state.service === "none") state.writtenOffset = state.readOffset = 0;
    const serves = state.service === "confirming" || state.service === "waiting";
    if (!serves || state.hasStaleReplies) this.held = [];
    state.hasStaleReplies = false;
  }

  onWritten(nowMs: number): void {
    this.state.noteWrite(this.machine.replication()!.offset, nowMs);
    this.machine.soon(this.machine.sync);
  }

  requestCommit(): number {
    this.machine.soon(this.machine.sync);
    return this.machine.replication()!.offset;
  }

  /** A client has written this value, or reads it. */
  reply(slot: number, value: Write | null): void {
    const { service, hasUncommitted, writtenOffset } = this.state;
    if (service === "none" || (service === "refusing" && hasUncommitted)) return;
    this.held.push({ slot, value, offset: writtenOffset, floor: null });
    this.release();
  }

  /** A client reads this value, and must see all that any client has seen so far. */
  readFresh(slot: number, value: Write | null): void {
    const { state, machine } = this;
    if (state.service !== "confirming") return;
    const readOffset = state.readLease.isInUse
      ? state.readLease.readOffset(machine.steadyMs(), machine.systemMs(), this.beginRoundTrip)
      : this.beginRoundTrip();
    if (readOffset === Number.POSITIVE_INFINITY) return;
    if (readOffset < 0) this.leaseReads++;
    const offset = readOffset < 0 ? state.writtenOffset : readOffset;
    this.held.push({ slot, value, offset, floor: this.writes.seen.get(slot) ?? null });
    this.release();
  }

  /** Returns infinity while pings are paused. */
  private readonly beginRoundTrip = (): number => {
    const { state, machine } = this;
    const offset = machine.ping();
    if (offset === undefined) return Number.POSITIVE_INFINITY;
    state.readOffset = offset;
    machine.soon(machine.sync);
    return offset;
  };

  private release(): void {
    const { commitOffset, hardState } = this.state.core;
    while (this.held[0] !== undefined && this.held[0].offset <= commitOffset) {
      const { slot, value, floor } = this.held.shift()!;
      // The terms of different shards cannot be compared.
      this.writes.see(slot, value, this.state.shards.isDivided ? undefined : hardState.term, floor);
    }
  }
}
