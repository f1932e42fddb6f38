import { hostCommandsMsMin, inputSliceMs } from "../../base/limits.ts";
import type { Clock } from "../clock.ts";

/**
 * Shares the event loop fairly among clients that send a lot of input at once. Such input is executed for at most
 * `inputSliceMs` per loop iteration ("turn"). Clients that have not finished by then continue, in order, in the next
 * iteration.
 */
export class TurnShare<Client> {
  private waiting: Client[] = [];
  private scheduled = false;
  private endMs = 0;

  constructor(
    private readonly modules: {
      readonly clock: Clock;
      readonly soon: (action: () => void) => void;
    },
    /** Continues a client, which may call `wait` again. */
    private readonly resume: (client: Client) => void,
  ) {}

  /**
   * Called when input of a client starts to be executed. Starts a new time slice, unless clients already wait for the
   * next turn: this turn's slice is used up then.
   */
  begin(nowMs: number): void {
    if (!this.scheduled) this.endMs = nowMs + inputSliceMs;
  }

  isOver(nowMs: number): boolean {
    return nowMs >= this.endMs;
  }

  /**
   * The engine yields for each host command. A client that began at `startedMs` gets more than one of them per turn.
   */
  isOverForHostCommands(nowMs: number, startedMs: number): boolean {
    return this.isOver(nowMs) && nowMs >= startedMs + hostCommandsMsMin;
  }

  /** Continues the client in a later turn. */
  wait(client: Client): void {
    this.waiting.push(client);
    this.schedule();
  }

  /** Removes the waiting clients that match, and returns them. */
  take(matches: (client: Client) => boolean): Client[] {
    const taken = this.waiting.filter(matches);
    this.waiting = this.waiting.filter((client) => !matches(client));
    return taken;
  }

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.modules.soon(() => this.runTurn());
  }

  private runTurn(): void {
    const { clock } = this.modules;
    this.endMs = clock.monotonicMs() + inputSliceMs;
    for (let left = this.waiting.length; left > 0 && !this.isOver(clock.monotonicMs()); left--) {
      // The others stay in the queue, because this one may begin a long script.
      const client = this.waiting.shift();
      if (client !== undefined) this.resume(client);
    }
    this.scheduled = false;
    if (this.waiting.length > 0) this.schedule();
  }
}
