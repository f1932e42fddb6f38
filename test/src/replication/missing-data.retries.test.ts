/** How long a replica waits after data that it could not load or follow. */
import { describe, expect, test } from "bun:test";
import { connected, primary, replid } from "../../support/replication/replica-stages.ts";
import { Transcript } from "../../support/replication/transcript.ts";

describe("a replica that lacks data", () => {
  /** Waits for the next attempt, and answers it with a data set. Returns the seconds waited. */
  function attempt(replica: Transcript): number {
    let lines: string[] = [];
    let seconds = 0;
    for (; !lines.some((line) => line.startsWith("connectPrimary")); seconds++) {
      lines = replica.wait(1);
    }
    replica.connect(lines);
    replica.data(`+PONG\r\n+OK\r\n+OK\r\n+FULLRESYNC ${replid} 100\r\n$3\r\nRDB`);
    return seconds;
  }

  function breakStream(replica: Transcript): void {
    replica.do({ kind: "streamBroken", linkId: replica.linkId, reason: "x", resumable: false });
  }

  test("waits twice as long after each load that fails, up to a minute", () => {
    const replica = new Transcript({ primary });
    const waits = Array.from({ length: 9 }, () => {
      const seconds = attempt(replica);
      replica.do({ kind: "rdbFailed", linkId: replica.linkId, reason: "bad\r\nrole:master" });
      return seconds;
    });
    expect(waits).toEqual([1, 1, 2, 4, 8, 16, 32, 60, 60]);
    expect(replica.info("replica_lacks_data")).toEndWith("bad??role:master");
    expect(replica.info("master_sync_failures")).toBe("9");
    expect(replica.info("master_sync_retry_in_seconds")).toBe("60");
    expect(replica.do({ kind: "setPrimary", host: "10.0.0.2", port: 1 }).join()).toContain(
      "connectPrimary",
    );
  });

  test("asks for all data some minutes after a client's write, but only once a day", () => {
    const replica = connected({ options: { timeoutMs: 1e9 } });
    const waits = [1, 2].map(() => {
      replica.core.noteClientWrite();
      const seconds = attempt(replica);
      replica.do({ kind: "rdbLoaded", linkId: replica.linkId });
      return seconds;
    });
    expect(waits).toEqual([300, 86_400]);
  });

  test("waits longer while each stream breaks soon, and not after one that has lasted", () => {
    const replica = connected({ options: { timeoutMs: 600_000 } });
    const waits = [0, 0, 0, 60].map((lastsSeconds) => {
      replica.wait(lastsSeconds);
      breakStream(replica);
      const seconds = attempt(replica);
      replica.do({ kind: "rdbLoaded", linkId: replica.linkId });
      return seconds;
    });
    expect(waits).toEqual([1, 2, 4, 1]);
    expect(replica.core.missingData).toBeUndefined();
  });

  test("does not continue a history whose data is gone", () => {
    const replica = connected();
    replica.do({ kind: "primaryClosed", linkId: replica.linkId, reason: "closed" });
    expect(replica.core.missingData).toBeUndefined();
    replica.do({ kind: "dataLost", reason: "emptied" });
    expect([replica.core.missingData, replica.core.historyToSave()]).toEqual(["emptied", null]);
  });
});
