/** What is run with a release to record it, and with the present build to compare. */
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "../../support/run/ports.ts";
import { startServer } from "../../support/servers/server.ts";
import { TestSite } from "../../support/site/site.ts";
import { exactOutput, json, phrases, streams, Transcript } from "./transcript.ts";

const first = "127.0.0.1:<port0>";
const second = "127.0.0.1:<port1>";
const uplink = `uplink ${first} redis://${second} --keys r:* --prefix p:`;
const status = json("reason", "state_seconds", "lag_seconds", "sent_bytes");

export const scenarios = { badInput, servers, cluster, sentinel, site };

export async function play(name: string, program: string): Promise<Record<string, object>> {
  await using tools = new Transcript(program);
  await scenarios[name](tools);
  return tools.entries;
}

function takePorts(tools: Transcript, count: number, port = freePorts(count)): void {
  tools.ports.push(...Array.from({ length: count }, (_, index) => port + index));
}

async function badInput(tools: Transcript): Promise<void> {
  takePorts(tools, 2);
  tools.state = "no server";
  const inDirectory = [
    "status",
    "status --strict",
    "down",
    "restart",
    "durable",
    "leave",
    "ping",
    "config show",
    "config nothing",
    "leave --lose-data",
    "status --nothing",
  ];
  for (const line of inDirectory) await tools.note(`${line} --dir .`, streams);
  for (const line of [
    "nothing",
    "up --shards 0",
    "up --node-timeout 600001",
    "up --witness",
    "up --join 127.0.0.1",
    "down --dir",
    "ping -p <port0>",
    "ping -p 65536",
    "ping word",
    "secret --password missing",
    "licenses word",
    "sentinel check",
    "sentinel check --nothing",
    `sentinel check ${first}`,
    `sentinel check ${first} --timeout 0`,
    "cluster nothing",
    "cluster check",
    `cluster check ${first}`,
    "backup",
    `backup ${first} store --keep 0`,
    `backup ${first} store --timeout soon`,
    "restore",
    "uplink",
    `${uplink} --interval 25h`,
    "cli -p <port0> ping",
    "cli --nothing",
    "benchmark --nothing",
    "check-rdb missing",
    "check-aof missing",
    "consistency-test",
    "create-cluster nothing",
  ])
    await tools.note(line, streams);
  await tools.note(`cluster check ${first} --json`, json());
  await tools.note(`backup ${first} store --progress`, json("error"));
  await tools.note(`backup ${first} store --keep 0 --progress`, json("error"));
  await tools.note(`restore ${first} missing --progress`, json("error"));
  await tools.note(`${uplink} --timeout soon --progress`, status);
  await tools.note("--version", phrases(/^Redis server v=/, / malloc=.*\(Atoll /));
  writeFileSync(join(tools.directory, "site.key"), `${"0123456789abcdef".repeat(4)}\n`, {
    mode: 0o600,
  });
  await tools.note("secret --password site.key", exactOutput);
  await tools.note("secret --ca site.key", exactOutput);
}

async function servers(tools: Transcript): Promise<void> {
  takePorts(tools, 2);
  const start = async (index: number, options: string) => {
    const command = tools.command(
      `server --port <port${index}> --dir ${tools.directory} ${options}`,
    );
    const server = await startServer({ command, port: tools.ports[index] });
    return tools.adopt(server, () => server.stop());
  };
  await start(0, "--requirepass pw --repl-diskless-sync-delay 0");
  const centre = await start(1, "--dbfilename centre.rdb");
  tools.state = "healthy";
  for (const login of ["", " -a pw", " --user default --password pw", " -a wrong"])
    await tools.note(`ping -p <port0>${login}`, exactOutput);
  for (const command of [
    "set a 1",
    "xadd r:1 1-1 f v",
    "--json xrange r:1 - +",
    "--csv mget a b",
    "save",
  ])
    await tools.note(`cli -p <port0> -a pw ${command}`, exactOutput);
  await tools.note("check-rdb dump.rdb", phrases(/RDB looks OK/, /\d+ keys read/));
  await tools.note("benchmark -p <port1> -n 1 -c 1 --csv ping", phrases(/^"test".*/, /^"ping",/));
  await tools.note(`sentinel check ${second}`, streams);
  await tools.note(`cluster info ${second} --json`, json());
  await backups(tools);
  const sending = `${uplink} --pass pw --interval 50ms --timeout 60 --progress`;
  await tools.note(`${uplink} --check`, streams);
  await tools.noteLine(sending, /"current".*"sent":1\b/, status);
  await tools.note("cli -p <port1> xrange p:r:1 - +", exactOutput);
  await centre.stop();
  tools.state = "centre down";
  await tools.note(`${uplink} --check`, streams);
  await tools.noteLine(
    sending,
    /"offline"/,
    json("reason", "state_seconds", "lag_seconds", "sent_bytes", "keys", "waiting"),
  );
}

async function backups(tools: Transcript): Promise<void> {
  const result = json(
    "error",
    "id",
    "createdMs",
    "madeMs",
    "savedMs",
    "state",
    "run",
    "origin",
    "sha256",
    "bytes",
    "storedBytes",
  );
  const backup = `backup ${first} store --name one --progress`;
  await tools.note(`${backup} -a wrong`, result);
  await tools.note(`${backup} --pass pw --keep 2 --timeout 20`, result);
  await tools.note(`${backup} -a pw --if-older 600`, result);
  await tools.note("backup --list store --progress", result);
  await tools.note("backup --list store", phrases(/^name +number +made +keys/, /^one +1 /));
  await tools.note("backup --check store --name one --progress", result);
  await tools.note("backup --unpack store unpacked --progress", result);
  await tools.must("cli -p <port1> set old 1");
  await tools.note(`restore ${second} store`);
  await tools.note(`restore ${second} store --number 9 --yes --progress`, result);
  await tools.note(`restore ${second} store --yes --progress`, result);
  await tools.note(`restore ${second} dump.rdb --keys a --yes --progress`, result);
  await tools.note("cli -p <port1> mget a old", exactOutput);
}

async function startUp(tools: Transcript, count: number, options: string): Promise<void> {
  takePorts(tools, count);
  tools.defer(() => tools.run("down --dir atoll-data"));
  tools.state = "healthy";
  // No node counts as failed within this timeout, so the results do not depend on the machine's speed.
  await tools.note(`up -d --port <port0> --dashboard-port 0 --node-timeout 60000 ${options}`);
  await tools.until("status", 0);
}

async function stopNode(tools: Transcript, index: number): Promise<void> {
  await tools.run(`cli -p <port${index}> shutdown nosave`);
  await tools.until(`ping -p <port${index}>`, 1);
}

const nodeStatus = phrases(
  /^127\S+ +(?:primary|replica|sentinel|down)/,
  /^(?:cluster|mymaster) \w+/,
  /\d+ down/,
);

async function cluster(tools: Transcript): Promise<void> {
  await startUp(tools, 3, "--nodes 3 --replicas 0");
  await tools.must("cli -c -p <port0> set a 1");
  const noteChecks = async () => {
    await tools.note("status", nodeStatus);
    for (const command of ["check", "info"]) {
      await tools.note(
        `cluster ${command} ${first}`,
        phrases(/^\[(?:OK|ERR)\].*/, /^\[WARNING\].* slots .*/, /^M: .*/, /-> \d+ keys.*/),
      );
      await tools.note(`cluster ${command} ${first} --json`, json("current_epoch"));
    }
  };
  await noteChecks();
  await tools.note(`cluster call --json ${first} dbsize`, json("nodes"));
  tools.state = "open slot";
  const id = (await tools.must("cli -p <port1> cluster myid")).trim();
  await tools.must(`cli -e -p <port0> cluster setslot 0 migrating ${id}`);
  await noteChecks();
  await tools.note(`cluster fix ${first} --timeout 60000`);
  tools.state = "primary down";
  await stopNode(tools, 2);
  await noteChecks();
  await tools.note("down");
  tools.state = "stopped";
  await tools.note("status", nodeStatus);
}

async function sentinel(tools: Transcript): Promise<void> {
  await startUp(tools, 6, "--sentinel");
  const check = "sentinel check 127.0.0.1:<port3>";
  const verdict = phrases(
    /^mymaster: .*/,
    /^A failover would (?:NOT )?succeed/,
    /^It is not known/,
    /^(?:Problem|Not checked):/,
  );
  await tools.until(check, 0);
  await tools.note("status", nodeStatus);
  await tools.note(`${check} mymaster --timeout 30000`, verdict);
  await tools.note(`${check} other`, streams);
  tools.state = "replica refuses the login";
  await tools.must("cli -e -p <port2> config set requirepass pw");
  await tools.note(check, verdict);
  await tools.run("cli -p <port2> -a pw shutdown nosave");
  tools.state = "replicas down";
  await stopNode(tools, 1);
  await tools.until(check, 1);
  await tools.note(check, verdict);
  await tools.note("status", nodeStatus);
}

async function site(tools: Transcript): Promise<void> {
  const options = { executable: tools.program, isOnLoopback: true, args: ["--shards", "1"] };
  const boxes = tools.use(await TestSite.create(options));
  await boxes.found();
  takePorts(tools, 1, boxes.port);
  symlinkSync(boxes.box(0).directory, join(tools.directory, "atoll-data"));
  writeFileSync(
    join(tools.directory, "good.conf"),
    "slowlog-max-len 64\nuser app on >pw ~* +get\n",
  );
  writeFileSync(join(tools.directory, "bad.conf"), "no-such-directive 1\n");
  const verdict = phrases(/^Box /, /this box/, /^(?:at risk|down):/, /not running/);
  const noteChecks = async (state: string) => {
    tools.state = state;
    await tools.note("status", state === "healthy" ? phrases(/^cluster ok/, /healthy:/) : verdict);
    await tools.note("status --strict", verdict);
    await tools.note("ping --dir atoll-data", exactOutput);
  };
  await tools.until("status --strict", 0);
  await noteChecks("healthy");
  await tools.note("config apply bad.conf", streams);
  await tools.note("config apply good.conf --dry-run");
  await tools.note("config apply good.conf --yes");
  await tools.note("config apply good.conf", phrases(/Nothing changes/));
  await tools.note("config show", ({ output }) => ({ lines: output.match(/^[^#\n].*/gm) }));
  await boxes.box(2).kill();
  await boxes.untilServed();
  await tools.until("status", /^at risk/im);
  await noteChecks("one box lost");
  await boxes.box(1).kill();
  await tools.until("status", /^down/im);
  await noteChecks("two boxes lost");
  await boxes.box(0).kill();
  await noteChecks("all boxes lost");
}
