/** What `src/node/durable/durable.ts` does, for a simulated machine. Its clients use one slot. */
import type { Durable } from "../../../src/cluster/durable/state.ts";
import { type CopyHost, DurableCopy } from "../../../src/node/durable/copy.ts";
import type { Write, Writes } from "../writes.ts";

interface Machine extends Pick<CopyHost, "replicate" | "step"> {
  /** Null while the files are loaded again. */
  replication(): CopyHost["replication"] | null;
  /** Runs the action in the next turn of this process. */
  soon(action: () => void): void;
  sync(): void;
}

export class DurableShell {
  readonly copy: DurableCopy;
  private held: { readonly value: Write | null; readonly offset: number }[] = [];

  constructor(
    private readonly state: Durable,
    private readonly writes: Writes,
    private readonly machine: Machine,
  ) {
    this.copy = new DurableCopy({
      ...machine,
      core: state.core,
      get replication() {
        return machine.replication()!;
      },
      takeJournal: () => {},
      syncSoon: () => machine.soon(machine.sync),
      step: () => machine.soon(machine.step),
      onProgress: () => this.release(),
    });
  }

  apply(): void {
    const { state } = this;
    if (this.machine.replication() !== null) this.copy.follow(state.service);
    if (state.service === "none") state.writtenOffset = 0;
    if (state.service === "none" || state.service === "refusing") this.held = [];
  }

  onWritten(): void {
    this.state.writtenOffset = this.machine.replication()!.offset;
    this.machine.soon(this.machine.sync);
  }

  /** A client has written this value, or reads it. */
  reply(value: Write | null): void {
    const { service, hasUncommitted, writtenOffset } = this.state;
    if (service === "none" || (service === "refusing" && hasUncommitted)) return;
    this.held.push({ value, offset: writtenOffset });
    this.release();
  }

  private release(): void {
    const { commitOffset, hardState } = this.state.core;
    while (this.held[0] !== undefined && this.held[0].offset <= commitOffset)
      this.writes.see(this.held.shift()!.value, hardState.term);
  }
}
