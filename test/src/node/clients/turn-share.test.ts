import { expect, test } from "bun:test";
import { inputSliceMs } from "../../../../src/base/limits.ts";
import { TurnShare } from "../../../../src/node/clients/turn-share.ts";
import type { Clock } from "../../../../src/node/clock.ts";

/**
 * Clients that each have a number of work items, which take half a millisecond. `done` records the order of the work:
 * `a a | b` means two items of client a, then a new turn with one of client b.
 */
class Bench {
  nowMs = 1000;
  readonly done: string[] = [];
  readonly left = new Map<string, number>();
  private turns: (() => void)[] = [];
  readonly share: TurnShare<string>;

  constructor() {
    const clock = { monotonicMs: () => this.nowMs } as Clock;
    const soon = (action: () => void): void => {
      this.turns.push(action);
    };
    this.share = new TurnShare({ clock, soon }, (client) => this.work(client));
  }

  /** Input of a client arrives. */
  receive(client: string, pieces: number): void {
    this.left.set(client, pieces);
    this.share.begin(this.nowMs);
    this.work(client);
  }

  private work(client: string): void {
    for (let left = this.left.get(client) ?? 0; left > 0; left--) {
      this.done.push(client);
      this.nowMs += 0.5;
      this.left.set(client, left - 1);
      if (left > 1 && this.share.isOver(this.nowMs)) {
        this.share.wait(client);
        return;
      }
    }
  }

  /** Runs one turn of the event loop. Returns false if no work was waiting for it. */
  turn(): boolean {
    this.done.push("|");
    const due = this.turns;
    this.turns = [];
    for (const action of due) action();
    return due.length > 0;
  }
}

test("a client that sends much input gets one time slice per turn", () => {
  const bench = new Bench();
  bench.receive("a", 10);
  while (bench.turn());
  expect(inputSliceMs).toBe(2);
  expect(bench.done.join("")).toBe("aaaa|aaaa|aa|");
});

test("new clients run one piece, then share the turns with waiting ones", () => {
  const bench = new Bench();
  bench.receive("a", 9);
  bench.receive("b", 3);
  bench.receive("c", 1);
  while (bench.turn());
  expect(bench.done.join("")).toBe("aaaabc|aaaa|bba|");
});

test("a client waits at most for one slice of each other client", () => {
  const bench = new Bench();
  for (const client of "abcdef") bench.receive(client, 9);
  while (bench.turn());
  const turns = bench.done.join("").split("|");
  expect(Math.max(...turns.slice(1).map((turn) => turn.length))).toBe(4);
  expect(turns.slice(1, 6).join("")).toBe("aaaabbbbccccddddeeee");
});

test("small input is not delayed when no client waits", () => {
  const bench = new Bench();
  bench.receive("a", 5);
  while (bench.turn());
  bench.nowMs += 100;
  bench.receive("b", 4);
  expect(bench.turn()).toBe(false);
});

test("in a turn that is used up, a client still runs a few host commands", () => {
  const { share } = new Bench();
  share.begin(0);
  expect(share.isOverForHostCommands(100.1, 100)).toBe(false);
  expect(share.isOverForHostCommands(101, 100)).toBe(true);
});
