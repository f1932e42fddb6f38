/** Elections. Names in brackets are sections of the Redis Cluster Specification. */
import { describe, expect, test } from "bun:test";
import { MessageFlag, NodeFlag } from "../../../../src/cluster/bus/message.ts";
import type { ClusterEffect } from "../../../../src/cluster/effects.ts";
import type { ClusterOptions } from "../../../../src/cluster/options.ts";
import {
  a,
  about,
  b,
  c,
  kinds,
  logs,
  me,
  ping,
  record,
  replica,
  slotsOf,
  Teller,
  threePrimaries,
} from "../../../support/cluster/core.ts";

describe("a replica", () => {
  /** Returns a core that replicates A. `replica` replicates A too. */
  function replicaOfA(options: Partial<ClusterOptions> = {}, id = me): Teller {
    const config = threePrimaries();
    config.nodes[0] = record(id, { flags: NodeFlag.myself | NodeFlag.replica, primaryId: a });
    config.nodes.push(
      record(c, { configEpoch: 1, slots: slotsOf([0, 99]), port: 7005, busPort: 17_005 }),
    );
    config.nodes.splice(4, 1);
    const teller = new Teller(config, options).connect();
    report(teller, teller.nowMs);
    return teller;
  }

  function report(teller: Teller, lastContactMs: number): ClusterEffect[] {
    const facts = { offset: teller.offset, lastContactMs, linkUp: true, loading: false };
    return teller.handle({ kind: "replication", facts });
  }

  test("starts to replicate when it knows the primary's address", () => {
    const config = threePrimaries();
    config.nodes[0] = record(me, { flags: NodeFlag.myself | NodeFlag.replica, primaryId: a });
    const teller = new Teller(config);
    expect(teller.handle({ kind: "start" })).toContainEqual({
      kind: "replicate",
      primaryId: a,
      ip: "10.0.0.1",
      port: 7001,
    });
    expect(kinds(teller.tick())).not.toContain("replicate");
  });

  test("reports the offset 0 while it loads its data, so that clients do not read from it", () => {
    const teller = replicaOfA();
    const shownToClients = (): boolean =>
      teller.core.queries.slots(true).some(({ nodes }) => nodes.some(({ id }) => id === me));
    const sentOffset = (): unknown => {
      const sent = teller.hear(b, ping("ping")).find(({ kind }) => kind === "send");
      return sent?.kind === "send" && sent.message.replicationOffset;
    };
    expect([sentOffset(), shownToClients()]).toEqual([100, true]);
    const facts = { offset: 100, lastContactMs: teller.nowMs, linkUp: false, loading: true };
    teller.handle({ kind: "replication", facts });
    expect([sentOffset(), shownToClients()]).toEqual([0, false]);
  });

  test("wins an election with two of three votes", () => {
    const teller = replicaOfA({ nodeTimeoutMs: 5000 });
    teller.hear(b, { type: "fail", nodeId: a });
    expect(logs(teller.wait(100))).toEqual([
      expect.stringMatching(
        /^Start of election delayed for \d+ milliseconds \(rank #0, offset 100\)\.$/,
      ),
    ]);
    const started = teller.wait(1000);
    expect(logs(started)).toContain("Starting a failover election for epoch 6.");
    expect(kinds(started).filter((kind) => kind === "send failoverAuthRequest").length).toBe(4);
    const vote = { type: "failoverAuthAck" } as const;
    expect(logs(teller.hear(replica, vote, { currentEpoch: 6 }))).toEqual([]);
    teller.hear(b, vote, { currentEpoch: 6 });
    const won = teller.hear(c, vote, { currentEpoch: 6 });
    expect(logs(won)).toEqual([
      "Failover election won: I'm the new master.",
      "configEpoch set to 6 after successful failover",
    ]);
    expect(kinds(won).slice(0, 4)).toEqual([
      "saveConfig",
      "becomePrimary",
      "slotsChanged",
      "send pong",
    ]);
    expect(teller.core.queries.claim?.slots).toEqual(slotsOf([100, 199]));
  });

  /** Returns a replica of a site that has its majority, but has heard its primary within the length of a lease. */
  function electedBesidePrimary(): Teller {
    const teller = replicaOfA({ nodeTimeoutMs: 5000 });
    teller.handle({ kind: "site", voterIds: null, isUnfit: false });
    teller.hear(b, { type: "fail", nodeId: a });
    teller.hear(a, ping("ping"));
    teller.wait(1100);
    for (const voter of [b, c])
      teller.hear(voter, { type: "failoverAuthAck" }, { currentEpoch: 6 });
    expect(teller.core.queries.primaryId).toBe(a);
    return teller;
  }

  test("in a site, takes over only when the primary that it still hears has stopped serving", () => {
    const teller = electedBesidePrimary();
    teller.hear(a, ping("ping"), { state: "fail" });
    teller.tick();
    expect(teller.core.queries.primaryId).toBeNull();
  });

  test("keeps its majority while it waits for the lease, even if the primary's failure grows old", () => {
    const teller = electedBesidePrimary();
    teller.core.context.state.find(a).failedMs -= 60_000;
    teller.pong(a, { state: "fail" });
    teller.tick();
    expect(teller.core.queries.primaryId).toBeNull();
  });

  test("drops the vote that it holds for a rival when it votes for itself", () => {
    const teller = replicaOfA({ nodeTimeoutMs: 5000 });
    teller.handle({ kind: "site", voterIds: [me, b, c], isUnfit: false });
    teller.hear(a, ping("ping"));
    teller.hear(b, { type: "fail", nodeId: a });
    teller.hear(replica, { type: "failoverAuthRequest" }, { currentEpoch: 6 });
    expect(logs(teller.wait(1200))).toContain("Starting a failover election for epoch 7.");
    teller.hear(a, ping("ping"), { state: "fail" });
    expect(kinds(teller.tick())).not.toContain("send failoverAuthAck");
  });

  test("does not spread the failure of a primary that has the only vote", () => {
    const teller = replicaOfA({ nodeTimeoutMs: 5000 });
    teller.handle({ kind: "site", voterIds: [a], isUnfit: false });
    teller.hear(a, { type: "fail", nodeId: a });
    const sent = kinds(teller.wait(1100));
    expect(sent).toContain("send failoverAuthRequest");
    expect(sent).not.toContain("send fail");
  });

  test("asks again on a new link, while that vote is missing and can still count", () => {
    const teller = replicaOfA({ nodeTimeoutMs: 5000 });
    const sentOnNewLink = (id: string): string[] => {
      teller.handle({ kind: "linkClosed", linkId: teller.links.get(id)!, reason: "reset" });
      return kinds(teller.openLinks());
    };
    teller.hear(b, { type: "fail", nodeId: a });
    expect(sentOnNewLink(c)).toEqual(["send ping"]);
    teller.wait(1100);
    teller.hear(b, { type: "failoverAuthAck" }, { currentEpoch: 6 });
    expect(sentOnNewLink(b)).toEqual(["send ping"]);
    expect(sentOnNewLink(c)).toEqual(["send ping", "send fail", "send failoverAuthRequest"]);
    teller.hear(replica, ping("ping"), { currentEpoch: 7 });
    expect(sentOnNewLink(c)).toEqual(["send ping"]);
  });

  test("counts the reports at once when it is the last to suspect its primary", () => {
    const teller = replicaOfA();
    teller.wait(900);
    for (const id of [b, c]) {
      teller.hear(id, ping("ping", [about(a, NodeFlag.primary | NodeFlag.pfail)]));
    }
    expect(logs(teller.wait(200))).toContain(`Marking node ${a} as failing (quorum reached).`);
  });

  test("counts each vote once, and only in the election that requested it", () => {
    const teller = replicaOfA();
    const vote = { type: "failoverAuthAck" } as const;
    for (const id of [b, c]) teller.hear(id, vote, { currentEpoch: 6 });
    teller.hear(b, { type: "fail", nodeId: a });
    expect(logs(teller.wait(1100))).toContain("Starting a failover election for epoch 7.");
    for (const id of [b, c]) teller.hear(id, vote, { currentEpoch: 6 });
    for (const id of [b, b]) teller.hear(id, vote, { currentEpoch: 7 });
    expect(teller.core.queries.isPrimary).toBe(false);
    teller.hear(c, vote, { currentEpoch: 7 });
    expect(teller.core.queries.isPrimary).toBe(true);
  });

  test("waits one second longer for each other replica with more data", () => {
    const teller = replicaOfA();
    teller.hear(replica, ping("ping"), { replicationOffset: 200 });
    teller.hear(b, { type: "fail", nodeId: a });
    const [line] = logs(teller.wait(100));
    expect(line).toMatch(/ \(rank #1, offset 100\)\.$/);
    const delay = Number(/\d+/.exec(line ?? "")?.[0]);
    expect(delay).toBeGreaterThanOrEqual(1500);
    expect(delay).toBeLessThan(2000);
  });

  // Otherwise the two nodes replicate each other, and their slots have no owner.
  test.each(["an election", "TAKEOVER"])(
    "does not follow the primary that it replaced by %s when an old message of that one arrives late",
    (how) => {
      const teller = replicaOfA();
      if (how === "TAKEOVER") teller.admin({ kind: "failover", mode: "takeover" });
      else {
        teller.hear(b, { type: "fail", nodeId: a });
        teller.wait(1100);
        const vote = { type: "failoverAuthAck" } as const;
        for (const id of [b, c]) teller.hear(id, vote, { currentEpoch: 6 });
      }
      const slots = slotsOf([100, 199]);
      teller.hear(a, ping("pong"), { primaryId: me, configEpoch: 6, currentEpoch: 6, slots });
      teller.hear(a, ping("ping"), { primaryId: "", configEpoch: 6, currentEpoch: 6, slots });
      expect(teller.core.queries.isPrimary).toBe(true);
    },
  );

  // Both would ask at the same moment, and split the votes.
  test.each([
    ["0", 0],
    ["f", 1],
  ])(
    "of several with the same data, the one with the smallest ID goes first (%s)",
    (digit, rank) => {
      const teller = replicaOfA({}, digit.repeat(40));
      teller.hear(replica, ping("ping"), { replicationOffset: 100 });
      teller.hear(b, { type: "fail", nodeId: a });
      expect(logs(teller.wait(100))[0]).toContain(`(rank #${rank}, offset 100)`);
    },
  );

  test("with data that is too old does not start an election, and logs the reason", () => {
    const teller = replicaOfA({ replicaValidityFactor: 1, replicaPingPeriodMs: 1000 });
    report(teller, teller.nowMs - 60_000);
    teller.hear(b, { type: "fail", nodeId: a });
    const seen = [];
    for (let i = 0; i < 8; i++) {
      seen.push(...logs(teller.wait(1000)));
      for (const id of [b, c, replica]) teller.pong(id);
    }
    expect(seen.filter((text) => !text.startsWith("Cluster state"))).toEqual([
      "Currently unable to failover: Disconnected from master for longer than allowed. " +
        "Please check the 'cluster-replica-validity-factor' configuration option.",
    ]);
  });

  // Before a slot moves, the connected replicas of its new owner have its keys.
  test.each([
    [500, "Start of election delayed for"],
    [
      1500,
      "Currently unable to failover: This replica has not received the data of its master yet.",
    ],
  ])("whose primary got slots %d ms after the last contact", (silentMs, expected) => {
    const teller = replicaOfA();
    const lastContactMs = teller.nowMs - silentMs;
    const facts = { offset: 100, lastContactMs, linkUp: false, loading: false };
    teller.handle({ kind: "replication", facts });
    teller.hear(a, ping("ping"), { slots: slotsOf([100, 250]), configEpoch: 6 });
    teller.hear(b, { type: "fail", nodeId: a });
    const seen = [];
    for (let i = 0; i < 8; i++) {
      seen.push(...logs(teller.wait(1000)));
      for (const id of [b, c, replica]) teller.pong(id);
    }
    expect(seen.find((text) => !text.startsWith("Cluster state"))).toContain(expected);
  });

  test("with cluster-replica-no-failover stays a replica, and announces that", () => {
    const teller = replicaOfA({ replicaNoFailover: true });
    teller.hear(b, { type: "fail", nodeId: a });
    expect(logs(teller.wait(3000)).filter((text) => text.includes("election"))).toEqual([]);
    expect(teller.core.queries.nodes(false)).toContain(" myself,slave,nofailover ");
  });

  // In the second case (164), the paused primary has sent a PING after its last write.
  test.each([150, 164])("manual failover: waits for all data of the paused primary (%d)", (end) => {
    const teller = replicaOfA();
    expect(kinds(teller.admin({ kind: "failover", mode: "normal" }))).toEqual([
      "send mfStart",
      "reply",
    ]);
    const paused = { messageFlags: MessageFlag.paused, replicationOffset: 150 };
    expect(logs(teller.hear(a, ping("ping"), paused))).toEqual([
      "Received replication offset for paused master manual failover: 150",
    ]);
    teller.offset = 149;
    expect(logs(report(teller, teller.nowMs))).toEqual([]);
    teller.offset = end;
    expect(logs(report(teller, teller.nowMs))).toEqual([
      "All master replication stream processed, manual failover can start.",
      `Start of election delayed for 0 milliseconds (rank #0, offset ${end}).`,
      "Starting a failover election for epoch 6.",
    ]);
  });

  test.each([
    [4400, true],
    [4600, false],
  ])(
    "manual failover: takes over only while its primary pauses writes (%d ms)",
    (afterMs, isPrimary) => {
      const teller = replicaOfA({ nodeTimeoutMs: 5000 });
      teller.admin({ kind: "failover", mode: "normal" });
      teller.hear(a, ping("ping"), { messageFlags: MessageFlag.paused, replicationOffset: 100 });
      teller.nowMs += afterMs;
      for (const id of [b, c]) teller.hear(id, { type: "failoverAuthAck" }, { currentEpoch: 6 });
      expect(teller.core.queries.isPrimary).toBe(isPrimary);
    },
  );

  test("manual failover: the paused primary gets the news twice", () => {
    const teller = replicaOfA();
    teller.admin({ kind: "failover", mode: "normal" });
    teller.hear(a, ping("ping"), { messageFlags: MessageFlag.paused, replicationOffset: 100 });
    const news = [b, c]
      .flatMap((id) => teller.hear(id, { type: "failoverAuthAck" }, { currentEpoch: 6 }))
      .filter((it) => it.kind === "send" && it.linkId === teller.links.get(a))
      .map(({ message }) => [message.body.type, message.primaryId, message.configEpoch]);
    expect(news).toEqual([
      ["pong", "", 6],
      ["ping", "", 6],
    ]);
  });

  test("whose primary is a replica follows that one's primary", () => {
    const teller = replicaOfA();
    const effects = [
      ...teller.hear(a, ping("ping"), {
        primaryId: b,
        slots: slotsOf([200, 16_383]),
        configEpoch: 3,
      }),
      ...teller.hear(b, ping("ping"), { slots: slotsOf([100, 16_383]), configEpoch: 7 }),
    ];
    expect(logs(effects)).toContain(
      `I'm a sub-replica! Reconfiguring myself as a replica of grandmaster ${b}`,
    );
    expect(teller.core.queries.primaryId).toBe(b);
  });

  test("whose primary became a replica without a claim follows that one's primary with the next tick", () => {
    const teller = replicaOfA();
    const known = { configEpoch: 3, slots: slotsOf([200, 16_383]) };
    teller.hear(a, ping("ping"), { primaryId: b, ...known });
    teller.tick();
    expect(teller.core.queries.primaryId).toBe(b);
  });
});
