import { describe, expect, test } from "bun:test";
import { sentinelPendingMax } from "../../../../src/base/limits.ts";
import { fresh, master, settled, slave } from "../../../support/sentinel/core.ts";
import { failure } from "../../../support/sentinel/core-fakes.ts";

describe("logins", () => {
  test("a server gets a link for commands and one for hellos, each with a name", () => {
    const { rig, primary } = fresh();
    rig.pass(500);
    expect(primary.requests(/^(?!PUBLISH)/)).toEqual([
      "CLIENT SETNAME sentinel-55555555-cmd",
      "PING",
      "INFO",
      "CLIENT SETNAME sentinel-55555555-pubsub",
      "SUBSCRIBE __sentinel__:hello",
    ]);
  });

  test.each([
    ["", "AUTH secret"],
    ["watcher", "AUTH watcher secret"],
  ])("auth-user %j: both links of each server begin with %s", (authUser, login) => {
    const { rig, primary, first, a } = fresh({ authUser, authPass: "secret" });
    rig.pass(3000);
    expect(primary.got[0]).toBe(login);
    expect(first.requests(/^AUTH/)).toEqual([login, login]);
    expect(a.requests(/^AUTH/)).toEqual([]);
  });

  test.each([
    [{}, "AUTH own"],
    [{ user: "peer" }, "AUTH own"],
    [{ password: "shared" }, "AUTH shared"],
    [{ user: "peer", password: "shared" }, "AUTH peer shared"],
  ])("with requirepass and %j, sentinels get %s", (settings, login) => {
    const { rig, primary, a } = fresh();
    rig.state.options = { port: 26379, password: "own" };
    Object.assign(rig.state.settings, settings);
    rig.pass(3000);
    expect(a.requests(/^(AUTH|SUBSCRIBE|INFO)/)).toEqual([login]);
    expect(primary.requests(/^AUTH/)).toEqual([]);
  });

  test("a new requirepass makes new links to the sentinels only", () => {
    const { rig, primary, a } = settled();
    rig.handle({ type: "options", options: { port: 26379, password: "new" } });
    rig.pass(200);
    expect([a.got[0], primary.connections]).toEqual(["AUTH new", 0]);
  });

  test("rename-command applies to servers, not to sentinels", () => {
    const names = ["AUTH", "CLIENT", "PING", "INFO", "PUBLISH", "SUBSCRIBE"];
    const renames = new Map(names.map((from) => [from.toLowerCase(), { from, to: `x${from}` }]));
    const { rig, primary, a } = fresh({ renames, authPass: "secret" });
    rig.pass(3000);
    const used = new Set(primary.got.map((request) => request.split(" ")[0]));
    expect(used).toEqual(new Set(names.map((name) => `x${name}`)));
    expect(a.got).toContain("PING");
  });

  test.each([
    ["AUTH", "WRONGPASS invalid username-password pair or user is disabled."],
    ["PING", "NOAUTH Authentication required."],
    ["PING", "DENIED Redis is running in protected mode."],
    ["INFO", "NOPERM this user has no permissions to run the 'info' command"],
    ["PUBLISH", "NOPERM this user has no permissions to access one of the channels"],
  ])("a refusal of %s is logged once: %s", (command, reason) => {
    const { rig, primary } = fresh({ authPass: "secret" });
    primary.replies[command] = failure(reason);
    rig.pass(5000);
    expect(rig.logs(/refuses/)).toEqual([
      `10.0.0.1:6379 of 'm' refuses this sentinel: ${reason} Check auth-pass and auth-user.`,
    ]);
  });

  test("a sentinel's refusal names the directives for sentinels", () => {
    const { rig, a } = settled();
    a.replies.PING = failure("NOAUTH Authentication required.");
    rig.pass(2000);
    expect(rig.logs(/^10.0.1.1:26379 .* Check sentinel-pass and sentinel-user/)).toHaveLength(1);
  });

  test("a password that the server repeats in its error is not logged", () => {
    const { rig, primary } = fresh({ authPass: "secret" });
    primary.replies.AUTH = failure(
      "ERR unknown command 'AUTH', with args beginning with: 'secret' ",
    );
    rig.pass(500);
    expect(rig.logs(/unknown command 'AUTH'/)).toHaveLength(1);
    expect(rig.logs(/secret/)).toEqual([]);
  });
});

