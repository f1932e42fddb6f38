/** Tests the replica's side of the replication core by transcripts of its effects. */
import { describe, expect, test } from "bun:test";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import type { ReplicationEvent } from "../../../src/replication/events.ts";
import {
  asking,
  commandOf,
  connected,
  nextReplid,
  primary,
  replid,
} from "../../support/replication/replica-stages.ts";
import { Transcript } from "../../support/replication/transcript.ts";

describe("replication stream", () => {
  test("a new link continues after the last executed byte", () => {
    const replica = connected();
    replica.data("0123456789");
    replica.core.appendExecuted(latin1("01234"));
    const lines = replica.do({ kind: "primaryClosed", linkId: 1, reason: "" });
    expect(lines).toEqual(["streamEnd 1", "connectPrimary 2 10.0.0.1 6379"]);
    expect(replica.logs.slice(-4)).toEqual([
      "Connection with master lost.",
      "Caching the disconnected master state.",
      "Reconnecting to MASTER 10.0.0.1:6379",
      "MASTER <-> REPLICA sync started",
    ]);
    replica.connect(lines);
    replica.data("+PONG\r\n");
    expect(replica.data("+OK\r\n+OK\r\n").map(commandOf)).toEqual([`PSYNC ${replid} 106`]);
    expect(replica.data("+CONTINUE\r\n56789").map(commandOf)).toEqual([
      "streamBegin 2 true",
      "REPLCONF ACK 105",
      "streamData 2 56789",
    ]);
  });

  test("+CONTINUE with a new ID keeps the old one as the second, and disconnects sub-replicas", () => {
    const replica = connected();
    replica.psync(9, replid, 101);
    replica.connect(replica.do({ kind: "primaryClosed", linkId: 1, reason: "" }));
    replica.data("+PONG\r\n+OK\r\n+OK\r\n");
    expect(replica.data(`+CONTINUE ${nextReplid}\r\n`).map(commandOf)).toEqual([
      "close 9 false",
      "streamBegin 2 true",
      "REPLCONF ACK 100",
    ]);
    expect(replica.info("master_replid")).toBe(nextReplid);
    expect(replica.info("master_replid2")).toBe(replid);
    expect(replica.info("second_repl_offset")).toBe("101");
    replica.replconf(9, "capa", "psync2");
    expect(replica.psync(9, replid, 101)[1]).toBe(`send 9 +CONTINUE ${nextReplid}\\r\\n`);
  });

  test("GETACK gets the offset before it at once", () => {
    const replica = connected();
    replica.core.appendExecuted(latin1("01234"));
    expect(replica.do({ kind: "ackRequested", linkId: 1 }).map(commandOf)).toEqual([
      "REPLCONF ACK 105",
    ]);
  });

  test("FACK reports what the append-only file has on disk, at once if the primary has asked for it", () => {
    const replica = connected();
    const acks = (event: ReplicationEvent): string[] => replica.do(event).map(commandOf);
    expect(acks({ kind: "fsynced", offset: 90 })).toEqual([]);
    replica.core.appendExecuted(latin1("SET a 1"));
    expect(acks({ kind: "ackRequested", linkId: 1 })).toEqual(["REPLCONF ACK 107 FACK 90"]);
    expect(acks({ kind: "fsynced", offset: 100 })).toEqual([]);
    expect(acks({ kind: "fsynced", offset: 107 })).toEqual(["REPLCONF ACK 107 FACK 107"]);
    expect(acks({ kind: "fsynced", offset: 107 })).toEqual([]);
    expect(acks({ kind: "fsynced", offset: null })).toEqual([]);
    expect(acks({ kind: "ackRequested", linkId: 1 })).toEqual(["REPLCONF ACK 107"]);
  });

  test("FACK is left out until the file has the data of a full synchronization", () => {
    const replica = asking();
    const acks = (event: ReplicationEvent): string[] => replica.do(event).map(commandOf);
    acks({ kind: "fsynced", offset: 0 });
    replica.data(`+FULLRESYNC ${replid} 0\r\n$3\r\nRDB`);
    expect(acks({ kind: "rdbLoaded", linkId: 1 })).toContain("REPLCONF ACK 0");
    expect(acks({ kind: "ackRequested", linkId: 1 })).toEqual(["REPLCONF ACK 0"]);
    expect(acks({ kind: "fsynced", offset: 0 })).toEqual(["REPLCONF ACK 0 FACK 0"]);
  });

  test("a later GETACK does not delay the report of a sync that an earlier one waits for", () => {
    const replica = connected();
    const acks = (offset: number) => replica.do({ kind: "fsynced", offset }).map(commandOf);
    acks(100);
    for (const command of ["SET a 1", "SET a 2"]) {
      replica.core.appendExecuted(latin1(command));
      replica.do({ kind: "ackRequested", linkId: 1 });
    }
    expect(acks(107)).toEqual(["REPLCONF ACK 114 FACK 107"]);
    expect(acks(114)).toEqual(["REPLCONF ACK 114 FACK 114"]);
  });

  test("a sub-replica gets exactly the executed bytes, and nothing of the replica's own journal", () => {
    const replica = connected();
    replica.psync(9, replid, 101);
    replica.data("0123456789");
    replica.feed("own");
    replica.core.appendExecuted(latin1("0123"));
    expect(replica.pull(9)).toBe("0123");
    replica.wait(20);
    expect(replica.pull(9)).toBe("");
  });

  test("only the number of bytes is reported while the link is up", () => {
    const replica = connected({ options: { timeoutMs: 3000 } });
    replica.nowMs += 2900;
    replica.core.streamReceived(50, replica.nowMs);
    expect(replica.info("slave_read_repl_offset")).toBe("150");
    expect(replica.wait(3).includes("closePrimary 1")).toBe(false);
    expect(replica.wait(1).slice(0, 3)).toEqual([
      "closePrimary 1",
      "streamEnd 1",
      "connectPrimary 2 10.0.0.1 6379",
    ]);
    expect(replica.logs).toContain("MASTER timeout: no data nor PING received...");
  });

  test("reading stops when too many commands arrive during a load", () => {
    const replica = asking();
    replica.data(`+FULLRESYNC ${replid} 100\r\n$3\r\nRDB`);
    const kindsOf = (event: ReplicationEvent): string[] =>
      replica.core.handle(event, replica.nowMs).map(({ kind }) => kind);
    const bytes = new Uint8Array(32 * 1024 * 1024);
    const data = (): string[] => kindsOf({ kind: "primaryData", linkId: 1, bytes });
    expect([data(), data(), data()].flat()).toEqual(["readPrimary"]);
    // More bytes may already be on their way.
    expect(Array.from({ length: 6 }, data).flat()).toEqual([]);
    const after = kindsOf({ kind: "rdbLoaded", linkId: 1 }).filter((kind) => kind !== "log");
    const streams = Array.from({ length: 9 }, () => "streamData");
    expect(after).toEqual(["streamBegin", "sendPrimary", "readPrimary", ...streams]);
  });

  test("an invalid stream needs a full synchronization", () => {
    const replica = connected();
    replica.do({ kind: "streamBroken", linkId: 1, reason: "invalid", resumable: false });
    // If it is promoted now, its data differs from that of the other replicas.
    expect([replica.info("master_replid"), replica.info("master_replid2")]).not.toContain(replid);
    replica.connect(replica.wait(1));
    replica.data("+PONG\r\n");
    expect(replica.data("+OK\r\n+OK\r\n").map(commandOf)).toEqual(["PSYNC ? -1"]);
  });
});

