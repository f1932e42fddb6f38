/** Full synchronizations on the primary, by transcripts of the effects of the replication core. */
import { describe, expect, test } from "bun:test";
import { Transcript } from "../../support/replication/transcript.ts";

describe("full synchronization", () => {
  test("a replica with capa eof gets a streamed file, and the stream after its first ACK", () => {
    const primary = new Transcript();
    primary.replconf(7, "listening-port", "6380");
    primary.replconf(7, "capa", "eof", "capa", "psync2");
    const lines = primary.psync(7, "?", -1);
    const { replid } = primary.core;
    const mark = /EOF:([0-9a-f]{40})/.exec(lines.join("\n"))?.[1];
    expect(lines).toEqual([
      "replicaAttached 7",
      "resetJournalDb",
      `send 7 +FULLRESYNC ${replid} 0\\r\\n`,
      `send 7 $EOF:${mark}\\r\\n`,
      "startSnapshot 1 streamed [7] all at 0",
    ]);
    expect(primary.logs).toEqual([
      "Replica 10.0.0.9:6380 asks for synchronization",
      "Full resync requested by replica 10.0.0.9:6380",
      `Replication backlog created, my new replication IDs are '${replid}' and '${"0".repeat(40)}'`,
      "Starting BGSAVE for SYNC with target: replicas sockets",
    ]);
    expect(primary.info("slave0")).toBe("ip=10.0.0.9,port=6380,state=wait_bgsave,offset=0,lag=0");
    primary.feed("during transfer|");
    expect(primary.pull(7)).toBe("");
    expect(primary.do({ kind: "snapshotStreamed", snapshotId: 1 })).toEqual([`send 7 ${mark}`]);
    expect(primary.info("slave0")).toBe("ip=10.0.0.9,port=6380,state=online,offset=0,lag=0");
    expect(primary.pull(7)).toBe("");
    expect(primary.replconf(7, "ACK", "0")).toEqual(["streamReady 7", "acknowledged 7 0"]);
    primary.feed("after");
    expect(primary.pull(7)).toBe("during transfer|after");
    expect(primary.info("master_repl_offset")).toBe("21");
  });

  test("with repl-diskless-sync no, a replica with capa eof gets a spooled file, too", () => {
    const primary = new Transcript({ options: { disklessSync: false } });
    primary.replconf(7, "capa", "eof");
    expect(primary.psync(7, "?", -1).at(-1)).toBe("startSnapshot 1 spooled [7] all at 0");
  });

  test("a replica without capa eof gets the length and a spooled file", () => {
    const primary = new Transcript();
    expect(primary.psync(7, "?", -1).at(-1)).toBe("startSnapshot 1 spooled [7] all at 0");
    primary.feed("meanwhile|");
    expect(primary.wait(1)).toEqual(["send 7 \\n"]);
    const ping = "*1\r\n$4\r\nPING\r\n";
    expect(primary.do({ kind: "snapshotSpooled", snapshotId: 1, length: 172 })).toEqual([
      "send 7 $172\\r\\n",
      "sendSpool 7 1",
    ]);
    expect(primary.info("slave0")).toContain("state=send_bulk");
    expect(primary.do({ kind: "spoolSent", clientId: 7 })).toEqual([
      "streamReady 7",
      "releaseSpool 1",
    ]);
    expect(primary.pull(7)).toBe(`meanwhile|${ping}`);
  });

  test("a replica that connects while a file is spooled gets the same file and stream", () => {
    const primary = new Transcript();
    primary.psync(7, "?", -1);
    primary.feed("x".repeat(100_000));
    expect(primary.psync(8, "?", -1)).toEqual([
      "replicaAttached 8",
      "resetJournalDb",
      `send 8 +FULLRESYNC ${primary.core.replid} 0\\r\\n`,
    ]);
    primary.do({ kind: "snapshotSpooled", snapshotId: 1, length: 9 });
    expect(primary.do({ kind: "spoolSent", clientId: 7 })).toEqual(["streamReady 7"]);
    expect(primary.do({ kind: "spoolSent", clientId: 8 })).toEqual([
      "streamReady 8",
      "releaseSpool 1",
    ]);
    expect(primary.pull(7).length).toBe(100_000);
    expect(primary.pull(8).length).toBe(100_000);
  });

  test("a replica that connects during a streamed snapshot waits for the next one", () => {
    const primary = new Transcript();
    primary.replconf(7, "capa", "eof");
    primary.replconf(8, "capa", "eof");
    primary.psync(7, "?", -1);
    expect(primary.psync(8, "?", -1)).toEqual(["replicaAttached 8"]);
    expect(primary.wait(1)).toEqual(["send 8 \\n"]);
    const lines = primary.do({ kind: "snapshotStreamed", snapshotId: 1 });
    expect(lines.at(-1)).toBe("startSnapshot 2 streamed [8] all at 14");
  });

  test("repl-diskless-sync-delay lets several replicas share a snapshot; max-replicas ends the delay", () => {
    const options = { disklessSyncDelayMs: 5000, disklessSyncMaxReplicas: 3 };
    const primary = new Transcript({ options });
    for (const id of [7, 8, 9]) primary.replconf(id, "capa", "eof");
    expect(primary.psync(7, "?", -1)).toEqual(["replicaAttached 7"]);
    primary.wait(2);
    expect(primary.psync(8, "?", -1)).toEqual(["replicaAttached 8"]);
    expect(primary.psync(9, "?", -1).at(-1)).toMatch(/^startSnapshot 1 streamed \[7,8,9\]/);

    const patient = new Transcript({ options });
    patient.replconf(7, "capa", "eof");
    patient.psync(7, "?", -1);
    expect(patient.wait(4).some((line) => line.startsWith("startSnapshot"))).toBe(false);
    expect(patient.wait(1).at(-1)).toMatch(/^startSnapshot/);

    // As in Redis, whole seconds count. A replica that arrives late within a second waits less than five seconds.
    const late = new Transcript({ options });
    late.replconf(7, "capa", "eof");
    late.nowMs += 900;
    late.psync(7, "?", -1);
    late.nowMs -= 900;
    expect(late.wait(5).some((line) => line.startsWith("startSnapshot"))).toBe(true);
  });

  test("a snapshot waits while the engine is busy with another one", () => {
    const primary = new Transcript();
    primary.do({ kind: "snapshotsBlocked", blocked: true });
    expect(primary.psync(7, "?", -1)).toEqual(["replicaAttached 7"]);
    expect(primary.do({ kind: "snapshotsBlocked", blocked: false }).at(-1)).toMatch(
      /^startSnapshot 1 spooled/,
    );
  });

  test("a failed snapshot closes its replicas, and one without replicas is stopped", () => {
    const primary = new Transcript();
    primary.psync(7, "?", -1);
    expect(primary.do({ kind: "snapshotFailed", snapshotId: 1, reason: "disk" })).toEqual([
      "close 7 false",
    ]);
    primary.psync(8, "?", -1);
    expect(primary.do({ kind: "clientClosed", clientId: 8 })).toEqual(["abortSnapshot 2"]);
    expect(primary.core.replicaCount).toBe(0);
  });

  test("SYNC gets no +FULLRESYNC line, and an rdb-only replica is closed after the file", () => {
    const primary = new Transcript();
    primary.replconf(7, "rdb-only", "1");
    expect(primary.sync(7)).toEqual([
      "replicaAttached 7",
      "resetJournalDb",
      "startSnapshot 1 spooled [7] all at 0",
    ]);
    primary.do({ kind: "snapshotSpooled", snapshotId: 1, length: 9 });
    expect(primary.do({ kind: "spoolSent", clientId: 7 })).toEqual([
      "close 7 true",
      "releaseSpool 1",
    ]);
  });
});

test("no stream is kept for a backup", () => {
  const primary = new Transcript({ options: { backlogBytes: 16 * 1024, streamMemoryBytes: 0 } });
  primary.replconf(7, "capa", "eof", "rdb-only", "1");
  expect(primary.sync(7)).toContain("startSnapshot 1 streamed [7] all at 0");
  for (let count = 0; count < 1000; count++) primary.feed("x".repeat(1000));
  expect(primary.core.streamMemoryBytes).toBeLessThan(100_000);
});
