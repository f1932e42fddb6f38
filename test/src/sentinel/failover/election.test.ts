import { describe, expect, test } from "bun:test";
import { master, ownId, settled } from "../../../support/sentinel/core.ts";
import { failure, opinion, string } from "../../../support/sentinel/core-fakes.ts";

describe("ODOWN", () => {
  test("others are asked only while we see the primary down, and not for a vote", () => {
    const { rig, primary, a } = settled();
    a.seesDown = true;
    rig.pass(5000);
    expect([a.requests(/^SENTINEL/), rig.events()]).toEqual([[], []]);
    primary.health = "dead";
    rig.until("+sdown");
    expect(a.requests(/^SENTINEL/)).toEqual(["SENTINEL is-master-down-by-addr 10.0.0.1 6379 0 *"]);
  });

  test("it needs the quorum, and follows within a tick", () => {
    const { rig, primary, a, b } = settled({ quorum: 3 });
    primary.health = "dead";
    a.seesDown = true;
    rig.pass(6000);
    b.seesDown = true;
    expect(rig.until("+odown")).toBeWithin(0, 103);
    expect(rig.events(/odown/)).toEqual([`+odown ${master} #quorum 3/3`]);
  });

  test("an opinion counts for five seconds", () => {
    const { rig, a, b } = settled();
    rig.ask(a.id, 1);
    rig.killPrimary();
    rig.until("+odown");
    a.health = b.health = "frozen";
    expect(rig.until("-odown")).toBeWithin(4990, 5101);
  });

  test("it ends when the primary answers", () => {
    const { rig, primary, a } = settled();
    rig.ask(a.id, 1);
    rig.killPrimary();
    rig.until("+odown");
    primary.health = "well";
    rig.pass(500);
    expect(rig.events(/^-/)).toEqual([`-sdown ${master}`, `-odown ${master}`]);
  });

  test.each([
    ["an error", failure("NOAUTH")],
    ["a string", string("1")],
    ["a negative epoch", opinion(true, "*", -1)],
    ["a leader that is no ID", opinion(true, "x".repeat(41), 1)],
  ])("%s is no opinion", (_, reply) => {
    const { rig, a, b } = settled();
    a.replies.SENTINEL = b.replies.SENTINEL = reply;
    rig.killPrimary();
    rig.pass(6000);
    expect(rig.events()).toEqual([`+sdown ${master}`]);
  });
});

describe("votes", () => {
  test("the first to ask in an epoch gets the vote, which is saved first", () => {
    const { rig, a, b } = settled();
    expect(rig.ask(a.id, 1)).toEqual([0, a.id, 1]);
    expect(rig.effects[0]).toEqual({ type: "save" });
    expect(rig.ask(b.id, 1)).toEqual([0, a.id, 1]);
    expect(rig.ask(b.id, 3)).toEqual([0, b.id, 3]);
    expect(rig.ask(a.id, 2)).toEqual([0, b.id, 3]);
    expect(rig.events()).toEqual([
      "+new-epoch 1",
      `+vote-for-leader ${a.id} 1`,
      "+new-epoch 3",
      `+vote-for-leader ${b.id} 3`,
    ]);
  });

  test("there is none in an epoch of the file, or in one that has its configuration", () => {
    const { rig, group, a } = settled();
    group.vote = { leader: undefined, epoch: 4 };
    expect(rig.ask(a.id, 4)[1]).toBe("*");
    group.configEpoch = 6;
    expect(rig.ask(a.id, 6)[1]).toBe("*");
  });

  test("the epoch of another group does not prevent it", () => {
    const { rig, a } = settled();
    rig.state.currentEpoch = 9;
    expect(rig.ask(a.id, 1)).toEqual([0, a.id, 1]);
  });

  test("it is not given until it is saved, however often it is asked for", () => {
    const { rig, a, b } = settled();
    rig.canSave = false;
    expect(rig.ask(a.id, 1)).toEqual([0, "*", 0]);
    expect(rig.ask(a.id, 1)).toEqual([0, "*", 0]);
    rig.canSave = true;
    expect(rig.ask(b.id, 1)).toEqual([0, a.id, 1]);
  });

  test("after a vote for another we do not stand for twice failover-timeout", () => {
    const { rig, a } = settled({ failoverTimeoutMs: 10_000 });
    rig.ask(a.id, 1);
    rig.killPrimary();
    expect(rig.until("+try-failover")).toBeWithin(20_000, 21_101);
  });

  test("that wait ends when the leader has finished", () => {
    const { rig, first, a } = settled();
    rig.ask(a.id, 1);
    first.promote();
    rig.announce(a, first.host, 1);
    rig.killPrimary();
    first.health = "dead";
    expect(rig.until("+try-failover")).toBeWithin(3000, 3200);
  });
});

