import { describe, expect, test } from "bun:test";
import { type Layout, master, ownId, settled, slave } from "../../../support/sentinel/core.ts";
import { failure, status } from "../../../support/sentinel/core-fakes.ts";

const changes = /^(SLAVEOF|FAILOVER|CLIENT KILL|CONFIG)/;
const closing = ["CLIENT KILL TYPE normal", "CLIENT KILL TYPE pubsub", "CONFIG REWRITE"];

function failing(layout?: Layout) {
  const all = settled(layout);
  all.rig.killPrimary();
  return all;
}

test("the leader's events have the texts of redis-sentinel; the switch comes before the replicas move", () => {
  const { rig, primary, first, second } = failing();
  rig.until("+failover-end");
  expect(rig.events()).toEqual([
    `+sdown ${master}`,
    `+odown ${master} #quorum 2/2`,
    "+new-epoch 1",
    `+try-failover ${master}`,
    `+vote-for-leader ${ownId} 1`,
    `+elected-leader ${master}`,
    `+failover-state-select-slave ${master}`,
    `+selected-slave ${slave(first)}`,
    `+failover-state-send-slaveof-noone ${slave(first)}`,
    `+failover-state-wait-promotion ${slave(first)}`,
    `-role-change ${slave(first)} new reported role is master`,
    `+promoted-slave ${slave(first)}`,
    `+failover-state-reconf-slaves ${master}`,
    "+switch-master m 10.0.0.1 6379 10.0.0.2 6379",
    `+slave ${slave(second, first.host)}`,
    `+slave ${slave(primary, first.host)}`,
    `+sdown ${slave(primary, first.host)}`,
    `+slave-reconf-sent ${slave(second, first.host)}`,
    `+slave-reconf-inprog ${slave(second, first.host)}`,
    `+slave-reconf-done ${slave(second, first.host)}`,
    "+failover-end master m 10.0.0.2 6379",
  ]);
  expect(first.requests(changes)).toEqual(["SLAVEOF NO ONE", ...closing]);
  expect(second.requests(changes)).toEqual(["SLAVEOF 10.0.0.2 6379", ...closing]);
});

test("no step waits for a tick, and the others hear of the switch at once", () => {
  const { rig, a } = failing({ reconfigScript: "/reconfig" });
  rig.until("+sdown");
  expect(rig.until("+switch-master")).toBeWithin(0, 10);
  expect(a.got.at(-1)).toEndWith(",1,m,10.0.0.2,6379,1");
  expect(rig.ofType("runScript").map(({ argv }) => argv.join(" "))).toEqual([
    "/reconfig m leader start 10.0.0.1 6379 10.0.0.2 6379",
  ]);
});

describe("the choice", () => {
  test("it uses offsets from after the election began", () => {
    const { rig, second } = settled();
    second.info.slave_repl_offset = 101;
    rig.failOver("forced");
    rig.until("+switch-master");
    expect(rig.primaryHost).toBe(second.host);
  });

  test("it waits half a second at most for them", () => {
    const { rig, second } = settled();
    second.health = "frozen";
    rig.failOver("forced");
    expect(rig.until("+selected-slave")).toBeWithin(500, 601);
  });

  test("without a good replica the failover ends, and is repeated as soon as there is one", () => {
    const { rig, first, second } = failing();
    first.health = second.health = "dead";
    rig.pass(30_000);
    expect(rig.events(/abort/)).toEqual([`-failover-abort-no-good-slave ${master}`]);
    second.health = "well";
    expect(rig.until("+switch-master")).toBeWithin(0, 1200);
  });
});

describe("the promotion", () => {
  test("it is given up after failover-timeout, and tried again after twice that", () => {
    const { rig, group, first } = failing({ failoverTimeoutMs: 10_000 });
    first.replies.SLAVEOF = status("OK");
    rig.until("+selected-slave");
    expect(rig.until("-failover-abort-slave-timeout")).toBeWithin(10_000, 10_101);
    expect([rig.primaryHost, group.configEpoch]).toEqual(["10.0.0.1", 0]);
    expect(rig.until("+try-failover")).toBeWithin(9800, 11_101);
  });

  test("it is sent again on a new link", () => {
    const { rig, first } = failing();
    rig.until("+selected-slave");
    rig.drop(first);
    expect(rig.until("+promoted-slave")).toBeWithin(0, 200);
    expect(first.requests(/^SLAVEOF/)).toHaveLength(2);
  });

  test("if the chosen replica dies, another is chosen as soon as that is down", () => {
    const { rig, first, second } = failing();
    rig.until("+selected-slave");
    first.health = "dead";
    expect(rig.until("+switch-master")).toBeWithin(3000, 3400);
    expect(rig.primaryHost).toBe(second.host);
  });

  test("CONFIG may be disabled, and SLAVEOF renamed", () => {
    const { rig, first } = failing({
      renames: new Map([["slaveof", { from: "SLAVEOF", to: "OBEY" }]]),
    });
    first.replies.CONFIG = failure("ERR unknown command 'CONFIG'");
    rig.until("+selected-slave");
    expect(first.got).toContain("OBEY NO ONE");
    first.promote();
    rig.until("+switch-master");
  });

  test.each([
    ["afterElection", "+elected-leader"],
    ["afterPromotion", "+promoted-slave"],
  ] as const)("the simulated failure %s follows %s", (crash, channel) => {
    const { rig } = failing();
    rig.state.crashes[crash] = true;
    rig.until(channel);
    const at = rig.effects.findIndex(({ type }) => type === "crash");
    expect(rig.effects[at - 1]).toMatchObject({ channel });
  });
});

