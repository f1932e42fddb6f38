import { expect, test } from "bun:test";
import { Setting } from "../../../assembly/settings.ts";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import { error } from "../../../src/base/redis/reply.ts";
import { openLocal } from "../../../src/proxy/local-client.ts";
import { FrontRig, TestLink } from "../../support/plain/plain-front.ts";
import { linkClient, wholeNode } from "../../support/servers/bare-node.ts";

const down = { strategy: "waiting", reason: "the cluster is down" } as const;

const acrossSlots = [
  ...["MSET a 1 b 2 c 3", "MGET a b c", "RENAME a d", "WATCH b c", "MULTI", "INCR b", "DEL c d"],
  ...["EXEC", "RPUSH list 2 1", "MSET w1 5 w2 4", "SORT list BY w* GET w* STORE sorted"],
  ...["BLPOP none sorted 0", "BLMOVE sorted other LEFT LEFT 0", "SADD s 1", "SUNIONSTORE t s u"],
  `EVAL "return redis.call('MSET', 'x', 1, KEYS[1], 2)" 2 y z`,
  `EVAL "#!lua flags=no-cluster\\nreturn {redis.call('GET', 'x'), redis.call('GET', 'y')}" 1 b`,
  `FUNCTION LOAD "#!lua name=l\\nredis.register_function('f', function(k) return redis.call('MGET', k[1], 'x') end)"`,
  ...["FCALL f 2 b y", "SPUBLISH one hello", "SSUBSCRIBE one two", "RESET", "MGET x y"],
  ...["ASKING", "READONLY", "READWRITE", "CLUSTERSCAN 0", "CLIENT CAPA redirect", "GET x"],
  ...["SELECT 1", "SET k v", "MOVE k 0", "SELECT 0", "COPY k j DB 1", "SWAPDB 0 1", "MGET j k"],
  ...["MOVE j 0", "SELECT 16", "SWAPDB 0 16"],
];

test("a direct client gets the replies of a single server for keys of any slots", () => {
  const rig = new FrontRig();
  rig.node.engine.setSetting(Setting.ClusterDatabases, 16);
  const direct = rig.open();
  const single = linkClient(wholeNode());
  for (const line of acrossSlots)
    expect([line, direct.say(line)]).toEqual([line, single.say(line)]);
  const usual = linkClient(rig.node);
  expect(usual.say("MGET a b")).toStartWith("-CROSSSLOT");
  expect(usual.say("SWAPDB 0 1")).toBe("-ERR SWAPDB is not allowed in cluster mode\r\n");
});

test("with one database it is a single server with `databases 1`", () => {
  const direct = new FrontRig().open();
  for (const line of ["SELECT 1", "MOVE k 1", "COPY k j DB 1", "SWAPDB 0 1"])
    expect(direct.say(line)).toBe("-ERR DB index is out of range: cluster-databases is 1\r\n");
  expect(direct.say("SELECT 0", "SWAPDB 0 0")).toBe("+OK\r\n+OK\r\n");
  expect(direct.say("CONFIG GET databases")).toEndWith("$1\r\n1\r\n");
});

test("a local client on a replica sees a single primary, but keeps the rules of slots", () => {
  const { node } = new FrontRig();
  const usual = linkClient(node);
  Object.defineProperty(node.replication, "isReplica", { value: true });
  node.replication.infoText = () =>
    "role:slave\r\nmaster_host:h\r\nconnected_slaves:1\r\nslave0:ip=i\r\nmaster_failover_state:no-failover\r\n";
  const link = new TestLink();
  const client = openLocal(node, link, "one slot")!;
  const say = (line: string): string => {
    node.execution.receive(client, latin1(`${line}\r\n`));
    return link.say();
  };
  expect(usual.say("HELLO")).toMatch(/cluster.*replica/s);
  expect(say("HELLO")).toMatch(/standalone.*master/s);
  expect(say("ROLE")).toBe("*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n");
  const info = say("INFO");
  expect(info).toMatch(/redis_mode:standalone.*tcp_port:7777.*cluster_enabled:0/s);
  expect(info).toContain("role:master\r\nconnected_slaves:0\r\nmaster_failover_state:");
  expect(say("CONFIG GET *")).toContain("cluster-enabled\r\n$2\r\nno");
  expect(usual.say("CONFIG GET *")).toContain("cluster-enabled\r\n$3\r\nyes");
  expect(say("MGET a b")).toStartWith("-CROSSSLOT");
});

test("when the strategy ends, paused, blocked and idle clients are closed before they run anything", () => {
  const rig = new FrontRig();
  const { node } = rig;
  const paused = rig.open();
  const blocked = rig.open();
  const idle = rig.open();
  const usual = linkClient(node);
  expect(blocked.say("PING", "BLPOP a b 0", "SET late 1")).toBe("+PONG\r\n");
  node.pauses.begin("failover", "write", Number.MAX_SAFE_INTEGER);
  expect(paused.say("GET a", "SET late 1", "GET a")).toBe("$-1\r\n");
  node.execution.asTurn(() => {
    // These continue first.
    node.pauses.end("failover");
    rig.change(down, () => {
      for (const { client } of [...node.clients.blocked])
        node.execution.unblock(client, error("CLUSTERDOWN"));
    });
  });
  for (const link of [paused, blocked, idle])
    expect([link.say(), link.isClosed]).toEqual(["", true]);
  expect([usual.say("DBSIZE"), node.clients.size]).toEqual([":0\r\n", 1]);
  expect(rig.front.openDirect(new TestLink())).toBeUndefined();
});

test("a client whose own read finds that the node has stalled runs nothing", () => {
  const rig = new FrontRig();
  const direct = rig.open();
  const onDeadline = (): void => rig.change(down);
  rig.node.execution.routeWith({ deadlineMs: -1, onDeadline } as never);
  expect([direct.say("SET a 1"), direct.isClosed]).toEqual(["", true]);
  expect(rig.node.engine.keyCount(0)).toBe(0);
});

test("a client whose input has ended is closed after its replies, and does not stay blocked", () => {
  const rig = new FrontRig();
  const done = rig.open();
  const blocked = rig.open();
  done.client?.receive(latin1("SET a 1\r\nGET a\r\nGET unfinish"));
  blocked.client?.receive(latin1("PING\r\nBLPOP list 0\r\n"));
  for (const link of [done, blocked]) link.client?.onInputEnd?.();
  expect([done.say(), done.isClosed]).toEqual(["+OK\r\n$1\r\n1\r\n", true]);
  expect([blocked.say(), blocked.isClosed]).toEqual(["+PONG\r\n", true]);
  expect(rig.open().say("RPUSH list x", "LLEN list")).toBe(":1\r\n:1\r\n");
});