describe("standing", () => {
  test.each([
    ["ab", 0, 1],
    ["1b", 150, 251],
    ["12", 300, 401],
  ])("beside the sentinels %j we stand after %d ms", (peers, fromMs, toMs) => {
    const { rig } = settled({ peers });
    rig.killPrimary();
    rig.until("+odown");
    const waitedMs = rig.events(/try-failover/).length > 0 ? 0 : rig.until("+try-failover");
    expect(waitedMs).toBeWithin(fromMs, toMs);
  });

  test("a sentinel that is down is not waited for", () => {
    const { rig, a } = settled({ peers: "1b" });
    a.health = "dead";
    rig.killPrimary();
    rig.until("+odown");
    expect(rig.events(/try-failover/)).toHaveLength(1);
  });

  test("in a minority we spend no epoch, and say why once", () => {
    const { rig, a, b } = settled({ quorum: 1 });
    a.health = b.health = "dead";
    rig.killPrimary();
    rig.pass(20_000);
    expect(rig.state.currentEpoch).toBe(0);
    expect(rig.logs(/fewer than 2 of its 3 sentinels/)).toHaveLength(1);
    a.health = "well";
    expect(rig.until("+elected-leader")).toBeWithin(0, 1200);
  });

  test("a sentinel that is alone elects itself with quorum 1", () => {
    const { rig } = settled({ peers: "", quorum: 1 });
    rig.killPrimary();
    expect(rig.until("+switch-master")).toBeWithin(3000, 3200);
  });

  test.each([
    ["ab", 2, 1, true],
    ["ab", 3, 1, false],
    ["abc", 2, 1, false],
    ["abcd", 2, 1, false],
    ["abcd", 2, 2, true],
  ])("beside %j with quorum %d, %d further votes elect us: %p", (peers, quorum, votes, wins) => {
    const { rig } = settled({ peers, quorum });
    for (const peer of rig.peers.slice(votes)) peer.vote = { leader: peer.id, epoch: 1 };
    rig.killPrimary();
    rig.until("+try-failover");
    rig.pass(5);
    expect(rig.events(/\belected/)).toEqual([
      `${wins ? "+elected-leader" : "-failover-abort-not-elected"} ${master}`,
    ]);
  });

  test("a vote for us in another epoch does not count", () => {
    const { rig, a, b } = settled();
    rig.state.currentEpoch = 1;
    a.replies.SENTINEL = b.replies.SENTINEL = opinion(true, ownId, 1);
    rig.killPrimary();
    rig.until("-failover-abort-not-elected");
    expect(rig.events(/^\+elected/)).toEqual([]);
  });

  test("split votes are repeated within about a second, in a new epoch", () => {
    const { rig, group } = settled();
    for (const peer of rig.peers) peer.vote = { leader: peer.id, epoch: 1 };
    rig.killPrimary();
    rig.until("-failover-abort-not-elected");
    expect(rig.until("+switch-master")).toBeWithin(0, 1200);
    expect(group.configEpoch).toBe(2);
  });

  test("a winner gets twice failover-timeout", () => {
    const { rig, a, b } = settled({ failoverTimeoutMs: 10_000 });
    a.vote = b.vote = { leader: a.id, epoch: 1 };
    rig.killPrimary();
    rig.until("-failover-abort-not-elected");
    expect(rig.until("+try-failover")).toBeWithin(19_990, 21_101);
  });

  test.each([
    [60_000, 10_000],
    [4000, 4000],
  ])(
    "without answers and with failover-timeout %d, we give up after %d ms",
    (failoverTimeoutMs, ms) => {
      const { rig, a, b } = settled({ quorum: 1, failoverTimeoutMs });
      a.replies.SENTINEL = b.replies.SENTINEL = failure("ERR no");
      rig.killPrimary();
      rig.until("+try-failover");
      expect(rig.until("-failover-abort-not-elected")).toBeWithin(ms, ms + 101);
    },
  );

  test("our vote in a later epoch ends our own election", () => {
    const { rig, group, a } = settled({ quorum: 1 });
    rig.killPrimary();
    rig.until("+try-failover");
    expect(rig.ask(a.id, 2)).toEqual([1, a.id, 2]);
    rig.pass(1000);
    expect([group.failover, rig.events(/^\+elected/)]).toEqual([undefined, []]);
  });

  test.each(["ab", ""])("if our own vote cannot be saved, nothing leaves (peers %j)", (peers) => {
    const { rig, group } = settled({ peers, quorum: 1 });
    rig.canSave = false;
    rig.killPrimary();
    rig.pass(20_000);
    const fakes = [...rig.peers, ...rig.replicas];
    expect(fakes.flatMap((fake) => fake.requests(/^SLAVEOF|^SENTINEL.*5$/))).toEqual([]);
    expect([group.failover, rig.state.currentEpoch]).toEqual([undefined, 1]);
  });
});