describe("the other replicas", () => {
  function moving(layout?: Layout) {
    const all = failing({ replicas: 4, ...layout });
    for (const replica of all.rig.replicas) replica.syncsAtOnce = false;
    all.rig.until("+switch-master");
    return all;
  }

  test.each([1, 2])("with parallel-syncs %d, so many synchronize at once", (parallelSyncs) => {
    const { rig, second } = moving({ parallelSyncs });
    rig.pass(15_000);
    expect(rig.events(/reconf-sent/)).toHaveLength(parallelSyncs);
    second.info.master_link_status = "up";
    rig.pass(200);
    expect(rig.events(/reconf-sent/)).toHaveLength(parallelSyncs + 1);
  });

  test("after failover-timeout all the rest are told at once", () => {
    const { rig } = moving({ failoverTimeoutMs: 5000 });
    expect(rig.forget().until("+failover-end")).toBeWithin(5000, 5101);
    expect(rig.events().map((event) => event.split(" ")[0])).toEqual([
      "+slave-reconf-inprog",
      "+failover-end-for-timeout",
      "+slave-reconf-sent-be",
      "+slave-reconf-sent-be",
      "+failover-end",
    ]);
  });

  test("one that does not obey is passed over after ten seconds", () => {
    const { rig, second } = moving();
    second.replies.SLAVEOF = status("OK");
    expect(rig.until("-slave-reconf-sent-timeout")).toBeWithin(10_000, 10_101);
    expect(rig.events(/^\+slave-reconf-sent/)).toHaveLength(2);
  });

  test("one that is down is not waited for, and is moved when it returns", () => {
    const { rig, second } = failing();
    second.health = "dead";
    expect(rig.until("+failover-end")).toBeWithin(3000, 3200);
    rig.pass(3000);
    second.health = "well";
    expect(rig.until("+fix-slave-config")).toBeWithin(0, 300);
  });

  test("a new primary that fails meanwhile is replaced", () => {
    const { rig, group, first } = moving();
    first.health = "dead";
    expect(rig.until("+switch-master")).toBeWithin(3000, 3200);
    expect(group.configEpoch).toBe(2);
  });
});

test("a forced failover asks nobody, and demotes the living primary at once", () => {
  const { rig, primary, a, b } = settled();
  a.health = b.health = "frozen";
  rig.failOver("forced");
  rig.pass(20);
  expect(rig.primaryHost).toBe("10.0.0.2");
  expect(primary.requests(changes)).toEqual(["SLAVEOF 10.0.0.2 6379", ...closing]);
});

describe("COORDINATED", () => {
  test("after an election the primary hands over, and the clients of both are closed", () => {
    const { rig, primary, first, a } = settled();
    primary.info.master_failover_state = "waiting-for-sync";
    rig.failOver("coordinated");
    rig.pass(1200);
    expect(a.vote).toEqual({ leader: ownId, epoch: 1 });
    expect(rig.primaryHost).toBe(primary.host);
    first.promote();
    primary.follow(first.host);
    rig.until("+failover-end");
    expect(primary.requests(changes)).toEqual([
      "FAILOVER TO 10.0.0.2 6379 TIMEOUT 1500",
      ...closing,
    ]);
    expect(first.requests(changes)).toEqual(closing);
  });

  test("without a majority nothing is changed", () => {
    const { rig, primary, a, b } = settled();
    a.health = b.health = "frozen";
    rig.failOver("coordinated");
    rig.until("-failover-abort-not-elected");
    expect(primary.requests(changes)).toEqual([]);
  });

  test.each([
    ["refuses", failure("ERR FAILOVER target replica is not online.")],
    ["gives up", status("OK")],
  ])("if the primary %s, the attempt ends and does not delay a real failover", (_, reply) => {
    const { rig, primary } = settled();
    primary.replies.FAILOVER = reply;
    rig.failOver("coordinated");
    expect(rig.until("-failover-abort-slave-timeout")).toBeWithin(0, 1200);
    expect(rig.logs(/refuses FAILOVER: ERR/)).toHaveLength(Number(reply.type === "error"));
    rig.killPrimary();
    expect(rig.until("+switch-master")).toBeWithin(3000, 3200);
  });
});
