/**
 * Compares a site's Sentinel port with a sentinel of Redis 8.8, at rest and in each phase of a failover. Our side runs
 * in this process, on a cluster core that hears scripted messages. Each phase lasts until the test ends it.
 */
import { afterAll, expect } from "bun:test";
import { connect } from "node:net";
import { NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { discoveryCommands } from "../../../../src/proxy/discovery/commands.ts";
import { Directory } from "../../../../src/proxy/discovery/directory.ts";
import { DiscoverySession } from "../../../../src/proxy/discovery/session.ts";
import { parseReply } from "../../../support/clients/resp-client.ts";
import {
  a,
  b,
  c,
  replica as d,
  me,
  record,
  slotsOf,
  Teller,
} from "../../../support/cluster/core.ts";
import { TestLink } from "../../../support/plain/plain-front.ts";
import { scaled } from "../../../support/run/machine-speed.ts";
import { pace } from "../../../support/run/time.ts";
import { conversations } from "../../../support/sentinel/conversations.ts";
import { testWithLater } from "../../../support/servers/later-servers.ts";
import { startServer, type TestServer, until } from "../../../support/servers/server.ts";

const questions = [
  "SENTINEL GET-MASTER-ADDR-BY-NAME shop",
  "SENTINEL MASTER shop",
  "SENTINEL MASTERS",
  "SENTINEL SENTINELS shop",
  "SENTINEL CKQUORUM shop",
  "SENTINEL MYID",
  "INFO sentinel",
  "ROLE",
];

const settingsAndMistakes = `
  HELLO; HELLO x; HELLO 4; HELLO 2 nonsense; HELLO 2 AUTH default; AUTH; AUTH default any; AUTH a b c; ACL WHOAMI
  CLIENT; CLIENT ID; CLIENT GETNAME; CLIENT SETNAME till; CLIENT GETNAME; CLIENT SETNAME; CLIENT SETINFO colour red
  CLIENT TRACKINGINFO; CLIENT TRACKING ON NOLOOP BCAST PREFIX a; CLIENT TRACKINGINFO; CLIENT GETREDIR
  CLIENT TRACKING OFF; CLIENT GETREDIR; CLIENT TRACKING ON OPTIN; CLIENT CACHING YES; CLIENT TRACKING ON nonsense
  CLIENT TRACKING maybe; CLIENT TRACKING ON REDIRECT x; CLIENT NO-EVICT maybe; CLIENT REPLY ON; CLIENT REPLY maybe
  CLIENT MAINT_NOTIFICATIONS ON; COMMAND INFO get; SELECT 0; ECHO a; GET a; CONFIG GET timeout; CLUSTER NODES
  SENTINEL; SENTINEL nonsense; SENTINEL MASTER; SENTINEL MASTER other; SENTINEL REPLICAS other; ROLE x
  SENTINEL GET-MASTER-ADDR-BY-NAME other; SENTINEL SENTINELS other; SENTINEL CKQUORUM other; SENTINEL RESET none
  PING é; PING a b; SUBSCRIBE; UNSUBSCRIBE; PUNSUBSCRIBE; SUBSCRIBE é; PING`
  .trim()
  .split(/[;\n] */);

const servers: TestServer[] = [];
afterAll(() => Promise.all(servers.map((server) => server.stop())));

async function startRedis(lines: string[], ...args: string[]) {
  const server = await startServer({ real: "redis8", config: `${lines.join("\n")}\n`, args });
  servers.push(server);
  return server;
}

/** B is the primary of slot 0, and D its replica. D's box has the other Sentinel port. */
function scriptedSite(primaryPort: number, successorPort: number, sentinelPort: number) {
  const slots = slotsOf([0, 99]);
  const nodes = [
    record(me, { flags: NodeFlag.myself | NodeFlag.replica, primaryId: a }),
    record(a, { configEpoch: 1, slots: slotsOf([100, 199]), port: 7001, busPort: 17_001 }),
    record(b, { configEpoch: 2, slots, port: 7002, busPort: 17_002 }),
    record(c, { configEpoch: 3, slots: slotsOf([200, 16_383]), port: 7003, busPort: 17_003 }),
    record(d, { flags: NodeFlag.replica, primaryId: b, port: 7004, busPort: 17_004 }),
  ];
  const teller = new Teller({ nodes, currentEpoch: 5, lastVoteEpoch: 0 }).connect();
  const ports = new Map([
    [b, { id: b, plainPort: primaryPort, sentinelPort: 0 }],
    [d, { id: d, plainPort: successorPort, sentinelPort }],
  ]);
  const directory = new Directory(teller.core.queries, ports);
  const view = () => {
    directory.update(teller.nowMs);
    return {
      name: "shop",
      ownId: me,
      version: "7.4.0",
      boxCount: 2,
      epoch: 5,
      nodeTimeoutMs: 1000,
      primary: directory.primary("ipv4"),
      otherSentinels: directory.otherSentinels("ipv4"),
    };
  };
  return {
    view,
    hearOnly(...ids: string[]) {
      for (let round = 0; round < 30; round++) {
        teller.openLinks();
        for (const id of ids) teller.pong(id);
        teller.wait(100);
      }
    },
    fail: () => teller.hear(a, { type: "fail", nodeId: b }),
    promote: () =>
      teller.pong(d, {
        flags: NodeFlag.primary,
        primaryId: "",
        slots,
        configEpoch: 6,
        currentEpoch: 6,
      }),
    connect() {
      const link = new TestLink();
      const session = new DiscoverySession(link, 7, discoveryCommands(), view);
      const say = (line: string) => {
        session.receive(Buffer.from(`${line}\r\n`));
        return link.say();
      };
      return { link, session, say };
    },
  };
}

/** Keeps types, counts of elements, words and ports. Hides IDs, votes, hosts, times and the other numbers in texts. */
function outline(reply: string): string {
  return reply
    .replace(/^([$=])\d+\r\n/gm, "$1")
    .replace(/\b[0-9a-f]{40}\b/g, "ID")
    .replace("voted-leader\r\n$ID", () => "voted-leader\r\n$?")
    .replace(/\$id\r\n:\d+/, "client ID")
    .replace(/^sentinel_total_tilt:.*\r\n/m, "")
    .replace(/(?<!^[*%>~:]\d*)\d+/gm, (digits) =>
      servers.some(({ port }) => `${port}` === digits) ? digits : "N",
    );
}

/** Returns the bytes of the replies to each line. `RespClient` would put the pushes of RESP3 aside. */
async function repliesTo(lines: readonly string[], { port }: TestServer): Promise<string[]> {
  const socket = connect(port, "127.0.0.1");
  const chunks = socket[Symbol.asyncIterator]();
  let unread = Buffer.alloc(0);
  const next = async () => {
    while (parseReply(unread, 0) === null)
      unread = Buffer.concat([unread, (await chunks.next()).value]);
    const reply = unread.toString("latin1", 0, parseReply(unread, 0).end);
    unread = unread.subarray(reply.length);
    return reply;
  };
  socket.write(`${lines.join("\r\n")}\r\n`);
  const replies = [];
  for (const line of lines) {
    let reply = await next();
    if (/^\w*subscribe /i.test(line))
      for (const _ of line.split(" ").slice(2)) reply += await next();
    replies.push(reply);
  }
  socket.destroy();
  return replies;
}

async function differencesIn(lines: readonly string[], site, sentinel: TestServer) {
  const ours = site.connect();
  const theirs = await repliesTo(lines, sentinel);
  return lines
    .map((line, at) => ({ line, own: outline(ours.say(line)), real: outline(theirs[at]) }))
    .filter(({ line, own, real }) => (line === "CLIENT ID" ? own[0] !== real[0] : own !== real));
}

testWithLater(
  ["redis8"],
  "the port answers like a sentinel in each phase of a failover",
  async () => {
    const primary = await startRedis(["repl-diskless-sync-delay 0"]);
    const replica = await startRedis([
      `replicaof 127.0.0.1 ${primary.port}`,
      "replica-announced no",
      "replica-priority 0",
    ]);
    const replicaAdmin = await replica.connect();
    await until(async () => (await replicaAdmin.call("ROLE"))[3] === "connected", 30_000);
    const config = [
      `sentinel monitor shop 127.0.0.1 ${primary.port} 1`,
      "sentinel down-after-milliseconds shop 600000",
      "user default on nopass &* +@all -sentinel|reset",
    ];
    const sentinel = await startRedis(config, "--sentinel");
    const peer = await startRedis(config, "--sentinel");
    const admin = await sentinel.connect();
    for (const client of [admin, await peer.connect()])
      await client.must(
        "SENTINEL",
        "DEBUG",
        "publish-period",
        200,
        "info-period",
        200,
        "tilt-period",
        200,
      );
    const site = scriptedSite(primary.port, replica.port, peer.port);

    // The real sentinel needs a moment to reach each phase, and then stays in it.
    const untilAlike = async (phase: string, lists: (readonly string[])[]) => {
      let differences = [];
      const isAlike = async () => {
        await pace(200);
        differences = [];
        for (const lines of lists)
          differences.push(...(await differencesIn(lines, site, sentinel)));
        return differences.length === 0;
      };
      await until(
        isAlike,
        20_000,
        () => `the same replies ${phase}: ${JSON.stringify(differences, null, 1)}`,
      );
    };
    const inBothProtocols = (lines: string[]) => [lines, ["HELLO 3", ...lines]];
    const all = [...inBothProtocols(questions), ...Object.values(conversations)];

    site.hearOnly(a, b, c, d);
    await untilAlike("at rest", [...all, ...inBothProtocols(settingsAndMistakes)]);
    const former = site.view().primary;

    primary.process.kill("SIGSTOP");
    site.hearOnly(a, c, d);
    await untilAlike("while the primary is silent", all).finally(() =>
      primary.process.kill("SIGKILL"),
    );

    await admin.must("SENTINEL", "SET", "shop", "down-after-milliseconds", Math.ceil(scaled(1500)));
    site.fail();
    await untilAlike("while the primary has no successor", all);

    const subscriber = await sentinel.connect();
    await subscriber.must("SUBSCRIBE", "+switch-master");
    await replicaAdmin.must("CONFIG", "SET", "replica-priority", 100);
    // The sentinel gives up a failover that it has accepted if the replica is slow to answer.
    await until(async () => {
      await admin.call("SENTINEL", "FAILOVER", "shop");
      await pace(100);
      const address = await admin.must("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "shop");
      return address[1] === `${replica.port}`;
    }, 30_000);
    site.promote();
    const ours = site.connect();
    ours.say("SUBSCRIBE +switch-master");
    ours.session.publishSwitch("shop", former, site.view().primary);
    expect(outline(ours.link.say())).toBe(outline(await subscriber.nextRaw()));
    // The real sentinel now lists the former primary as a replica that is down.
    const withoutReplicas = all.map((lines) =>
      lines.filter((line) => !/replicas|slaves/.test(line)),
    );
    await untilAlike("after the switch", withoutReplicas);

    await peer.stop();
    site.hearOnly(a, c);
    await untilAlike("about a sentinel that is down", inBothProtocols(["SENTINEL SENTINELS shop"]));
  },
);
