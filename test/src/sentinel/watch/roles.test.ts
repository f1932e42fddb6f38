import { describe, expect, test } from "bun:test";
import { fresh, settled, slave } from "../../../support/sentinel/core.ts";
import { FakeServer, failure, status, string } from "../../../support/sentinel/core-fakes.ts";

const changes = /^(SLAVEOF|CLIENT KILL|CONFIG)/;

describe("discovery", () => {
  test("the primary's replicas are saved and announced once, and never forgotten", () => {
    const { rig, group, primary, first, second } = fresh({ peers: "" });
    rig.pass(15_000);
    primary.listed = [];
    rig.pass(15_000);
    expect(rig.events()).toEqual([`+slave ${slave(first)}`, `+slave ${slave(second)}`]);
    expect([group.replicas.length, rig.ofType("save").length]).toEqual([2, 1]);
  });

  test("an IPv6 address has brackets in the name, and one entry for all its spellings", () => {
    const { rig, primary } = fresh();
    primary.listed = ["fd00::2", "FD00:0::2"].map((host) => ({ host, port: 6379 }));
    rig.pass(500);
    expect(rig.events()).toEqual(["+slave slave [fd00::2]:6379 fd00::2 6379 @ m 10.0.0.1 6379"]);
  });

  test("a host name is ignored without resolve-hostnames, and the log says so once", () => {
    const { rig, group, primary } = fresh();
    primary.listed = [{ host: "db.example", port: 6379 }];
    rig.pass(25_000);
    expect(group.replicas).toEqual([]);
    expect(rig.logs(/resolve-hostnames yes/)).toHaveLength(1);
  });

  test.each([
    [false, "10.0.0.2"],
    [true, "db.example"],
  ])("with announce-hostnames %p a named replica is %s, at once", (announceHostnames, host) => {
    const { rig, primary, first } = fresh();
    Object.assign(rig.state.settings, { resolveHostnames: true, announceHostnames });
    rig.hosts.set("db.example", first);
    primary.listed = [{ host: "db.example", port: 6379 }];
    rig.pass(500);
    expect(rig.events()).toEqual([`+slave ${slave({ host })}`]);
  });

  test("another run ID is a reboot", () => {
    const { rig, first } = settled();
    first.info.run_id = "again";
    rig.pass(25_000);
    expect(rig.events()).toEqual([`+reboot ${slave(first)}`]);
  });

  test.each([failure("BUSY"), string("role:none")])("after %j the last INFO stays", (reply) => {
    const { rig, group, primary } = settled();
    const { info } = group.primary;
    primary.replies.INFO = reply;
    rig.pass(21_000);
    expect(primary.requests(/^INFO/)).toHaveLength(2);
    expect(group.primary.info).toBe(info);
  });
});

describe("corrections", () => {
  test("a replica that became a primary is converted after four periods of hellos", () => {
    const { rig, first } = settled();
    first.promote();
    rig.until("-role-change");
    expect(rig.until("+convert-to-slave")).toBeWithin(8000, 8101);
    rig.pass(50);
    expect(first.requests(changes)).toEqual([
      "SLAVEOF 10.0.0.1 6379",
      "CLIENT KILL TYPE normal",
      "CLIENT KILL TYPE pubsub",
      "CONFIG REWRITE",
    ]);
    expect(rig.events()).toEqual([
      `-role-change ${slave(first)} new reported role is master`,
      `+convert-to-slave ${slave(first)}`,
      `+role-change ${slave(first)} new reported role is slave`,
    ]);
  });

  test("a replica of another server is moved after failover-timeout", () => {
    const { rig, first } = settled();
    first.follow("10.0.0.3");
    expect(rig.until("+fix-slave-config")).toBeWithin(60_000, 70_200);
    expect(first.requests(changes)).toEqual(["SLAVEOF 10.0.0.1 6379"]);
  });

  test("if another sentinel was first, the clients are not closed again", () => {
    const { rig, first } = settled();
    first.promote();
    first.replies.SLAVEOF = status("OK Already connected to specified master");
    rig.until("+convert-to-slave");
    rig.pass(50);
    expect(first.requests(changes)).toEqual(["SLAVEOF 10.0.0.1 6379", "CONFIG REWRITE"]);
  });

  test("a refusal is logged once, and closes no client", () => {
    const { rig, first } = settled();
    first.promote();
    first.replies.SLAVEOF = failure("NOPERM no");
    rig.pass(30_000);
    expect(new Set(first.requests(changes))).toEqual(new Set(["SLAVEOF 10.0.0.1 6379"]));
    expect(first.requests(changes).length).toBeWithin(2, 4);
    expect(rig.logs(/refuses/)).toEqual(["10.0.0.2:6379 refuses REPLICAOF: NOPERM no"]);
  });

  test.each<[string, (all: ReturnType<typeof settled>) => unknown]>([
    ["the primary is down", ({ primary }) => Object.assign(primary, { health: "dead" })],
    ["the primary is a replica", ({ primary }) => primary.follow("10.9.9.9")],
    ["it loads", ({ first }) => Object.assign(first.info, { loading: 1 })],
    ["it is the primary", ({ first }) => Object.assign(first.info, { run_id: "run-10.0.0.1" })],
  ])("no server is converted while %s", (_, arrange) => {
    const all = settled();
    all.first.promote();
    arrange(all);
    all.rig.pass(30_000);
    expect(all.first.requests(changes)).toEqual([]);
  });
});

describe("the old primary returns", () => {
  function afterFailover() {
    const all = settled();
    const { rig, primary, first, second, a } = all;
    primary.health = "dead";
    first.promote();
    second.follow(first.host);
    rig.announce(a, first.host, 1);
    rig.pass(20_000);
    rig.forget();
    return all;
  }

  test("it is converted as soon as it answers", () => {
    const { rig, primary } = afterFailover();
    primary.health = "well";
    expect(rig.until("+convert-to-slave")).toBeWithin(0, 1200);
    expect(primary.requests(changes)).toEqual(["SLAVEOF 10.0.0.2 6379"]);
  });

  test.each<[string, (all: ReturnType<typeof settled>) => unknown]>([
    ["we have voted in a later epoch", ({ rig, b }) => rig.ask(b.id, 2)],
    [
      "its history continues the new primary's",
      ({ primary }) => Object.assign(primary.info, { master_replid2: "history-10.0.0.2" }),
    ],
    [
      "no majority confirms our epoch",
      ({ rig, a, b }) => {
        a.health = b.health = "dead";
        rig.pass(5000);
      },
    ],
  ])("it may have been chosen again, and hellos get their time, if %s", (_, arrange) => {
    const all = afterFailover();
    arrange(all);
    all.primary.health = "well";
    expect(all.rig.until("+convert-to-slave")).toBeWithin(8000, 9300);
  });

  test("under a second address the new primary is left alone", () => {
    const { rig, first } = afterFailover();
    rig.hosts.set("10.0.9.2", first);
    first.listed = [new FakeServer("10.0.9.2")];
    rig.pass(30_000);
    expect(rig.events(/^\+slave/)).toHaveLength(1);
    expect(first.requests(changes)).toEqual([]);
  });
});
