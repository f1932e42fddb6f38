import { expect, test } from "bun:test";
import { LAZY_BYTES_MAX } from "../../../src/replication/lazy-rules.ts";
import { Transcript } from "../../support/replication/transcript.ts";

const facts = { canCatchUp: true, listenerCount: 0, replicaCount: 0, syncsEachWrite: false };

function shakeHands(replica: Transcript, effects: string[], reply = "+OK lazy2"): void {
  replica.connect(effects);
  replica.data(`+PONG\r\n+OK\r\n${reply}\r\n+CONTINUE\r\n`);
  expect(replica.core.linkUp).toBe(true);
}

function startReplica(reply?: string, changes = {}): Transcript {
  const replica = new Transcript({
    primary: { host: "primary", port: 1 },
    restored: { replid: "a".repeat(40), offset: 0 },
    lazyHost: { name: "node", facts: () => ({ ...facts, ...changes }) },
  });
  shakeHands(replica, replica.wait(1), reply);
  return replica;
}

const nextTicket = (replica: Transcript) => /node:[\w:]+/.exec(replica.wait(1).join())?.[0];

function startPrimary(): Transcript {
  const replid = "a".repeat(40);
  const primary = new Transcript({
    restored: { replid, offset: 0 },
    options: { pingPeriodSeconds: 1 },
  });
  primary.psync(1, replid, 1);
  primary.replconf(1, "ACK", "0", "lazy2", "node:1");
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
    expect(replica.wait(expected - 1).join()).not.toContain("lazy2");
    replica.do({ kind: "lazyGranted", tickets: `other,${nextTicket(replica)}` });
    expect(replica.core.lazy.isLazy).toBe(true);
    replica.do({ kind: "ackRequested", linkId: replica.linkId });
  }
});

test("a node with another version of the protocol is neither asked nor granted anything", () => {
  expect(nextTicket(startReplica("+OK lazy1"))).toBeUndefined();
  const primary = startPrimary();
  expect(primary.replconf(2, "capa", "lazy1").join()).not.toContain("lazy");
});

function takeSignals(primary: Transcript): number[] {
  const clientIds: number[] = [];
  primary.core.grants.takeSignals((clientId) => clientIds.push(clientId));
  return clientIds;
}

function startGrantingPrimary(): Transcript {
  const primary = startPrimary();
  primary.wait(1);
  expect(primary.pull(1)).toContain("node:1");
  return primary;
}

test("only the first request after a grant has a signal, which follows it to the lazy replicas", () => {
  const primary = startGrantingPrimary();
  primary.psync(2, "a".repeat(40), 1);
  for (const clientIds of [[1], []]) {
    primary.do({ kind: "requestAcks" });
    expect(takeSignals(primary)).toEqual([]);
    for (const clientId of [1, 2]) expect(primary.pull(clientId)).toContain("GETACK");
    expect(takeSignals(primary)).toEqual(clientIds);
  }
});

test("the time of writes adds up to a signal, unless the replica has woken anyway", () => {
  const primary = startGrantingPrimary();
  const write = (bytes = 10) => {
    primary.core.feed(new Uint8Array(bytes));
    primary.core.grants.noteWork(2);
    primary.pull(1);
    return takeSignals(primary).length;
  };
  expect([write(), write(), write(LAZY_BYTES_MAX), write()]).toEqual([0, 1, 0, 0]);
  primary.wait(1);
  expect([write(), write()]).toEqual([0, 1]);
});

test("too many signals within a second end the laziness", () => {
  const primary = startGrantingPrimary();
  for (let second = 0; second < 2; second++) {
    const verdicts = Array.from({ length: 5 }, () => primary.core.grants.noteWork(10));
    expect(verdicts).toEqual([false, false, false, false, true]);
    primary.wait(1);
  }
});

test("a primary grants nothing during a failover", () => {
  const primary = startPrimary();
  primary.do({ kind: "pingsPaused", paused: true });
  primary.wait(2);
  expect(primary.pull(1)).not.toContain("lazy2");
});

test("a replica counts as lazy only while it confirms that", () => {
  const primary = startGrantingPrimary();
  primary.replconf(1, "ACK", "0", "FACK", "0", "lazy2", "node:1");
  expect(primary.core.grants.hasGrants).toBe(true);
  primary.replconf(1, "ACK", "0");
  expect(primary.core.grants.hasGrants).toBe(false);
});

test("each of the rare ticks of a settled node sends an acknowledgement, also if it is early", () => {
  const replica = startReplica();
  for (const gapMs of [900, 900, 900, 1100, 900]) {
    replica.nowMs += gapMs;
    expect(replica.do({ kind: "tick" }).join()).toContain("ACK");
  }
});
