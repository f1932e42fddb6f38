/** Tests FAILOVER in the replication core: what a primary and its replica send each other. */
import { expect, test } from "bun:test";
import type { FailoverRequest } from "../../../src/replication/events.ts";
import { Transcript } from "../../support/replication/transcript.ts";

const getAckBytes = "*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n".length;

/** Returns a primary with online replicas on ports 6380 and 6381. They have 10 bytes and acknowledged none. */
function withReplicas(): Transcript {
  const primary = new Transcript();
  for (const id of [7, 8]) {
    primary.replconf(id, "listening-port", String(6373 + id));
    primary.replconf(id, "capa", "eof", "capa", "psync2");
    primary.psync(id, "?", -1);
    primary.do({ kind: "snapshotStreamed", snapshotId: id - 6 });
    primary.replconf(id, "ACK", "0");
  }
  primary.feed("0123456789");
  return primary;
}

function failover(node: Transcript, request: Partial<FailoverRequest> | null = {}): string[] {
  const whole = request && { target: null, timeoutMs: null, force: false, ...request };
  return node.do({ kind: "failover", clientId: 3, request: whole });
}

const toFirst = { host: "10.0.0.9", port: 6380 };

test("refuses what Redis refuses, in the same order", () => {
  const alone = new Transcript();
  expect(failover(alone)).toEqual(["send 3 -ERR FAILOVER requires connected replicas.\\r\\n"]);
  expect(failover(alone, null)).toEqual(["send 3 -ERR No failover in progress.\\r\\n"]);
  const replica = new Transcript({ primary: { host: "h", port: 1 } });
  expect(failover(replica)[0]).toContain("is not valid when server is a replica");
  const primary = withReplicas();
  expect(failover(primary, { force: true, timeoutMs: 5 })[0]).toContain("requires both a timeout");
  expect(failover(primary, { target: { host: "10.0.0.9", port: 1 } })[0]).toContain(
    "target HOST and PORT is not a replica",
  );
  primary.psync(9, "?", -1);
  expect(failover(primary, { target: { host: "10.0.0.9", port: 0 } })[0]).toContain(
    "target replica is not online",
  );
  expect(failover(primary).at(-1)).toBe("send 3 +OK\\r\\n");
  expect(failover(primary)).toEqual(["send 3 -ERR FAILOVER already in progress.\\r\\n"]);
  expect(primary.psync(10, "?", -1)).toEqual([
    "send 10 -NOMASTERLINK Can't SYNC while failing over\\r\\n",
  ]);
  const replicaof = {
    kind: "replicaof",
    clientId: 3,
    host: "h",
    port: "1",
    clientInfo: "",
  } as const;
  expect(primary.do(replicaof)).toEqual([
    "send 3 -ERR REPLICAOF not allowed while failing over.\\r\\n",
  ]);
});

test("exchanges roles with the first replica that has everything", () => {
  const primary = withReplicas();
  const { replid } = primary.core;
  expect(failover(primary)).toEqual(["failoverPause true", "send 3 +OK\\r\\n"]);
  expect(primary.info("master_failover_state")).toBe("waiting-for-sync");
  // PINGs would change the offset.
  expect(primary.wait(11)).toEqual([]);
  const end = 10 + 2 * getAckBytes;
  expect(primary.info("master_repl_offset")).toBe(String(end));
  // The reply to the first GETACK, which the second one may still follow.
  expect(primary.replconf(8, "ACK", "10")).toEqual(["acknowledged 8 10"]);
  const lines = primary.replconf(8, "ACK", String(end - getAckBytes));
  expect(lines.slice(1)).toEqual(["roleChanged replica", "connectPrimary 1 10.0.0.9 6381"]);
  expect(primary.info("master_failover_state")).toBe("failover-in-progress");

  primary.connect(lines);
  primary.data("+PONG\r\n");
  const psync = primary.data("+OK\r\n+OK\r\n")[0];
  expect(psync).toContain(`${replid}\\r\\n$2\\r\\n${end + 1}\\r\\n$8\\r\\nFAILOVER`);
  const next = "b".repeat(40);
  expect(primary.data(`+CONTINUE ${next}\r\n`)[0]).toBe("failoverPause false");
  expect(primary.info("master_failover_state")).toBe("no-failover");
  expect(primary.info("master_link_status")).toBe("up");
  expect(primary.core.counters.full).toBe(2);
});

