import { expect, test } from "bun:test";
import { LAZY_BYTES_MAX } from "../../../src/replication/lazy-rules.ts";
import { Transcript } from "../../support/replication/transcript.ts";

const facts = { canCatchUp: true, listenerCount: 0, replicaCount: 0, syncsEachWrite: false };

function shakeHands(replica: Transcript, effects: string[], reply = "+OK lazy1"): void {
  replica.connect(effects);
  replica.data(`+PONG\r\n+OK\r\n${reply}\r\n+CONTINUE\r\n`);
  expect(replica.core.linkUp).toBe(true);
}

function startReplica(reply?: string, changes = {}): Transcript {
  const replica = new Transcript({
    primary: { host: "primary", port: 1 },
    restored: { replid: "a".repeat(40), offset: 0 },
    lazyHost: { name: "name", nodeId: () => "node", facts: () => ({ ...facts, ...changes }) },
  });
  shakeHands(replica, replica.wait(1), reply);
  return replica;
}

const nextTicket = (replica: Transcript) => /node:[\w:]+/.exec(replica.wait(1).join())?.[0];

function startPrimary(options = {}): Transcript {
  const replid = "a".repeat(40);
  const primary = new Transcript({
    restored: { replid, offset: 0 },
    options: { pingPeriodSeconds: 1, ...options },
  });
  primary.psync(1, replid, 1);
  primary.replconf(1, "ACK", "0", "lazy1", "node:1");
  return primary;
}

test("a replica asks only a primary that knows the protocol, and only if it can be lazy", () => {
  expect(nextTicket(startReplica())).toBeDefined();
  expect(nextTicket(startReplica("+OK"))).toBeUndefined();
  expect(nextTicket(startReplica(undefined, { canCatchUp: false }))).toBeUndefined();
  const busy = startReplica();
  busy.core.appendExecuted(new Uint8Array(2_000_000));
  expect(nextTicket(busy)).toBeUndefined();
});

test("the grant of a withdrawn ticket, or of an earlier link, does not count", () => {
  const replica = startReplica();
  const withdrawn = nextTicket(replica)!;
  replica.do({ kind: "ackRequested", linkId: replica.linkId });
  const tickets = nextTicket(replica)!;
  replica.do({ kind: "lazyGranted", tickets: withdrawn });
  expect(replica.core.lazy).toMatchObject({ isLazy: false, wasGranted: true });
  shakeHands(replica, replica.do({ kind: "primaryClosed", linkId: replica.linkId, reason: "" }));
  nextTicket(replica);
  replica.do({ kind: "lazyGranted", tickets });
  expect(replica.core.lazy).toMatchObject({ isLazy: false, wasGranted: false });
});

test("a replica waits longer after each time that it is woken", () => {
  const replica = startReplica();
  for (const expected of [1, 2, 4, 8]) {
    expect(replica.wait(expected - 1).join()).not.toContain("lazy1");
    replica.do({ kind: "lazyGranted", tickets: `other,${nextTicket(replica)}` });
    expect(replica.core.lazy.isLazy).toBe(true);
    replica.do({ kind: "ackRequested", linkId: replica.linkId });
  }
});

test("only the first request after a grant is padded", () => {
  const primary = startPrimary();
  primary.wait(1);
  expect(primary.pull(1)).toContain("node:1");
  for (const isPadded of [true, false]) {
    primary.do({ kind: "requestAcks" });
    expect(primary.pull(1).length > LAZY_BYTES_MAX).toBe(isPadded);
  }
});

test("a primary grants nothing during a failover, or with a small backlog", () => {
  const paused = startPrimary();
  paused.do({ kind: "pingsPaused", paused: true });
  for (const primary of [paused, startPrimary({ backlogBytes: 16_384 })]) {
    primary.wait(2);
    expect(primary.pull(1)).not.toContain("lazy1");
  }
});

test("a replica counts as lazy only while it confirms that", () => {
  const primary = startPrimary();
  const areAllLazy = (id = "node") => primary.core.grants.areAllLazy([{ id }], primary.nowMs);
  primary.wait(1);
  expect([areAllLazy(), areAllLazy("other")]).toEqual([true, false]);
  primary.wait(1);
  expect(areAllLazy()).toBe(false);
  primary.replconf(1, "ACK", "0", "FACK", "0", "lazy1", "node:1");
  expect(areAllLazy()).toBe(true);
  primary.replconf(1, "ACK", "0");
  expect(areAllLazy()).toBe(false);
});

test("each of the rare ticks of a settled node sends an acknowledgement, also if it is early", () => {
  const replica = startReplica();
  for (const gapMs of [900, 900, 900, 1100, 900]) {
    replica.nowMs += gapMs;
    expect(replica.do({ kind: "tick" }).join()).toContain("ACK");
  }
});
