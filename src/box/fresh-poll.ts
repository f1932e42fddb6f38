/** Lets a box's answers to other boxes wait for a poll of its nodes, while the last poll is outdated. */

export class FreshPoll {
  private next: PromiseWithResolvers<void> | undefined;
  private running: PromiseWithResolvers<void> | undefined;

  /** Resolves when the figures are fresh again. Undefined if they are. */
  get awaited(): Promise<void> | undefined {
    return (this.next ?? this.running)?.promise;
  }

  /** Marks the figures as outdated. A poll that has already begun may have missed the change, so it does not count. */
  demand(): void {
    this.next ??= Promise.withResolvers<void>();
  }

  begin(): void {
    this.running = this.next;
    this.next = undefined;
  }

  end(): void {
    this.running?.resolve();
    this.running = undefined;
  }
}
