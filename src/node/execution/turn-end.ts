import type { CurrentCall } from "../clients/current-call.ts";

/**
 * A queue of actions that are deferred until no client is being served, and then run in order (like
 * processUnblockedClients in Redis).
 */
export class TurnEnd {
  private actions: (() => void)[] = [];
  private at = 0;
  isDue = false;
  /** True while the actions run. Actions that are added meanwhile run after the existing ones. */
  private running = false;
  /** True while effects of a core (replication, cluster) are performed: clients continue afterwards. */
  performing = false;

  constructor(
    private readonly call: CurrentCall,
    private readonly endTurn: () => void,
  ) {}

  /** Runs `action` when there is no current client: at once, or at the end of the current call. */
  add(action: () => void): void {
    this.actions.push(action);
    this.isDue = true;
    if (this.call.client === undefined) this.endTurn();
  }

  /**
   * Runs `action` as a turn of its own: clients that it releases continue after it. Otherwise their commands could call
   * the core whose effects `action` is performing.
   */
  asTurn(action: () => void): void {
    if (this.call.client !== undefined || this.performing) {
      action();
      return;
    }
    this.performing = true;
    try {
      action();
    } finally {
      this.performing = false;
    }
    this.endTurn();
  }

  run(): void {
    if (this.running) return;
    this.running = true;
    try {
      while (this.at < this.actions.length && !this.performing) {
        const action = this.actions[this.at++] as () => void;
        action();
      }
    } finally {
      this.running = false;
    }
    if (this.at < this.actions.length) return;
    this.actions = [];
    this.at = 0;
    this.isDue = false;
  }
}
