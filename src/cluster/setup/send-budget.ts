/** A token bucket that limits how much of a site's setup a node broadcasts. */
import { HEADER_BYTES } from "../bus/layout.ts";
import { setupBurstBytes, setupBytesPerSecond } from "../limits.ts";

/** The header of the bus, and an upper bound for the line of JSON. */
const messageOverheadBytes = HEADER_BYTES + 400;

export class SendBudget {
  private bytes = setupBurstBytes;
  private refilledMs = 0;

  /** Returns false if a message with this much text must wait. */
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
