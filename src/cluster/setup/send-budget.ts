/**
 * A token bucket that limits the rate at which a node broadcasts scripts and keyspace event settings to the other nodes
 * of its site.
 */
import { HEADER_BYTES } from "../bus/layout.ts";
import { setupBurstBytes, setupBytesPerSecond } from "../limits.ts";

/** The size of a setup message without its script: the bus header, plus an upper bound for the line of JSON. */
const messageOverheadBytes = HEADER_BYTES + 400;

export class SendBudget {
  private bytes = setupBurstBytes;
  private refilledMs = 0;

  /**
   * Deducts the cost of a message with `textBytes` of script source. Returns false if the budget is too low, and the
   * message must wait.
   */
  take(textBytes: number, nowMs: number): boolean {
    const earned = ((nowMs - this.refilledMs) * setupBytesPerSecond) / 1000;
    this.bytes = Math.min(setupBurstBytes, this.bytes + earned);
    this.refilledMs = nowMs;
    const cost = textBytes + messageOverheadBytes;
    if (cost > this.bytes) return false;
    this.bytes -= cost;
    return true;
  }
}
