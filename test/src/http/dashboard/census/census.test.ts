/** The census against scripted nodes. The overview's browser test has real ones. */
import { describe, expect, test } from "bun:test";
import {
  censusDenialMs,
  censusEagerNodesMax,
  censusKnownMs,
  censusMissedMs,
  censusRestMs,
  censusServersMax,
  censusWaitMs,
} from "../../../../../src/base/limits.ts";
import { type Fleet, nodeAt } from "../../../../../src/deployment/fleet.ts";
import { Census } from "../../../../../src/http/dashboard/census/census.ts";

const own = "127.0.0.1:7000";
const text = (value) => ({ type: "string", text: value, items: [] });
const error = (value) => ({ type: "error", text: value, items: [] });
const list = (items) => ({ type: "array", text: "", items });
const instances = (...all) => list(all.map((it) => list(Object.entries(it).flat().map(text))));
const info = (...lines) => text(`# Server\r\n${lines.join("\r\n")}\r\n# Clients\r\n`);
const primary = (id, ...replicas) => info(`run_id:${id}`, "role:master", ...replicas.map(listed));
const listed = ([ip, port], index) => `slave${index}:ip=${ip},port=${port},state=online`;
const replica = (id, [host, port], ...replicas) =>
  info(
    ...[`run_id:${id}`, "role:slave", `master_host:${host}`, `master_port:${port}`],
    ...["master_link_status:up", ...replicas.map(listed)],
  );
const line = (id, address, flags, of = "-", slots = "") =>
  `${id} ${address}@17000 ${flags} ${of} 0 0 1 connected ${slots}`;

/** `infos` has the reply to INFO by address, or a failure, or a promise of either. Other addresses refuse the connection. */
function setUp(mode, infos, ownReplies = {}, forbidden = "") {
  const world = { nowMs: 1e6, asked: [] as string[], deadlines: [] as (() => void)[] };
  const census = new Census({
    configuration: { mode },
    clock: { monotonicMs: () => world.nowMs, nowMs: () => world.nowMs },
    system: { after: (_, action) => world.deadlines.push(action), soon: (action) => action() },
  });
  const visitor = {
    ownAddress: own,
    may: (words) => words.join(" ") !== forbidden,
    async ask(address, commands) {
      world.asked.push(address);
      if (commands[0][0] !== "INFO") return commands.map((words) => ownReplies[words.join(" ")]);
      const reply = await (infos[address] ?? { code: "silent", text: "refused" });
      return "code" in reply ? reply : [reply];
    },
  };
  const fleet = async (): Promise<Fleet> => {
    const result = census.fleet(visitor);
    result.catch(() => {});
    await new Promise(setImmediate);
    for (const end of world.deadlines.splice(0)) end();
    return result;
  };
  const timesAsked = (address) => world.asked.filter((each) => each === address).length;
  return {
    world,
    fleet,
    start: () => census.fleet(visitor),
    startPatiently: () => census.patientFleet(visitor),
    timesAsked,
    knows: (address) => census.knows(visitor, address),
  };
}

const outline = ({ nodes }: Fleet) =>
  nodes.map(
    (it) =>
      `${it.label} ${it.role} ${it.primary ?? "-"} ${it.standing} ${it.problem?.code ?? "ok"}`,
  );