describe("REPLICAOF", () => {
  const replicaof = (node: Transcript, host: string, port: string): string[] =>
    node.do({ kind: "replicaof", clientId: 3, host, port, clientInfo: "id=3" });

  test("replies", () => {
    const node = new Transcript();
    expect(replicaof(node, "10.0.0.1", "77777")).toEqual(["send 3 -ERR Invalid master port\\r\\n"]);
    expect(replicaof(node, "10.0.0.1", "x")).toEqual(["send 3 -ERR Invalid master port\\r\\n"]);
    expect(replicaof(node, "NO", "one")).toEqual(["send 3 +OK\\r\\n"]);
    expect(replicaof(node, "Host", "1")).toEqual([
      "roleChanged replica",
      "connectPrimary 1 Host 1",
      "send 3 +OK\\r\\n",
    ]);
    expect(replicaof(node, "hOST", "1")).toEqual([
      "send 3 +OK Already connected to specified master\\r\\n",
    ]);
    const clustered = new Transcript({ options: { clusterEnabled: true } });
    expect(replicaof(clustered, "no", "one")).toEqual([
      "send 3 -ERR REPLICAOF not allowed in cluster mode.\\r\\n",
    ]);
  });

  test("an old primary requests a partial synchronization from its own history", () => {
    const node = new Transcript();
    node.psync(7, "?", -1);
    node.feed("0123456789");
    const own = node.core.replid;
    node.connect(replicaof(node, "10.0.0.1", "6379"));
    node.data("+PONG\r\n");
    expect(node.data("+OK\r\n+OK\r\n").map(commandOf)).toEqual([`PSYNC ${own} 11`]);
    // Its own replicas stay connected: they follow the same history.
    expect(node.core.replicaCount).toBe(1);
  });

  test("a promoted replica gets a new ID, keeps the old one as the second, and disconnects its replicas", () => {
    const node = connected();
    node.psync(9, replid, 101);
    expect(replicaof(node, "no", "one")).toEqual([
      "streamEnd 1",
      "closePrimary 1",
      "close 9 false",
      "resetJournalDb",
      "roleChanged primary",
      "send 3 +OK\\r\\n",
    ]);
    expect(node.logs).toContain(
      `Setting secondary replication ID to ${replid}, valid up to offset: 101. New replication ` +
        `ID is ${node.core.replid}`,
    );
    expect(node.logs.at(-1)).toBe("MASTER MODE enabled (user request from 'id=3')");
    expect(node.data("late bytes")).toEqual([]);
  });
});

