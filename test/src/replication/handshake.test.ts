/** A replica's handshake with its primary, by transcripts of the effects of the replication core. */
import { describe, expect, test } from "bun:test";
import {
  asking,
  commandOf,
  mark,
  primary,
  replid,
} from "../../support/replication/replica-stages.ts";
import { Transcript } from "../../support/replication/transcript.ts";

describe("handshake", () => {
  test("names a version after the primary has ended a transfer, as Valkey does for old replicas", () => {
    const replica = asking();
    replica.data(`+FULLRESYNC ${replid} 100\r\n$EOF:${mark}\r\nREDIS0011`);
    replica.connect(
      replica.do({ kind: "primaryClosed", linkId: replica.linkId, reason: "closed" }),
    );
    expect(replica.data("+PONG\r\n").map(commandOf)).toContain("REPLCONF version 9.0.0");
    const replies = "+OK\r\n-ERR Unrecognized REPLCONF option: version\r\n+OK\r\n";
    expect(replica.data(replies).map(commandOf)).toEqual(["PSYNC ? -1"]);
  });

  test("sends AUTH and the announced address, then requests a full synchronization", () => {
    const replica = new Transcript({
      primary,
      options: { primaryUser: "u", primaryAuth: "p", announceIp: "1.2.3.4", announcePort: 77 },
    });
    const connect = replica.wait(1);
    expect(connect).toEqual(["connectPrimary 1 10.0.0.1 6379"]);
    expect(replica.connect(connect)).toEqual(["sendPrimary 1 *1\\r\\n$4\\r\\nPING\\r\\n"]);
    expect(replica.data("-NOAUTH Authentication required.\r\n").map(commandOf)).toEqual([
      "AUTH u p",
      "REPLCONF listening-port 77",
      "REPLCONF ip-address 1.2.3.4",
      "REPLCONF capa eof capa psync2 capa atoll capa hidden-samples capa json capa timeseries capa bf",
    ]);
    expect(replica.data("+OK\r\n-ERR what\r\n+OK\r\n+O")).toEqual([]);
    expect(replica.core.role()).toEqual({
      role: "slave",
      ...primary,
      state: "handshake",
      offset: -1,
    });
    expect(replica.data("K\r\n").map(commandOf)).toEqual(["PSYNC ? -1"]);
    expect(replica.logs).toEqual([
      "Connecting to MASTER 10.0.0.1:6379",
      "MASTER <-> REPLICA sync started",
      "Non blocking connect for SYNC fired the event.",
      "Master replied to PING, replication can continue...",
      "(Non critical) Master does not understand REPLCONF listening-port: -ERR what",
      "Partial resynchronization not possible (no cached master)",
    ]);
  });

  test("in a cluster, accepts no data from another node at the primary's address", () => {
    const nodeId = "1".repeat(40);
    const handshake = (answer: string): string[] => {
      const replica = new Transcript({ primary: { ...primary, nodeId } });
      replica.connect(replica.wait(1));
      expect(replica.data("+PONG\r\n").map(commandOf)[0]).toBe("CLUSTER MYID");
      return replica.data(`${answer}\r\n+OK\r\n+OK\r\n`).map(commandOf);
    };
    expect(handshake(`$40\r\n${nodeId}`)).toEqual(["PSYNC ? -1"]);
    expect(handshake(`$40\r\n${"2".repeat(40)}`)).toEqual(["closePrimary 1"]);
    // The user of `masteruser` may lack the permission for this command.
    expect(handshake("-NOPERM this user has no permissions")).toEqual(["PSYNC ? -1"]);
  });

  test("retries within a second when PING or AUTH is refused or there is no connection", () => {
    for (const [reply, log] of [
      [
        "-LOADING Redis is loading\r\n",
        "Error reply to PING from master: '-LOADING Redis is loading'",
      ],
      ["+PONG\r\n-WRONGPASS no\r\n", "Unable to AUTH to MASTER: -WRONGPASS no"],
    ] as const) {
      const replica = new Transcript({ primary, options: { primaryAuth: "p" } });
      replica.connect(replica.wait(1));
      expect(replica.data(reply).at(-1)).toBe("closePrimary 1");
      expect(replica.logs.at(-1)).toBe(log);
      expect(replica.wait(1)).toEqual(["connectPrimary 2 10.0.0.1 6379"]);
      expect(replica.data("+PONG\r\n", 1)).toEqual([]);
      replica.do({ kind: "primaryClosed", linkId: 2, reason: "Connection refused" });
      expect(replica.logs.at(-1)).toBe("Error condition on socket for SYNC: Connection refused");
      expect(replica.wait(1)).toEqual(["connectPrimary 3 10.0.0.1 6379"]);
    }
  });

  test("handles all replies to PSYNC: empty lines, NOMASTERLINK, LOADING and -ERR", () => {
    const replica = asking();
    expect(replica.data("\n\n")).toEqual([]);
    expect(replica.data("-NOMASTERLINK Can't SYNC while not connected with my master\r\n")).toEqual(
      ["closePrimary 1"],
    );
    const old = asking();
    expect(old.data("-ERR unknown command 'PSYNC'\r\n").map(commandOf)).toEqual(["SYNC"]);
    expect(old.data("$2\r\nhi")).toEqual(["rdbBegin 1 2", "rdbChunk 1 hi", "rdbEnd 1"]);
    // Without offsets, the replica cannot acknowledge anything or continue later.
    expect(old.do({ kind: "rdbLoaded", linkId: 1 })).toEqual(["streamBegin 1 false"]);
    old.do({ kind: "primaryClosed", linkId: 1, reason: "" });
    expect(old.core.historyToSave()).toBeNull();
  });

  test("reconnects at once after repl-timeout without input", () => {
    const replica = new Transcript({ primary, options: { timeoutMs: 3000 } });
    replica.wait(1);
    expect(replica.wait(4)).toEqual(["closePrimary 1", "connectPrimary 2 10.0.0.1 6379"]);
    expect(replica.logs).toContain("Timeout connecting to the MASTER...");
    expect(replica.logs).toContain("Reconnecting to MASTER 10.0.0.1:6379 after failure");
  });
});
