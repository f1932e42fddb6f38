/** Tests the primary's side of the replication core by transcripts of its effects. */
import { describe, expect, test } from "bun:test";
import { Transcript } from "../../support/replication/transcript.ts";

const unknownReplid = "f".repeat(40);

/** Returns a primary with the online replica 7, which has acknowledged offset 0. */
function withReplica(options: ConstructorParameters<typeof Transcript>[0] = {}): Transcript {
  const primary = new Transcript(options);
  primary.replconf(7, "listening-port", "6380");
  primary.replconf(7, "capa", "eof", "capa", "psync2");
  primary.psync(7, "?", -1);
  primary.do({ kind: "snapshotStreamed", snapshotId: 1 });
  primary.replconf(7, "ACK", "0");
  return primary;
}

describe("refused requests", () => {
  test("PSYNC to a replica without a link to its primary", () => {
    const middle = new Transcript({ primary: { host: "10.0.0.1", port: 1 } });
    expect(middle.psync(7, "?", -1)).toEqual([
      "send 7 -NOMASTERLINK Can't SYNC while not connected with my master\\r\\n",
    ]);
  });

  test("pending output, an invalid offset, a filter without capa eof", () => {
    const primary = new Transcript();
    const request = { replid: "?", offset: "-1" };
    expect(
      primary.do({ kind: "sync", clientId: 7, peerIp: "", pendingOutput: true, request }),
    ).toEqual(["send 7 -ERR SYNC and PSYNC are invalid with pending output\\r\\n"]);
    expect(primary.psync(7, "a", "b")).toEqual([
      "send 7 -ERR value is not an integer or out of range\\r\\n",
    ]);
    primary.replconf(7, "rdb-filter-only", "");
    expect(primary.psync(7, "?", -1)).toEqual([
      "send 7 -ERR Filtered replica requires EOF capability\\r\\n",
    ]);
  });
});

describe("partial synchronization", () => {
  test("continues from the backlog, and sends the replication ID only with capa psync2", () => {
    const primary = withReplica();
    primary.feed("0123456789");
    const { replid } = primary.core;
    primary.do({ kind: "clientClosed", clientId: 7 });
    primary.replconf(8, "capa", "psync2");
    expect(primary.psync(8, replid, 5)).toEqual([
      "replicaAttached 8",
      `send 8 +CONTINUE ${replid}\\r\\n`,
      "streamReady 8",
    ]);
    expect(primary.pull(8)).toBe("456789");
    expect(primary.logs.at(-1)).toBe(
      "Partial resynchronization request from 10.0.0.9:<unknown-replica-port> accepted. " +
        "Sending 6 bytes of backlog starting from offset 5.",
    );
    expect(primary.psync(9, replid.toUpperCase(), 11)[1]).toBe("send 9 +CONTINUE\\r\\n");
    expect(primary.core.counters).toEqual({ full: 1, partialOk: 2, partialError: 0 });
  });

  test("offsets outside of the backlog and unknown IDs need a full synchronization", () => {
    const primary = withReplica();
    primary.feed("0123456789");
    const { replid } = primary.core;
    primary.psync(8, replid, 12);
    expect(primary.logs).toContain(
      "Unable to partial resync with replica 10.0.0.9:<unknown-replica-port> for lack of " +
        "backlog (Replica request was: 12).",
    );
    primary.psync(9, replid, 0);
    primary.psync(10, unknownReplid, 1);
    expect(primary.logs).toContain(
      `Partial resynchronization not accepted: Replication ID mismatch (Replica asked for ` +
        `'${unknownReplid}', my replication IDs are '${replid}' and '${"0".repeat(40)}')`,
    );
    expect(primary.core.counters).toEqual({ full: 4, partialOk: 0, partialError: 3 });
  });

  test("a promoted replica accepts its old ID up to second_repl_offset", () => {
    const node = withReplica();
    node.feed("0123456789");
    const old = node.core.replid;
    node.do({ kind: "setPrimary", host: "10.0.0.1", port: 1 });
    node.do({ kind: "unsetPrimary" });
    node.feed("newer");
    expect(node.info("master_replid2")).toBe(old);
    expect(node.info("second_repl_offset")).toBe("11");
    node.replconf(8, "capa", "psync2");
    expect(node.psync(8, old, 11)[1]).toBe(`send 8 +CONTINUE ${node.core.replid}\\r\\n`);
    expect(node.pull(8)).toBe("newer");
    node.psync(9, old, 12);
    expect(node.logs).toContain(
      "Partial resynchronization not accepted: Requested offset for second ID was 12, but I " +
        "can reply up to 11",
    );
  });
});

