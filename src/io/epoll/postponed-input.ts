/**
 * Holds the messages that a lazy replica reads from the cluster bus while it sleeps (`lazy-input.ts`). It has no
 * subscribers, so a published message need not start a turn of the event loop. The next turn handles the messages after
 * the replication stream and before any client, so a new subscriber gets none that arrived before it subscribed.
 */
export class PostponedInput {
  /**
   * True from the first such read until the replication stream is executed. The bus must then pass its events to `add`.
   */
  isActive = false;
  /** The size of the waiting messages. It is infinite if one of them needs a turn at once. */
  bytes = 0;
  private readonly actions: (() => void)[] = [];

  /** Without `bytes`, the action is urgent. */
  add(action: () => void, bytes = Number.POSITIVE_INFINITY): void {
    this.actions.push(action);
    this.bytes += bytes;
  }

  run(): void {
    this.isActive = false;
    this.bytes = 0;
    for (const action of this.actions.splice(0)) action();
  }
}