describe("a cluster", () => {
  const other = "127.0.0.1:7001";
  const myself = line("a", ":7000", "myself,master", "-", "0-99 200 [5->-b] [300-<-b]");
  const state = text("cluster_state:fail\r\ncluster_witnesses:b\r\n");
  const cluster = (lines, infos = {}, forbidden = "") => {
    infos[own] = primary("a");
    const nodes = text([myself, ...lines].join("\n"));
    return setUp("cluster", infos, { "CLUSTER NODES": nodes, "CLUSTER INFO": state }, forbidden);
  };
  const pair = (infos, forbidden = "") => cluster([line("b", other, "master")], infos, forbidden);

  test("has roles, slots and statuses, with IPv6 and host names", async () => {
    const fleet = await cluster(
      [
        "b fd00::2:7001@17001,two.example master,fail? - 0 0 1 connected 100-199",
        line("c", "10.0.0.10:7001", "slave,fail", "a"),
        line("d", "10.0.0.9:7003", "slave", "b"),
      ],
      { "[fd00::2]:7001": primary("b"), "10.0.0.9:7003": replica("d", ["fd00::2", 7001]) },
    ).fleet();
    expect(outline(fleet)).toEqual([
      "7003 replica [fd00::2]:7001 up ok",
      `10.0.0.10:7001 replica ${own} failed silent`,
      "7000 primary - up ok",
      "[fd00::2]:7001 primary - suspected ok",
    ]);
    expect(nodeAt(fleet, own)).toMatchObject({
      host: "127.0.0.1",
      isSelf: true,
      slots: [
        [0, 99],
        [200, 200],
      ],
      migrating: [[5, "[fd00::2]:7001"]],
    });
  });

  test("an action waits for a node that is too slow for the page", async () => {
    const reply = Promise.withResolvers();
    const infos = { [other]: reply.promise };
    const { fleet, startPatiently } = pair(infos);
    const forAction = startPatiently();
    expect(outline(await fleet())).toContain("7001 primary - up silent");
    await new Promise(setImmediate);
    infos[other] = new Promise(() => {});
    reply.resolve(primary("b"));
    await new Promise(setImmediate);
    await fleet();
    expect(outline(await forAction)).toContain("7001 primary - up ok");
  });

  test("sends no password to a handshake, and gives each address to one node", async () => {
    const { fleet, knows, world } = cluster(
      [
        line("old", other, "master,fail"),
        line("b", other, "master"),
        line("twin", other, "handshake"),
        line("lost", ":0", "master,noaddr"),
        line("new", "127.0.0.1:7009", "handshake"),
      ],
      { [other]: primary("b") },
    );
    expect((await fleet()).nodes.map(({ id }) => id)).toEqual(["a", "b", "new", "lost", "old"]);
    expect(new Set(world.asked)).toEqual(new Set([own, other]));
    const addresses = [own, other, "127.0.0.1:7009", "lost:0", "127.0.0.1:22"];
    expect(await Promise.all(addresses.map(knows))).toEqual([true, true, false, false, false]);
  });

  test("knows its nodes without a page, and censuses again only after a while", async () => {
    const { knows, world, timesAsked } = pair({ [other]: primary("b") });
    expect([await knows(other), await knows("x:1"), timesAsked(other)]).toEqual([true, false, 1]);
    world.nowMs += censusWaitMs + 1;
    expect([await knows(other), timesAsked(other)]).toEqual([true, 1]);
    expect([await knows("x:1"), timesAsked(other)]).toEqual([false, 2]);
    world.nowMs += censusKnownMs + 1;
    expect([await knows(other), timesAsked(other)]).toEqual([true, 3]);
  });

  test("waits while answers keep coming, but not for a frozen node", async () => {
    const addresses = [7001, 7002, 7003].map((port) => `127.0.0.1:${port}`);
    const answers = addresses.map(() => Promise.withResolvers());
    const { start, world } = cluster(
      addresses.map((it) => line(it, it, "master")),
      Object.fromEntries(addresses.map((it, at) => [it, answers[at].promise])),
    );
    const fleet = start();
    for (const answer of [answers[0], answers[1], undefined]) {
      await new Promise(setImmediate);
      world.nowMs += censusWaitMs;
      answer?.resolve(primary("b"));
      await new Promise(setImmediate);
      for (const end of world.deadlines.splice(0)) end();
    }
    expect((await fleet).nodes.map(({ facts }) => facts !== null)).toEqual([
      true,
      true,
      true,
      false,
    ]);
  });

  test("has the state and the witnesses, if the user may see them", async () => {
    expect(await pair({}).fleet()).toMatchObject({
      cluster: { isDown: true, replicasVote: false },
      nodes: [{}, { isWitness: true }],
    });
    const { cluster, nodes } = await pair({}, "CLUSTER INFO").fleet();
    expect([cluster, nodes.length]).toEqual([undefined, 2]);
  });

  test("a large fleet is asked less often, unless a node is down", async () => {
    const addresses = Array.from(
      { length: censusEagerNodesMax },
      (_, at) => `127.0.0.1:${7001 + at}`,
    );
    const infos = Object.fromEntries(addresses.map((it) => [it, primary(it)]));
    const { fleet, world, timesAsked } = cluster(
      addresses.map((it) => line(it, it, "master")),
      infos,
    );
    await fleet();
    await fleet();
    expect(timesAsked(other)).toBe(1);
    delete infos[other];
    world.nowMs += censusRestMs;
    await fleet();
    await fleet();
    expect(timesAsked(other)).toBe(3);
  });

  test("two tabs share one census", async () => {
    const { fleet, timesAsked } = pair({ [other]: primary("b") });
    await Promise.all([fleet(), fleet()]);
    expect(timesAsked(other)).toBe(1);
  });

  test("a frozen node gets one request, and its late answer counts", async () => {
    const { promise, resolve } = Promise.withResolvers();
    const infos = { [other]: promise };
    const { fleet, timesAsked } = pair(infos);
    for (let round = 0; round < 3; round++)
      expect(nodeAt(await fleet(), other)?.problem?.code).toBe("silent");
    expect(timesAsked(other)).toBe(1);
    infos[other] = new Promise(() => {});
    resolve(primary("b"));
    await new Promise(setImmediate);
    expect([nodeAt(await fleet(), other)?.problem, timesAsked(other)]).toEqual([null, 2]);
  });

  test.each([[{ code: "denied", text: "WRONGPASS" }], [error("NOPERM no")]])(
    "a node that refuses the user is left alone for a while: %j",
    async (refusal) => {
      const infos = { [other]: refusal };
      const { fleet, world, timesAsked } = pair(infos);
      await fleet();
      expect([nodeAt(await fleet(), other)?.problem?.code, timesAsked(other)]).toEqual([
        "denied",
        1,
      ]);
      infos[other] = primary("b");
      world.nowMs += censusDenialMs + 1;
      expect(nodeAt(await fleet(), other)?.problem).toBeNull();
    },
  );

  test("a script is named as the cause", async () => {
    const fleet = await pair({ [other]: error("BUSY Redis is busy") }).fleet();
    expect(nodeAt(fleet, other)?.problem?.text).toContain("SCRIPT KILL");
    await expect(setUp("cluster", { [own]: error("BUSY") }).fleet()).rejects.toThrow("SCRIPT KILL");
  });

  test("a node that is loading shows itself", async () => {
    const replies = { "CLUSTER NODES": error("LOADING"), "CLUSTER INFO": error("LOADING") };
    const fleet = await setUp("cluster", { [own]: info("loading:1") }, replies).fleet();
    expect(fleet.nodes.map(({ facts }) => facts?.isLoading)).toEqual([true]);
  });

  test.each([
    ["INFO", 0],
    ["CLUSTER NODES", 1],
  ])("without %s, it is not tried", async (right, count) => {
    const { fleet, knows, world } = pair({}, right);
    expect(await fleet()).toMatchObject({ missingRight: right, nodes: [{ address: own }] });
    expect([world.asked.length, await knows(other)]).toEqual([count, false]);
  });
});