describe("links", () => {
  test("at rest: PING each second, a hello every two, INFO every ten, and nothing else", () => {
    const { rig, first } = settled();
    rig.pass(60_000);
    expect(first.requests(/^PING/).length).toBeWithin(54, 61);
    expect(first.requests(/^PUBLISH/).length).toBeWithin(29, 31);
    expect(first.requests(/^INFO/).length).toBeWithin(5, 7);
    expect(new Set(rig.effects.map(({ type }) => type))).toEqual(new Set(["send"]));
  });

  test("a short down-after-milliseconds makes pings more frequent", () => {
    const { rig, primary } = settled({ downAfterMs: 200 });
    rig.pass(3000);
    expect(primary.requests(/^PING/).length).toBeWithin(10, 16);
  });

  test("replicas are asked each second while the primary is down", () => {
    const { rig, primary, first } = settled();
    primary.health = "dead";
    rig.until("+sdown");
    rig.forget().pass(10_050);
    expect(first.requests(/^INFO/)).toHaveLength(10);
  });

  test("a lost link is tried at each tick, and later each second", () => {
    const { rig, first } = settled();
    first.health = "dead";
    rig.pass(1000);
    expect(first.connections).toBeWithin(9, 11);
    rig.pass(10_000);
    rig.forget().pass(5000);
    expect(first.connections).toBe(5);
  });

  test("a silent link is replaced, at most every 15 seconds", () => {
    const { rig, first } = settled();
    first.health = "frozen";
    rig.pass(35_000);
    expect(first.requests(/-cmd$/)).toHaveLength(2);
  });

  test("a subscription that hears nothing is replaced", () => {
    const { rig, first } = settled();
    first.replies.PUBLISH = failure("ERR no");
    rig.pass(20_000);
    expect(first.requests(/SETNAME/)).toEqual(["CLIENT SETNAME sentinel-55555555-pubsub"]);
  });

  test("a process that does not answer gets a bounded number of requests", () => {
    const { rig, first } = settled({ downAfterMs: 3_600_000 });
    first.health = "frozen";
    rig.pass(120_000);
    expect(first.requests(/^(PING|PUBLISH|INFO)/)).toHaveLength(sentinelPendingMax);
  });

  test("a primary that has a name and was never reached is known by its IP address", () => {
    const { rig, primary, a } = fresh({ monitored: "db.example" });
    rig.state.settings.resolveHostnames = true;
    rig.hosts.set("db.example", primary);
    primary.health = "dead";
    rig.until("+sdown");
    expect(rig.ask(a.id, 1, "10.0.0.1")).toEqual([1, a.id, 1]);
  });
});

describe("SDOWN", () => {
  test.each([
    ["dead", 3101],
    ["frozen", 4201],
  ] as const)("a %s primary is down after down-after-milliseconds", (health, latestMs) => {
    const { rig, primary } = settled();
    primary.health = health;
    expect(rig.until("+sdown")).toBeWithin(3000, latestMs);
    primary.health = "well";
    rig.until("-sdown");
    expect(rig.events()).toEqual([`+sdown ${master}`, `-sdown ${master}`]);
  });

  test("replicas and sentinels are down, too", () => {
    const { rig, first, a } = settled();
    first.health = a.health = "dead";
    rig.pass(4000);
    expect(rig.events()).toEqual([
      `+sdown ${slave(first)}`,
      `+sdown sentinel ${a.id} 10.0.1.1 26379 @ m 10.0.0.1 6379`,
    ]);
  });

  test("a link that comes back in time is no failure", () => {
    const { rig, primary } = settled();
    primary.health = "dead";
    rig.pass(2800);
    primary.health = "well";
    rig.pass(5000);
    expect(rig.events()).toEqual([]);
  });

  test.each([
    ["LOADING Redis is loading the dataset in memory", 0],
    ["MASTERDOWN Link with MASTER is down", 0],
    ["NOAUTH Authentication required.", 1],
    ["MISCONF Errors writing to the AOF file", 1],
    ["PONG", 1],
  ])("the error %j for PING makes %d SDOWN", (text, count) => {
    const { rig, primary } = settled();
    primary.replies.PING = failure(text);
    rig.pass(6000);
    expect(rig.events(/^\+sdown/)).toHaveLength(count);
  });

  test("a busy script is killed once in each failure, and not before", () => {
    const { rig, primary } = settled();
    for (const _ of [1, 2]) {
      primary.replies.PING = failure("BUSY Redis is busy running a script.");
      rig.forget().until("+sdown");
      expect(primary.requests(/^SCRIPT/)).toEqual([]);
      rig.pass(4000);
      expect(primary.requests(/^SCRIPT/)).toEqual(["SCRIPT KILL"]);
      primary.replies.PING = undefined;
      rig.until("-sdown");
    }
  });

  test("a primary that says it is a replica is down two periods of INFO later", () => {
    const { rig, primary } = settled();
    primary.syncsAtOnce = false;
    primary.follow("10.9.9.9");
    rig.until("-role-change");
    expect(rig.until("+sdown")).toBeWithin(23_000, 23_101);
  });

  test.each([
    [0, []],
    [2000, [`+sdown ${master}`, `-sdown ${master}`]],
    [9000, []],
  ])(
    "master-reboot-down-after-period %d, and five seconds of loading",
    (rebootDownAfterMs, events) => {
      const { rig, primary } = settled({ rebootDownAfterMs });
      Object.assign(primary.info, { run_id: "again", loading: 1 });
      primary.replies.PING = failure("LOADING Redis is loading the dataset in memory");
      rig.drop(primary);
      rig.pass(5000);
      primary.info.loading = 0;
      primary.replies.PING = undefined;
      rig.pass(10_000);
      expect(rig.events()).toEqual([`+reboot ${master}`, ...events]);
    },
  );
});
