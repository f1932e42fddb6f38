/** Follows the advice of `atoll status` for Sentinel. Each test takes one group through several troubles. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { forServers } from "../../../../src/cli/recover/advice.ts";
import { judgedState } from "../../../../src/cli/recover/observer.ts";
import { runAdvised, send, statusOf, untilReported } from "../../../support/health/operator.ts";
import { advised } from "../../../support/health/remedies.ts";
import { orSoak } from "../../../support/run/effort.ts";
import { GROUP, PASSWORD, TestGroup } from "../../../support/sentinel/processes.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { startServer, until } from "../../../support/servers/server.ts";

const login = { NAME: "default", PASSWORD };
/** Longer than any test, so that no trouble causes a failover. */
const downAfterMs = 600_000;

function withGroup(kind, sentinelCount, use) {
  const options = {
    servers: [kind, kind],
    sentinels: Array(sentinelCount).fill(kind),
    downAfterMs,
  };
  return TestGroup.run(options, async (group) => {
    const { servers, sentinels } = group;
    const [primary, replica] = servers;
    const [first] = sentinels;
    await group.store("key");
    if (sentinelCount === 1) await send(first, [`SENTINEL SET ${GROUP} quorum 1`]);
    const says = (outline, more = {}) =>
      untilReported(first, outline, { password: PASSWORD, ...more });
    const expectWell = async (more = {}) => {
      await says(sentinelCount === 3 ? /^healthy$/ : /^healthy few-sentinels$/, more);
      for (const server of servers) expect(await server.must("GET", "key")).toBe("stored");
    };
    await use({ primary, replica, first, sentinels, says, expectWell });
  });
}

async function restart(member, edit, whileDown = () => {}) {
  // Redis refuses SAVE until it has noticed the end of the child process that synchronized a replica.
  await until(async () => !/in progress|LOADING/.test(String(await member.call("SAVE"))));
  await member.kill();
  await whileDown();
  writeFileSync(member.file, edit(member.config));
  await member.start();
}

const without = (start) => (config) => config.replace(new RegExp(`^${start} .*\n`, "gm"), "");

async function wrongSentinels({ primary, replica, first, sentinels, says, expectWell }) {
  await expectWell();
  const { outline, fleet } = await statusOf(first, { isTunnel: true });
  expect(outline).toMatch(/^at-risk( out-of-reach){4}$/);
  expect(forServers(judgedState(fleet))).toStartWith("Do not replace");

  const unchecked = await untilReported(primary, /unchecked/, { password: PASSWORD });
  const ask = advised("ask-sentinel", unchecked);
  const { output } = await runAdvised(ask, { HOST: first.host, PORT: first.port }, "-a", PASSWORD);
  expect(output).toMatch(/^healthy: 1 monitored/m);

  await send(sentinels, [`SENTINEL SET ${GROUP} quorum 4`]);
  await send(sentinels, advised("lower-quorum", await says(/no-quorum/)));
  await expectWell();

  const blanks = { ...login, GROUP, HOST: primary.host, PORT: primary.port, QUORUM: 2 };
  const monitor = async (commands, text) => {
    await send(first, [...commands, ...advised("set-auth-pass", text)], blanks);
    await send(sentinels, advised("align-sentinels", await says(/sentinel-settings/)), {
      VALUE: downAfterMs,
    });
    await expectWell();
  };
  await send(first, [`SENTINEL REMOVE ${GROUP}`]);
  const idle = await says(/no-groups/);
  await monitor(advised("monitor-primary", idle), idle);
  await send(first, [
    `SENTINEL REMOVE ${GROUP}`,
    `SENTINEL MONITOR ${GROUP} ${replica.host} ${replica.port} 2`,
  ]);
  const wrong = await says(/no-primary/);
  await monitor(advised("monitor-afresh", wrong), wrong);

  await send(sentinels, [`ACL SETUSER default >${PASSWORD}`, "CLIENT KILL TYPE normal"]);
  await send(sentinels, advised("set-sentinel-pass", await says(/login-refused/)), login);
  await expectWell();
}

async function lostSentinels({ first, sentinels, says, expectWell }) {
  const [, second, third] = sentinels;
  const id = await first.id();
  await restart(third, (config) =>
    config.replace(new RegExp(`^.*${id}\n`, "m"), "").replace(/(?<=myid )\w+/, id),
  );
  await restart(third, without(advised("renew-sentinel-id", await says(/sentinel-twins/))[0]));
  await expectWell();
  await third.kill();
  await send([first, second], advised("reset-sentinels", await says(/failed/)));
  await says(/^healthy few-sentinels$/);
}

