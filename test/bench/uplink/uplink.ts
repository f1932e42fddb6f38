/**
 * Measures how well `atoll uplink` uses a slow link, and its resource use when idle, during an outage, and with 100
 * sensors.
 */

import { join } from "node:path";
import { Prng } from "../../../src/base/prng.ts";
import { type Argument, RespClient } from "../../support/clients/resp-client.ts";
import { freePort } from "../../support/run/ports.ts";
import { elapse, pace } from "../../support/run/time.ts";
import { startServer, until } from "../../support/servers/server.ts";
import { TestAuthority } from "../../support/servers/tls.ts";
import { ownersOf, TestSite } from "../../support/site/site.ts";
import { FaultyLine, PREFIX } from "../../support/tools/uplink.ts";
import { atOnceWithRelease } from "../beside-release.ts";
import { FLOORS, type Note } from "../comparison.ts";
import { type Programs, progress, say } from "../pair.ts";
import { table, verdict } from "../report.ts";
import { cpuMsOf, ownBytesOf } from "../server.ts";
import { FarLine } from "./far-line.ts";

type Row = [what: string, figure: string, bar: string];
type Kind = "entries" | "samples";

const SENSORS = 100;
const DAY_SECONDS = 86_400;
const random = new Prng(1);

function reading(kind: Kind, key: string, time: number | "*" = "*"): Argument[] {
  const value = (20 + random.below(300) / 100).toFixed(2);
  return kind === "entries" ? ["XADD", key, time, "celsius", value] : ["TS.ADD", key, time, value];
}

/** The processes of one measurement. */
class Rig extends AsyncDisposableStack {
  constructor(
    readonly programs: Programs,
    /** The factor for the amount of data and the length of a measurement. */
    readonly scale: number,
    readonly note: Note,
  ) {
    super();
  }

  /** The client comes through a unix socket, which also reaches into a namespace. */
  async server(args: readonly string[] = [], wrapper: readonly string[] = []) {
    const port = freePort();
    const folder = this.adopt(new TestAuthority(), (it) => it.remove()).directory;
    const unix = join(folder, "socket");
    const words = [
      "--port",
      `${port}`,
      "--dir",
      folder,
      "--save",
      "",
      "--unixsocket",
      unix,
      ...args,
    ];
    const options = {
      command: [...this.programs.atoll, ...words],
      port,
      directory: folder,
      wrapper,
    };
    const server = this.adopt(await startServer({ ...options, address: { unix } }), (it) =>
      it.stop(),
    );
    return {
      port,
      pid: server.pid,
      client: this.adopt(await server.connect(), (it) => it.close()),
    };
  }

  uplink(from: string, url: string, args: readonly string[] = [], wrapper: readonly string[] = []) {
    const words = [
      this.programs.atoll[0]!,
      "uplink",
      from,
      url,
      "--keys",
      "r:*",
      "--prefix",
      PREFIX,
    ];
    return this.use(
      Bun.spawn([...wrapper, ...words, ...args], { stdio: ["ignore", "ignore", "ignore"] }),
    );
  }

  /** A site and a centre with TLS, at the ends of a line of 1 Mbit/s. */
  async farApart(delayMs: number, centreArgs: readonly string[] = []) {
    const line = this.use(new FarLine());
    await line.open(1000, delayMs);
    const authority = this.adopt(new TestAuthority(), (it) => it.remove());
    authority.issue("node", { hosts: [FarLine.centreHost] });
    const tls = ["--tls-port", "6380", "--tls-auth-clients", "no", "--protected-mode", "no"];
    const site = await this.server([], line.at("s"));
    const centre = await this.server(
      [...tls, ...authority.serverArguments, ...centreArgs],
      line.at("c"),
    );
    const url = `rediss://${FarLine.centreHost}:6380`;
    const trust = ["--centre-cacert", authority.path("ca.crt")];
    const start = (...args: string[]) =>
      this.uplink(`127.0.0.1:${site.port}`, url, [...trust, ...args], line.at("s"));
    return { line, site: site.client, centre: centre.client, start };
  }
}

async function fill(client: RespClient, kind: Kind, keys: number, each: number, firstSecond = 0) {
  for (let at = 0; at < keys * each; at += 5000) {
    const commands = Array.from({ length: Math.min(5000, keys * each - at) }, (_, index) => {
      const second = firstSecond + Math.floor((at + index) / keys);
      return reading(kind, `r:${(at + index) % keys}`, 1.7e12 + 1000 * second);
    });
    await client.pipeline(commands);
  }
}

async function untilAllHave(centre: RespClient, kind: Kind, keys: number, each: number) {
  const countOf = async (key: string) =>
    kind === "entries"
      ? centre.call("XLEN", key)
      : ((await centre.call("TS.INFO", key)) as unknown[])[1];
  for (let key = 0; key < keys; key++)
    await until(async () => (await countOf(`${PREFIX}r:${key}`)) === each, 1_800_000);
}

