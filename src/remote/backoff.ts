/** Exponential backoff for the tools: the pause between retries doubles with each attempt. */
import { backOff } from "../base/backoff.ts";

export class Backoff {
  private pauseMs = 0;
  private endMs = 0;

  constructor(private readonly firstMs = 100) {}

  /** Negative once the pause is over. */
  get leftMs(): number {
    return this.endMs - performance.now();
  }

  begin(pauseMsMax: number): void {
    this.pauseMs = backOff(Math.max(this.pauseMs, this.firstMs / 2), pauseMsMax);
    this.endMs = performance.now() + this.pauseMs;
  }

  /** Ends the present pause. The next one still doubles. */
  skip(): void {
    this.endMs = 0;
  }

  /** Makes the next pause as short as the first. */
  reset(): void {
    this.pauseMs = 0;
  }
}