describe("servers", () => {
  const top = "10.0.0.1:7001";

  test("are followed up and down a chain, and this node is listed once", async () => {
    const self = replica("me", ["10.0.0.2", 7002]);
    const fleet = await setUp("standalone", {
      [own]: self,
      "10.0.0.5:7000": self,
      "10.0.0.2:7002": replica("mid", ["top.example", 7001], ["10.0.0.5", 7000], ["10.0.0.8", 0]),
      "top.example:7001": primary("top", ["10.0.0.2", 7002], ["127.0.0.1", 7003]),
      "top.example:7003": replica("side", ["127.0.0.1", 7001]),
    }).fleet();
    expect(outline(fleet)).toEqual([
      "7002 replica top.example:7001 up ok",
      "7000 replica 10.0.0.2:7002 up ok",
      "7001 primary - up ok",
      "7003 replica top.example:7001 up ok",
    ]);
    expect(nodeAt(fleet, own)?.host).toBe("10.0.0.5");
  });

  test("this node is listed once if its other address does not answer", async () => {
    const fleet = await setUp("standalone", {
      [own]: replica("me", ["10.0.0.1", 7001]),
      [top]: primary("top", ["10.0.0.5", 7000]),
    }).fleet();
    expect(outline(fleet)).toEqual(["7001 primary - up ok", `7000 replica ${top} up ok`]);
  });

  test("a primary learns the name of its machine from a replica", async () => {
    const { nodes } = await setUp("standalone", {
      [own]: primary("me", ["10.0.0.1", 7001], ["::1", 7002]),
      [top]: replica("b", ["10.0.0.5", 7000]),
    }).fleet();
    expect(nodes.map(({ host }) => host)).toEqual(["10.0.0.1", "10.0.0.5", "10.0.0.5"]);
  });

  test("the line of a replica does not continue in the next one", async () => {
    const cut = info(
      "run_id:me",
      "role:master",
      "slave0:ip=10.0.0.1",
      listed(["10.0.0.2", 7001], 1),
    );
    const { nodes } = await setUp("standalone", { [own]: cut }).fleet();
    expect(nodes.map(({ address }) => address)).toEqual(["10.0.0.2:7001", own]);
  });

  test("a ring ends, and so does a long chain", async () => {
    const ring = {
      [own]: replica("me", ["10.0.0.1", 7001]),
      [top]: replica("b", ["127.0.0.1", 7000]),
    };
    ring["10.0.0.1:7000"] = ring[own];
    expect((await setUp("standalone", ring).fleet()).nodes).toHaveLength(2);
    const chain = {};
    for (let port = 7000; port < 7300; port++)
      chain[`127.0.0.1:${port}`] = replica(port, ["127.0.0.1", port + 1]);
    expect((await setUp("standalone", chain).fleet()).nodes).toHaveLength(censusServersMax);
  });

  test.each([
    ["has died stays for a while", undefined, 2],
    ["has lost its link stays for a while", replica("b", ["10.0.0.5", 7000]), 2],
    ["was promoted is gone", primary("b"), 1],
  ])("a replica that %s", async (_, later, count) => {
    const infos = {
      [own]: primary("me", ["10.0.0.1", 7001]),
      [top]: replica("b", ["10.0.0.5", 7000]),
    };
    const { fleet, world } = setUp("standalone", infos);
    await fleet();
    Object.assign(infos, { [own]: primary("me"), [top]: later });
    await fleet();
    expect((await fleet()).nodes).toHaveLength(count);
    world.nowMs += censusMissedMs;
    expect((await fleet()).nodes).toHaveLength(1);
  });
});

