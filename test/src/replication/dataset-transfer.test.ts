/** How a replica receives the RDB file, by transcripts of the effects of the replication core. */
import { describe, expect, test } from "bun:test";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import {
  asking,
  commandOf,
  connected,
  mark,
  nextReplid,
  replid,
} from "../../support/replication/replica-stages.ts";

describe("transfer of the RDB file", () => {
  test("with a length; commands in the same packet wait until it is loaded", () => {
    const replica = asking();
    expect(replica.data(`+FULLRESYNC ${replid} 100\r\n\n\n$5\r\nREDIS*1\r\n`)).toEqual([
      "rdbBegin 1 5",
      "rdbChunk 1 REDIS",
      "rdbEnd 1",
    ]);
    expect(replica.data("$4\r\nPING\r\n")).toEqual([]);
    expect(replica.info("master_sync_in_progress")).toBe("1");
    expect(replica.info("master_sync_perc")).toBe("100.00");
    const lines = replica.do({ kind: "rdbLoaded", linkId: 1 });
    expect(lines.map(commandOf)).toEqual([
      "streamBegin 1 false",
      "REPLCONF ACK 100",
      "streamData 1 *1\\r\\n",
      "streamData 1 $4\\r\\nPING\\r\\n",
    ]);
    expect(replica.info("slave_read_repl_offset")).toBe("114");
    replica.core.appendExecuted(latin1("*1\r\n$4\r\nPING\r\n"));
    expect(replica.core.offset).toBe(114);
    expect(replica.core.replid).toBe(replid);
    expect(replica.wait(1).map(commandOf)).toEqual(["REPLCONF ACK 114"]);
  });

  test("with an EOF mark, cut at every byte", () => {
    const image = `REDIS0010${"e".repeat(39)}x${"e".repeat(30)}`;
    const whole = `+FULLRESYNC ${replid} 7\r\n$EOF:${mark}\r\n${image}${mark}`;
    for (let cut = 1; cut < whole.length; cut++) {
      const replica = asking();
      const lines = [...replica.data(whole.slice(0, cut)), ...replica.data(whole.slice(cut))];
      const chunks = lines.filter((line) => line.startsWith("rdbChunk 1 "));
      expect(chunks.map((line) => line.slice(11)).join("")).toBe(image);
      expect([lines[0], lines.at(-1)]).toEqual(["rdbBegin 1 null", "rdbEnd 1"]);
    }
    const bytewise = asking();
    const lines = [...whole].flatMap((char) => bytewise.data(char));
    expect(lines.filter((line) => line.startsWith("rdbChunk")).length).toBe(image.length);
    expect(lines.at(-1)).toBe("rdbEnd 1");
  });

  test("a failed transfer keeps the old data, history and replicas", () => {
    const replica = connected();
    replica.core.appendExecuted(latin1("0123456789"));
    replica.psync(9, replid, 111);
    replica.do({ kind: "primaryClosed", linkId: 1, reason: "" });
    replica.linkId = 2;
    replica.do({ kind: "primaryConnected", linkId: 2 });
    replica.data("+PONG\r\n");
    replica.data("+OK\r\n+OK\r\n");
    replica.data(`+FULLRESYNC ${nextReplid} 5\r\n$EOF:${mark}\r\nRED${"x".repeat(50)}`);
    expect(replica.do({ kind: "primaryClosed", linkId: 2, reason: "connection lost" })).toEqual([
      "rdbAbort 2",
      "connectPrimary 3 10.0.0.1 6379",
    ]);
    expect(replica.core.replicaCount).toBe(1);
    expect(replica.core.historyToSave()).toEqual({ replid, offset: 110 });
  });

  test("a new data set disconnects our own replicas, so that they synchronize again", () => {
    const replica = connected();
    replica.psync(9, replid, 101);
    replica.do({ kind: "primaryClosed", linkId: 1, reason: "" });
    replica.do({ kind: "primaryConnected", linkId: 2 });
    replica.linkId = 2;
    replica.data("+PONG\r\n+OK\r\n+OK\r\n");
    replica.data(`+FULLRESYNC ${nextReplid} 5\r\n$1\r\nR`);
    const lines = replica.do({ kind: "rdbLoaded", linkId: 2 });
    expect(lines.map(commandOf)).toEqual([
      "close 9 false",
      "streamBegin 2 false",
      "REPLCONF ACK 5",
    ]);
    expect(replica.info("repl_backlog_first_byte_offset")).toBe("6");
  });

  test("errors instead of the file, and a file that cannot be loaded", () => {
    for (const [bytes, log] of [
      ["-ERR no\r\n", "MASTER aborted replication with an error: ERR no"],
      [
        "hello\r\n",
        "Bad protocol from MASTER, the first byte is not '$' (we received 'hello'), are you " +
          "sure the host and port are right?",
      ],
    ] as const) {
      const replica = asking();
      expect(replica.data(`+FULLRESYNC ${replid} 100\r\n${bytes}`)).toEqual(["closePrimary 1"]);
      expect(replica.logs.at(-1)).toBe(log);
    }
    const replica = asking();
    replica.data(`+FULLRESYNC ${replid} 100\r\n$3\r\nRDB`);
    expect(replica.do({ kind: "rdbFailed", linkId: 1, reason: "bad CRC" })).toEqual([
      "closePrimary 1",
    ]);
    expect(replica.wait(1)).toEqual(["connectPrimary 2 10.0.0.1 6379"]);
  });

  test("a link that breaks while the complete file is loaded continues with PSYNC", () => {
    const replica = asking();
    replica.data(`+FULLRESYNC ${replid} 100\r\n$3\r\nRDB`);
    expect(replica.do({ kind: "primaryClosed", linkId: 1, reason: "reset" })).toEqual([]);
    replica.connect(replica.do({ kind: "rdbLoaded", linkId: 1 }));
    replica.data("+PONG\r\n");
    expect(replica.data("+OK\r\n+OK\r\n").map(commandOf)).toEqual([`PSYNC ${replid} 101`]);
  });
});
