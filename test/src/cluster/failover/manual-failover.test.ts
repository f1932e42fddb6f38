/** The primary's part in CLUSTER FAILOVER. That of the replica is an election: see `election.test.ts`. */
import { describe, expect, test } from "bun:test";
import { MessageFlag } from "../../../../src/cluster/bus/message.ts";
import {
  kinds,
  logs,
  me,
  ping,
  replica,
  rival,
  slotsOf,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

describe("a primary in a manual failover", () => {
  test("pauses writes, sends its offset, and resumes writes if the failover times out", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(replica, ping("ping"), { primaryId: me });
    const effects = teller.hear(replica, { type: "mfStart" }, { primaryId: me });
    expect(kinds(effects)).toEqual(["pauseWrites", "send ping"]);
    expect(logs(effects)).toEqual([`Manual failover requested by replica ${replica}.`]);
    const sent = effects.find((effect) => effect.kind === "send");
    expect(sent?.message.messageFlags).toBe(MessageFlag.paused | MessageFlag.extensions);
    const later = teller.wait(5200);
    expect(logs(later)).toContain("Manual failover timed out.");
    expect(kinds(later)).toContain("resumeWrites");
  });

  /** Returns a primary that has paused for its replica. */
  function paused(): Teller {
    const teller = new Teller(threePrimaries(), { nodeTimeoutMs: 15_000 }).connect();
    teller.hear(replica, { type: "mfStart" }, { primaryId: me });
    return teller;
  }
  const voteRequest = { type: "failoverAuthRequest" } as const;
  const candidacy = { currentEpoch: 6, messageFlags: MessageFlag.forceAck };
  const victory = { primaryId: "", currentEpoch: 6, configEpoch: 6, slots: slotsOf([0, 99]) };

  test.each([6000, 12_000])("reads the bus before it resumes, after %d ms of standstill", (ms) => {
    const teller = paused();
    teller.nowMs += ms;
    expect(kinds(teller.tick())).not.toContain("resumeWrites");
    const effects = kinds(teller.hear(replica, ping("pong"), victory));
    expect(effects).toEqual(expect.arrayContaining(["replicate", "resumeWrites"]));
  });

  test("stays paused until a replica that has asked for votes shows that it has not won", () => {
    const teller = paused();
    teller.hear(replica, voteRequest, candidacy);
    expect(kinds(teller.wait(8000))).not.toContain("resumeWrites");
    teller.pong(replica);
    expect(kinds(teller.wait(100))).toContain("resumeWrites");
  });

  test("waits for a silent candidate only for a while", () => {
    const teller = paused();
    teller.hear(replica, voteRequest, candidacy);
    expect(kinds(teller.wait(10_000))).not.toContain("resumeWrites");
    expect(kinds(teller.wait(100))).toContain("resumeWrites");
  });

  test("lets only the first of two replicas take over", () => {
    const teller = new Teller(threePrimaries()).connect();
    const ours = { primaryId: me };
    teller.hear(replica, { type: "mfStart" }, ours);
    expect(kinds(teller.hear(rival, { type: "mfStart" }, ours))).not.toContain("pauseWrites");
    const flagsFor = (id: string) =>
      teller.hear(id, ping("ping"), ours).find((it) => it.kind === "send")?.message.messageFlags;
    expect(flagsFor(rival)).toBe(MessageFlag.extensions);
    expect(flagsFor(replica)).toBe(MessageFlag.extensions | MessageFlag.paused);
  });

  test("accepts the request of a replica that has not announced its role yet", () => {
    const teller = new Teller(threePrimaries()).connect();
    const effects = teller.hear(replica, { type: "mfStart" }, { primaryId: me });
    expect(kinds(effects)).toContain("pauseWrites");
  });

  test("accepts the request only from its own replicas", () => {
    const teller = new Teller(threePrimaries()).connect();
    teller.hear(replica, ping("ping"));
    expect(kinds(teller.hear(replica, { type: "mfStart" }))).toEqual([]);
  });
});