test("a sentinel shows what it knows of servers that refuse the user", async () => {
  const at = (port, flags, rest = {}) => ({ ip: "10.0.0.1", port: String(port), flags, ...rest });
  const denied = { code: "denied", text: "WRONGPASS" };
  const fleet = await setUp(
    "sentinel",
    { [own]: info(), "10.0.0.1:1": denied, "10.0.0.1:2": denied, "10.0.0.1:4": info() },
    {
      "SENTINEL MASTERS": instances(
        at(1, "master,o_down,failover_in_progress", { name: "g", quorum: "2" }),
      ),
      "SENTINEL REPLICAS g": instances(
        at(2, "slave", { "master-link-status": "ok" }),
        at(3, "s_down,slave"),
      ),
      "SENTINEL SENTINELS g": instances(at(4, "sentinel"), at(5, "s_down,sentinel")),
    },
  ).fleet();
  expect(outline(fleet)).toEqual([
    "1 primary - failed denied",
    "2 replica 10.0.0.1:1 up denied",
    "3 replica 10.0.0.1:1 failed silent",
    "4 sentinel - up ok",
    "5 sentinel - failed silent",
    "7000 sentinel - up ok",
  ]);
  expect(fleet.nodes[1]).toMatchObject({ group: "g", reportedLink: "up" });
  expect(fleet.groups).toMatchObject([
    {
      name: "g",
      primary: "10.0.0.1:1",
      quorum: 2,
      sentinels: [own, "10.0.0.1:4", "10.0.0.1:5"],
      reachableSentinelCount: 2,
      isFailingOver: true,
    },
  ]);
});