test("a replica takes over when its primary asks, and lets it continue", () => {
  const replica = new Transcript({ primary: { host: "10.0.0.1", port: 1 } });
  const replid = "a".repeat(40);
  replica.connect(replica.wait(1));
  replica.data(`+PONG\r\n+OK\r\n+OK\r\n+FULLRESYNC ${replid} 100\r\n$3\r\nRDB`);
  replica.do({ kind: "rdbLoaded", linkId: replica.linkId });
  const ask = (id: string): string[] =>
    replica.do({
      kind: "sync",
      clientId: 7,
      peerIp: "10.0.0.1",
      pendingOutput: false,
      request: { replid: id, offset: "101", failoverBy: "id=7" },
    });
  expect(ask("f".repeat(40))).toEqual([
    "send 7 -ERR PSYNC FAILOVER replid must match my replid.\\r\\n",
  ]);
  const lines = ask(replid);
  expect(lines).toContain("roleChanged primary");
  expect(lines.slice(-3)).toEqual(["replicaAttached 7", "send 7 +CONTINUE\\r\\n", "streamReady 7"]);
  expect(replica.logs).toContain("MASTER MODE enabled (failover request from 'id=7')");
  replica.do({ kind: "clientClosed", clientId: 7 });
  expect(ask(replid)).toEqual(["send 7 -ERR PSYNC FAILOVER can't be sent to a master.\\r\\n"]);
});

test("becomes the primary again when the replica refuses, but not when it has taken over already", () => {
  const start = (): Transcript => {
    const primary = withReplicas();
    failover(primary, { target: toFirst });
    primary.connect(primary.replconf(7, "ACK", String(10 + 2 * getAckBytes)));
    primary.data("+PONG\r\n+OK\r\n+OK\r\n");
    return primary;
  };
  const refused = start();
  const lines = refused.data("-NOPERM no permission for psync\r\n");
  expect(lines).toContain("roleChanged primary");
  expect(lines.at(-1)).toBe("failoverPause false");
  expect(refused.logs).toContain(
    "FAILOVER to 10.0.0.9:6380 aborted: Failover target rejected psync request",
  );
  // The first connection was lost after the replica had taken over. Two primaries would be worse than waiting.
  const late = start();
  const again = late.data("-ERR PSYNC FAILOVER can't be sent to a master.\r\n");
  expect(again).toHaveLength(1);
  expect(again[0]).toContain("PSYNC");
  expect(again[0]).not.toContain("FAILOVER");
  late.data(`+CONTINUE ${"b".repeat(40)}\r\n`);
  expect(late.info("role")).toBe("slave");
  expect(late.info("master_failover_state")).toBe("no-failover");
});

test("TIMEOUT ends the wait: with FORCE the replica takes over, without it nothing changes", () => {
  const primary = withReplicas();
  failover(primary, { target: toFirst, timeoutMs: 1500 });
  expect(primary.wait(1)).toEqual([]);
  expect(primary.wait(1)).toContain("failoverPause false");
  expect(primary.logs).toContain(
    "FAILOVER to 10.0.0.9:6380 aborted: Replica never caught up before timeout",
  );
  failover(primary, { target: toFirst, timeoutMs: 1500, force: true });
  expect(primary.wait(2)).toContain("connectPrimary 1 10.0.0.9 6380");
  expect(primary.logs).toContain("FAILOVER to 10.0.0.9:6380 time out exceeded, failing over.");
  // ABORT makes it the primary again.
  expect(failover(primary, null).at(-2)).toBe("failoverPause false");
  expect(primary.info("role")).toBe("master");
});

test("ends at once when the replica has disconnected, because it cannot return", () => {
  const primary = withReplicas();
  failover(primary, { target: toFirst });
  expect(primary.do({ kind: "clientClosed", clientId: 8 })).toEqual([]);
  expect(primary.do({ kind: "clientClosed", clientId: 7 })).toEqual(["failoverPause false"]);
  expect(primary.logs.at(-1)).toBe(
    "FAILOVER to 10.0.0.9:6380 aborted: The replica has disconnected",
  );
});