describe("online replicas", () => {
  test("PING is added to the stream every repl-ping-replica-period, but not during a pause", () => {
    const primary = withReplica({ options: { pingPeriodSeconds: 3 } });
    primary.wait(4);
    const ping = "*1\r\n$4\r\nPING\r\n";
    expect(primary.pull(7)).toBe(ping + ping);
    primary.do({ kind: "pingsPaused", paused: true });
    primary.wait(4);
    expect(primary.pull(7)).toBe("");
  });

  test("WAIT sends GETACK and counts replicas by their acknowledged offset", () => {
    const primary = withReplica();
    primary.feed("0123456789");
    primary.do({ kind: "requestAcks" });
    expect(primary.pull(7)).toBe("0123456789*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n");
    expect(primary.core.acknowledgedReplicas(10)).toBe(0);
    expect(primary.replconf(7, "ack", "10")).toEqual(["acknowledged 7 10"]);
    expect(primary.core.acknowledgedReplicas(10)).toBe(1);
  });

  test("WAITAOF counts replicas by the offset that their append-only file has on disk", () => {
    const primary = withReplica();
    primary.feed("0123456789");
    primary.replconf(7, "ACK", "10");
    expect(primary.core.fsyncedReplicas(0)).toBe(0);
    primary.replconf(7, "ACK", "10", "FACK", "9");
    expect([9, 10].map((offset) => primary.core.fsyncedReplicas(offset))).toEqual([1, 0]);
    primary.replconf(7, "ACK", "10", "fack", "10");
    expect(primary.core.fsyncedReplicas(10)).toBe(1);
  });

  test("min-replicas-to-write counts replicas with a small lag", () => {
    const primary = withReplica({ options: { minReplicasToWrite: 1, minReplicasMaxLagMs: 3000 } });
    expect(primary.core.goodReplicaCount).toBe(1);
    expect(primary.info("min_slaves_good_slaves")).toBe("1");
    expect(primary.wait(3)).toEqual([]);
    expect(primary.wait(1)).toEqual(["goodReplicas 0"]);
    expect(primary.replconf(7, "ACK", "14")).toEqual(["acknowledged 7 14", "goodReplicas 1"]);
  });

  test("a replica that is silent for repl-timeout is closed; an empty line counts as input", () => {
    const primary = withReplica({ options: { timeoutMs: 5000 } });
    primary.wait(4);
    primary.do({ kind: "replicaNewline", clientId: 7 });
    expect(primary.wait(5)).toEqual([]);
    expect(primary.wait(1)).toEqual(["close 7 false"]);
    expect(primary.logs).toContain(
      "Disconnecting timedout replica (streaming sync): 10.0.0.9:6380",
    );
    expect(primary.logs.at(-1)).toBe("Connection with replica 10.0.0.9:6380 lost.");
  });

  test("a replica that reads slowly loses no data when the backlog is full", () => {
    const primary = withReplica({ options: { backlogBytes: 16 * 1024, streamMemoryBytes: 0 } });
    let sent = "";
    for (let i = 0; i < 20_000; i++) {
      primary.feed(`command ${i};`);
      sent += `command ${i};`;
    }
    expect(primary.core.pendingBytes(7)).toBe(sent.length);
    expect(primary.pull(7)).toBe(sent);
    primary.feed("x".repeat(40_000));
    primary.pull(7);
    primary.feed("y");
    expect(primary.core.streamMemoryBytes).toBeLessThan(100_000);
  });

  test("an unused backlog is freed after repl-backlog-ttl, and the replication ID changes", () => {
    const primary = withReplica({ options: { backlogTtlMs: 3000 } });
    const { replid } = primary.core;
    primary.do({ kind: "clientClosed", clientId: 7 });
    primary.wait(3);
    expect(primary.info("repl_backlog_active")).toBe("1");
    primary.wait(1);
    expect(primary.info("repl_backlog_active")).toBe("0");
    expect(primary.core.replid).not.toBe(replid);
    expect(primary.logs.at(-1)).toBe(
      "Replication backlog freed after 3 seconds without connected replicas.",
    );
  });
});