describe("restart", () => {
  test("a replica by configuration connects with the first tick", () => {
    const node = new Transcript({ primary });
    expect(node.do({ kind: "tick" })).toEqual(["connectPrimary 1 10.0.0.1 6379"]);
  });

  test("a replica with a saved history requests a partial synchronization", () => {
    const replica = asking({ restored: { replid, offset: 500 } });
    expect(replica.logs.at(-1)).toBe(`Trying a partial resynchronization (request ${replid}:501).`);
    expect(replica.data("+CONTINUE\r\n").map(commandOf)).toEqual([
      "streamBegin 1 true",
      "REPLCONF ACK 500",
    ]);
  });

  test("a replica of a site names the point of its append-only file, and asks for all data", () => {
    const node = new Transcript({ primary });
    node.core.vouchForFile({ replid, offset: 500 });
    node.connect(node.do({ kind: "tick" }));
    node.data("+PONG\r\n");
    expect(node.data("+OK\r\n+OK\r\n").map(commandOf)).toEqual([`PSYNC ?${replid} 501`]);
  });

  test("a replica that is elected with its append-only file continues that file's offsets", () => {
    const node = new Transcript({ primary });
    node.core.vouchForFile({ replid, offset: 500 });
    node.do({ kind: "unsetPrimary" });
    expect([node.core.isReplica, node.core.offset]).toEqual([false, 500]);
  });

  test("the wait after failures goes on in the core that follows a reload, until another term", () => {
    const node = new Transcript({ primary });
    const termState = { nodeId: "n", term: 3, isLeader: false, isStalled: false };
    node.do({ kind: "copyNeeded", failures: 5, retryAtMs: Number.MAX_SAFE_INTEGER, termState });
    expect(node.do({ kind: "termState", termState })).toEqual([]);
    expect(node.do({ kind: "termState", termState: { ...termState, term: 4 } })).toHaveLength(1);
  });

  test("a primary with a saved history accepts partial synchronizations", () => {
    const node = new Transcript({ restored: { replid, offset: 500 } });
    node.feed("more");
    expect(node.psync(9, replid, 501)[1]).toBe("send 9 +CONTINUE\\r\\n");
    expect(node.pull(9)).toBe("more");
  });

  test("deletions of keys that were expired at the load follow the saved history", () => {
    const node = new Transcript();
    node.core.beginLoading();
    node.feed("DEL k");
    node.core.endLoading({ replid, offset: 500 });
    expect([node.core.offset, node.core.historyToSave()?.offset]).toEqual([505, 505]);
    expect(node.psync(9, replid, 502).join()).toContain("FULLRESYNC");
    expect(node.psync(8, replid, 501)[1]).toBe("send 8 +CONTINUE\\r\\n");
    expect(node.pull(8)).toBe("DEL k");
  });
});

test("without a known address of the new primary, the old link ends and no connection is made", () => {
  const replica = connected();
  const former = replica.linkId;
  const effects = replica.do({ kind: "setPrimary", host: "", port: 0 });
  expect(effects).toContain(`streamEnd ${former}`);
  expect(effects).toContain(`closePrimary ${former}`);
  expect(replica.data("late", former)).toEqual([]);
  expect(replica.wait(3)).toEqual([]);
  expect(replica.core.role()).toMatchObject({ role: "slave", host: "", state: "connect" });
  const found = replica.do({ kind: "setPrimary", host: "10.0.0.2", port: 7000 });
  expect(found.at(-1)).toMatch(/^connectPrimary \d+ 10.0.0.2 7000$/);
});

test("a saved offset near the maximum is ignored", () => {
  const replica = asking();
  replica.data(`+FULLRESYNC ${replid} ${Number.MAX_SAFE_INTEGER}\r\n$3\r\nRDB`);
  replica.do({ kind: "rdbLoaded", linkId: replica.linkId });
  replica.data("12345");
  replica.core.appendExecuted(latin1("12345"));
  expect(replica.core.offset).toBe(5);
  expect(replica.logs).toContain("Master replied with wrong +FULLRESYNC syntax.");
});
