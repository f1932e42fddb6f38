/** What the cluster keeps in the durable mode. `mode.ts` changes it. */
import { DurableCore } from "./core.ts";
import type { HardState } from "./status.ts";

/** What a primary does with writes. "none": this node has no slots. */
export type Service = "none" | "confirming" | "waiting" | "refusing";

export class Durable {
  readonly core: DurableCore;
  service: Service = "none";
  /** Set by the shell of a primary: the offset after its last write. Pings follow in the stream. */
  writtenOffset = 0;
  /** An earlier value of it, and for how long that has not been confirmed. */
  awaitedOffset = 0;
  waitedMs = 0;
  lookedMs = 0;
  /** This process has neither led nor followed. */
  isNew = true;
  stepsAside = false;
  leavesUntilMs = 0;
  announced = "";

  constructor(id: string, hardState: HardState) {
    this.core = new DurableCore(id, hardState);
  }

  /** True if a reply could show a write that may still be lost. */
  get hasUncommitted(): boolean {
    return this.core.commitOffset < this.writtenOffset;
  }
}