/** The time counts from the start of the tool, and the bytes with all headers. */
async function backlog(rig: Rig, kind: Kind, keys: number, delayMs: number): Promise<Row[]> {
  const { line, site, centre, start } = await rig.farApart(delayMs);
  const items = Math.round((kind === "entries" ? 150_000 : 250_000) * rig.scale);
  await fill(site, kind, keys, items / keys);
  const startedMs = performance.now();
  start();
  await untilAllHave(centre, kind, keys, items / keys);
  const seconds = (performance.now() - startedMs) / 1000;
  const { sent } = await line.bytes();
  rig.note("items a second", items / seconds, FLOORS.throughput);
  rig.note("bytes an item", sent / items, FLOORS.sentBytes);
  const share = sent / seconds / 1250;
  const figure = `${share.toFixed(0)} % of the line; ${(items / seconds).toFixed(0)} a second, ${(sent / items).toFixed(0)} bytes each`;
  return [
    [`${kind} in ${keys} keys, round trip ${2 * delayMs} ms`, figure, verdict(share >= 70, "70 %")],
  ];
}

async function idle(rig: Rig, args: string[] = [], deletesKey = false): Promise<Row[]> {
  const { line, site, centre, start } = await rig.farApart(300, ["--appendonly", "yes"]);
  await fill(site, "entries", 1000, 1);
  const { pid } = start(...args);
  await untilAllHave(centre, "entries", 1000, 1);
  if (deletesKey) await site.must("DEL", "r:0");
  // The first heartbeat asks for each key that was written, and a deleted key is watched until a later report.
  await elapse(deletesKey ? 520_000 : 130_000);
  const before = await line.bytes();
  const beforeMs = cpuMsOf(pid);
  // This time has five heartbeats and two status records.
  const seconds = 600;
  await elapse(seconds * 1000);
  const after = await line.bytes();
  const kb =
    ((after.sent + after.received - before.sent - before.received) * DAY_SECONDS) / seconds / 1000;
  const figure = `${kb.toFixed(0)} KB a day in both directions; ${((cpuMsOf(pid) - beforeMs) / seconds / 10).toFixed(2)} % of a core`;
  rig.note("KB a day", kb, FLOORS.sentBytes);
  const name = deletesKey ? "1000 idle streams, one deleted" : "1000 idle streams";
  return [[[name, ...args].join(" "), figure, verdict(kb < 1000, "1 MB")]];
}

/** Each reading is a batch of its own. The time includes one heartbeat. */
async function slowSensor(rig: Rig): Promise<Row[]> {
  const { line, site, centre, start } = await rig.farApart(300);
  await fill(site, "samples", 1, 1);
  start();
  await untilAllHave(centre, "samples", 1, 1);
  // The first questions to the centre load their scripts, which happens only once.
  await elapse(15_000);
  const before = await line.bytes();
  const readings = 12;
  for (let count = 1; count <= readings; count++) {
    await fill(site, "samples", 1, 1, 10 * count);
    await elapse(10_000);
  }
  const after = await line.bytes();
  const each = (way: "sent" | "received") => Math.round((after[way] - before[way]) / readings);
  rig.note("bytes a sample", each("sent") + each("received"), FLOORS.sentBytes);
  return [["one sample every 10 s", `${each("sent")} bytes up, ${each("received")} down`, ""]];
}

/** A day in fast motion: each round finds the readings of five seconds. */
async function outage(rig: Rig): Promise<Row[]> {
  const site = await rig.server();
  const centre = await rig.server();
  const line = rig.adopt(new FaultyLine(centre.port), (it) => it.close());
  const { pid } = rig.uplink(`127.0.0.1:${site.port}`, line.url, ["--interval", "10ms"]);
  let second = 0;
  const megabytes = () => ownBytesOf(pid) / 2 ** 20;
  const live = async (seconds: number) => {
    let most = 0;
    for (const end = second + seconds * rig.scale; second < end; second += 5) {
      await Promise.all([fill(site.client, "samples", SENSORS, 5, second), pace(10)]);
      if (second % 500 === 0) most = Math.max(most, megabytes());
    }
    return most;
  };
  const steady = await live(DAY_SECONDS / 4);
  line.isDown = true;
  line.cut();
  const during = await live(DAY_SECONDS);
  const atEnd = megabytes();
  line.isDown = false;
  let catchingUp = 0;
  const watch = setInterval(() => (catchingUp = Math.max(catchingUp, megabytes())), 200);
  await untilAllHave(centre.client, "samples", SENSORS, second).finally(() => clearInterval(watch));
  const later = await live(DAY_SECONDS / 16);
  rig.note("the most MB", during, FLOORS.megabytes);
  const figures = Object.entries({ steady, during, atEnd, catchingUp, later });
  const figure = figures.map(([name, value]) => `${name} ${value.toFixed(0)}`).join(", ");
  return [["the tool's most MB around a day's outage", figure, verdict(atEnd <= steady, "steady")]];
}

