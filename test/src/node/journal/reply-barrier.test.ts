import { expect, test } from "bun:test";
import type { Client } from "../../../../src/node/clients/client.ts";
import { ReplyBarrier } from "../../../../src/node/journal/reply-barrier.ts";

/** A barrier over a log whose disk may be full. Returns what happened, in order. */
function setUp() {
  const events: string[] = [];
  const engine = { journal: { length: 0 } };
  const clock = { nowMs: 0, monotonicMs: (): number => clock.nowMs };
  const log = {
    isDirty: false,
    hasFailed: false,
    isFull: false,
    syncNow() {
      events.push("sync");
      clock.nowMs += 2;
      this.hasFailed = this.isFull;
      this.isDirty = this.isFull;
      return !this.isFull;
    },
  };
  const drop = (client: Client): void => void events.push(`drop ${client.id}`);
  const barrier = new ReplyBarrier(clock, { drop }, () => {
    if (engine.journal.length > 0) log.isDirty = true;
    engine.journal.length = 0;
  });
  barrier.isActive = true;
  barrier.log = log;
  const client = (id: number) => ({ id, link: {} }) as unknown as Client;
  return { barrier, engine, log, events, client, clock };
}

test("replies wait for a sync also if a command had emptied the journal before", () => {
  const { barrier, engine, events } = setUp();
  engine.journal.length = 10;
  barrier.pass();
  expect(events).toEqual(["sync"]);
  barrier.pass();
  expect(events).toEqual(["sync"]);
});

test("when the disk is full, only clients that have written are dropped, and reads do not wait", () => {
  const { barrier, log, events, client } = setUp();
  log.isFull = true;
  log.isDirty = true;
  barrier.noteWriter(client(1));
  barrier.pass();
  expect(events).toEqual(["sync", "drop 1"]);
  barrier.pass();
  expect(events).toEqual(["sync", "drop 1"]);
});

test("without syncs, writers are dropped each time that the file begins to refuse writes", () => {
  const { barrier, log, events, client } = setUp();
  barrier.log = undefined;
  barrier.unsyncedLog = log;
  for (const id of [1, 2, 3, 4]) {
    log.hasFailed = id > 1;
    if (id === 4) barrier.onLogRecovered();
    barrier.noteWriter(client(id));
    barrier.pass();
  }
  expect(events).toEqual(["drop 2", "drop 4"]);
});

test("a sync waits for the writers of the last one, if they were many, and not longer than that took", () => {
  const { barrier, engine, client, clock } = setUp();
  const clients = [1, 2, 3, 4].map(client);
  const expectsAfter = (count: number): boolean => {
    for (const each of clients.slice(0, count)) barrier.noteWriter(each);
    engine.journal.length = count;
    return barrier.expectsWriters;
  };
  expect(expectsAfter(4)).toBe(false);
  barrier.pass();
  expect([0, 1, 3, 4].map(expectsAfter)).toEqual([false, true, true, false]);
  barrier.pass();
  clock.nowMs += 2;
  expect(expectsAfter(3)).toBe(false);
  barrier.pass();
  expect(expectsAfter(1)).toBe(false);
});
