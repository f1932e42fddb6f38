/** What the cluster keeps in the durable mode. `mode.ts` changes it. */
import { DurableCore } from "./core.ts";
import type { Ledger } from "./standing.ts";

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

  constructor(id: string, ledger: Ledger) {
    this.core = new DurableCore(id, ledger);
  }

  /** True if a reply could show a write that may still be lost. */
  get isAhead(): boolean {
    return this.core.confirmed < this.writtenOffset;
  }
}