/** Two equal sites run side by side, one with an uplink. The second and third minute count. */
async function cost(rig: Rig, kind: Kind, isSite: boolean): Promise<Row[]> {
  const url = `redis://127.0.0.1:${(await rig.server()).port}`;
  const target = async (hasUplink: boolean) => {
    if (!isSite) {
      const { port, pid } = await rig.server(["--appendonly", "yes"]);
      const pids = hasUplink ? [pid, rig.uplink(`127.0.0.1:${port}`, url).pid] : [pid];
      return { client: await RespClient.connect({ port }), pids };
    }
    const options = {
      executable: rig.programs.atoll[0]!,
      args: ["--shards", "1"],
      isAsynchronous: true,
      isOnLoopback: true,
    };
    const site = rig.use(await TestSite.create({ ...options, nodeTimeoutMs: "default" }));
    await site.found();
    const [{ node }] = ownersOf(await site.poll());
    const pids = [
      ...(await Promise.all(site.members.map((each) => each.pid()))),
      ...site.boxes.map(({ pid }) => pid),
    ];
    const secret = ["--secret-file", join(site.directory, site.boxes[0]!.name, "site.key")];
    if (hasUplink) pids.push(rig.uplink(`${node.host}:${node.port}`, url, secret).pid);
    const client = await RespClient.connect({ host: node.host, port: node.port });
    await client.must("AUTH", node.clientsPassword);
    return { client, pids };
  };
  const targets = [await target(false), await target(true)];
  const run = async (seconds: number) => {
    const cpuMs = () => targets.map(({ pids }) => pids.reduce((sum, pid) => sum + cpuMsOf(pid), 0));
    const before = cpuMs();
    const startedMs = performance.now();
    for (let at = 0; at < 2 * SENSORS * seconds; at++) {
      const earlyMs = startedMs + (at * 500) / SENSORS - performance.now();
      if (earlyMs > 0) await pace(earlyMs);
      await targets[at % 2]!.client.call(...reading(kind, `r:${(at >> 1) % SENSORS}`));
    }
    return cpuMs().map((ms, at) => (ms - before[at]!) / seconds / 10);
  };
  await run(60 * rig.scale);
  const [without, withUplink] = (await run(120 * rig.scale)) as [number, number];
  const megabytes = (ownBytesOf(targets[1]!.pids.at(-1)!) / 2 ** 20).toFixed(0);
  for (const { client } of targets) client.close();
  rig.note("% of a core", withUplink, FLOORS.percentOfCore);
  const more = 100 * (withUplink / without - 1);
  const figure = `${more.toFixed(0)} % more than ${without.toFixed(2)} % of a core; the tool has ${megabytes} MB`;
  return [
    [
      `${SENSORS} sensors with ${kind}, ${isSite ? "a site" : "one server"}`,
      figure,
      verdict(more <= 20, "20 %"),
    ],
  ];
}

const MEASUREMENTS: Readonly<Record<string, (rig: Rig) => Promise<Row[]>>> = {
  "backlog: one stream": (rig) => backlog(rig, "entries", 1, 300),
  "backlog: series": (rig) => backlog(rig, "samples", SENSORS, 300),
  "backlog: 600 ms each way": (rig) => backlog(rig, "entries", SENSORS, 600),
  "idle: plain": idle,
  "idle: health": (rig) => idle(rig, ["--send-health"]),
  "idle: receipts": (rig) => idle(rig, ["--send-health"], true),
  "idle: outbox": (rig) => idle(rig, ["--outbox", "--outbox-groups", "0"]),
  "idle: both": (rig) => idle(rig, ["--outbox", "--outbox-groups", "0", "--send-health"]),
  "slow sensor": slowSensor,
  outage,
  "cost: site, entries": (rig) => cost(rig, "entries", true),
  "cost: site, samples": (rig) => cost(rig, "samples", true),
  "cost: server, entries": (rig) => cost(rig, "entries", false),
  "cost: server, samples": (rig) => cost(rig, "samples", false),
};

export async function measureUplink(
  { only, scale }: { readonly only: RegExp; readonly scale: number },
  programs: Programs,
) {
  const rows = [["uplink", "figure", "bar"]];
  for (const [name, measure] of Object.entries(MEASUREMENTS).filter(([name]) => only.test(name))) {
    progress(`uplink: ${name}`);
    const found = await atOnceWithRelease(programs, async (each, note) => {
      await using rig = new Rig(each, scale, (what, ...rest) => note(`${name}: ${what}`, ...rest));
      return await measure(rig);
    });
    rows.push(...found);
  }
  progress("");
  say(`\n${table(rows)}`);
}