async function wrongServers({ primary, replica, first, says, expectWell }) {
  await send(replica, ["CONFIG SET replica-priority 0"]);
  await send(replica, advised("raise-priority", await says(/unfit-replica/)));
  await expectWell();

  await send(replica, ["ACL SETUSER default -slaveof -client|kill"]);
  await send(replica, advised("allow-failover-commands", await says(/missing-commands/)));
  await expectWell();

  await send(primary, ["CONFIG SET masterauth wrong"]);
  await send(primary, advised("set-replica-login", await says(/replica-login/)), login);
  await expectWell();

  await using stack = new AsyncDisposableStack();
  const config = `requirepass ${PASSWORD}\nrepl-diskless-sync-delay 0\n`;
  const stranger = stack.adopt(await startServer({ config }), (each) => each.stop());
  await send(first, [`SENTINEL SET ${GROUP} failover-timeout ${downAfterMs}`]);
  await replica.must("REPLICAOF", "127.0.0.1", stranger.port);
  await until(async () => (await replica.follows()) === `127.0.0.1:${stranger.port}`);
  await send(replica, advised("follow-primary", await says(/wrong-data/)));
  await expectWell();

  // A sentinel that still knew the server would make it a replica again.
  await restart(replica, without("replicaof"), async () => {
    await until(async () => (await primary.must("ROLE"))[2].length === 0);
    await send(first, [`SENTINEL RESET ${GROUP}`]);
  });
  const [line] = advised("start-first-replica", await says(/^at-risk no-replica few/));
  await restart(replica, (text) => `${text}${line}\nreplica-announce-ip localhost\n`);
  await until(async () => (await replica.follows()) === primary.address);
  await send(first, advised("await-discovery", await says(/no-replica/)));
  await expectWell();
}

async function renamedCommands({ primary, replica, first, says, expectWell }) {
  const rename = (config) => `${config}rename-command SLAVEOF FOLLOW\n`;
  await restart(replica, rename);
  await restart(replica, without(advised("restore-commands", await says(/missing-commands/))[0]));
  await expectWell();

  for (const server of [primary, replica]) await restart(server, rename);
  const [tell, check] = advised("tell-renamed-commands", await says(/missing-commands/));
  const names = { OLD: "SLAVEOF", NEW: "FOLLOW" };
  await send(first, [tell], names);
  await expectWell({ renamed: new Map([["SLAVEOF", "FOLLOW"]]) });
  expect((await runAdvised([check], names, "-a", PASSWORD)).output).toContain("would succeed");

  // While the primary is down, Redis asks a replica for INFO once a second, and rejects it if the reply is older than
  // five ping periods. With the tests' short period, that would happen just before each new reply.
  await send(first, ["SENTINEL DEBUG ping-period 1000"]);
  await send(first, [`SENTINEL SET ${GROUP} quorum 2 down-after-milliseconds 2000`]);
  await primary.kill();
  await until(async () => Number((await first.primary())["s-down-time"]) > 15_500, 40_000);
  const failover = advised("force-sentinel-failover", await says(/primary-down/));
  const { fleet } = await statusOf(first, { password: PASSWORD });
  expect(advised("sentinel-takeover", forServers(judgedState(fleet)))).toEqual(failover);
  await send(first, failover);
  await until(async () => (await first.primaryAddress()) === replica.address);
  await says(/^at-risk/);
  expect(await replica.must("GETSET", "key", "new")).toBe("stored");
}

/** The collector takes 127.0.0.2 for the public address of another machine. */
async function loopbackAddresses({ primary, replica, first }) {
  const host = "127.0.0.2";
  const adapt = (source) => {
    const locate = source.locate.bind(source);
    source.locate = async (address, namedBy) =>
      address.host === host
        ? { ...address, ip: "192.0.2.2", machine: "other" }
        : locate(address, namedBy);
  };
  const says = (outline) =>
    untilReported({ address: `${host}:${first.port}` }, outline, { password: PASSWORD, adapt });
  const listen = (config) => config.replace(/^bind .*/m, `bind 127.0.0.1 ${host}`);
  await restart(first, listen);
  const text = await says(/loopback/);
  const [monitor, announce, replicaOf, replicaAnnounce] = advised("announce-addresses", text);
  await restart(primary, listen);
  await restart(
    replica,
    (config) =>
      `${without(replicaOf)(listen(config))}${replicaOf} ${host} ${primary.port}\n${replicaAnnounce} ${host}\n`,
  );
  await restart(
    first,
    (config) =>
      `${config.replace(`${monitor} ${GROUP} 127.0.0.1`, `${monitor} ${GROUP} ${host}`)}${announce} ${host}\n`,
  );
  await send(first, advised("reset-sentinels", text));
  await says(/^healthy few-sentinels$/);
  expect(await replica.must("GET", "key")).toBe("stored");
}

const stories = [
  ["sentinels with wrong settings", 3, wrongSentinels],
  ["servers with wrong settings", 1, wrongServers],
  ["a copied sentinel, and a lost one", 3, lostSentinels],
  ["renamed commands, and a failover by hand", 1, renamedCommands],
  ["loopback addresses", 1, loopbackAddresses],
];

function define(kind, chosen) {
  for (const [name, count, story] of chosen) test(name, () => withGroup(kind, count, story));
}

define("atoll", stories);
describeWithRedis("Redis 7.0", () => define("redis", orSoak(stories.slice(0, 2), stories)));
