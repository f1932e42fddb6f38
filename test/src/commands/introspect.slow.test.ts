/**
 * Compares COMMAND and HELP with redis-server, byte for byte in both protocols. Not compared: texts that are Atoll's
 * own (summaries, notes, histories except their versions, complexities after the first O(...)), and commands of Redis
 * 7.2 or later.
 */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { Prng } from "../../../src/base/prng.ts";
import { encodeReply, type Protocol, type ReplyValue } from "../../../src/base/redis/reply.ts";
import { categoryNames } from "../../../src/commands/flags.ts";
import {
  commandDocs,
  commandGetKeys,
  commandGetKeysAndFlags,
  commandInfo,
  commandList,
  helpReply,
} from "../../../src/commands/introspect.ts";
import type { CommandRow } from "../../../src/commands/row.ts";
import { CommandTable } from "../../../src/commands/table.ts";
import { RespClient } from "../../support/clients/resp-client.ts";
import { effort } from "../../support/run/effort.ts";
import { seedOr } from "../../support/run/seed.ts";
import { extendedLater } from "../../support/samples/extended-later.ts";
import { describeWithTools } from "../../support/servers/oracle.ts";
import { startServer, type TestServer } from "../../support/servers/server.ts";

const table = new CommandTable();
const everyRow = table.rows.flatMap((row) => [row, ...row.subcommands]);
/** Rows that have the form of a Redis version after 7.0. */
const later = ["client|setinfo", "client|no-touch", "zrank", "zrevrank"];
// stream.test.ts compares these with Redis 8.8.
later.push("xadd", "xinfo|consumers", "xinfo|stream", "xread", "xreadgroup", "xtrim");
const known = (rows: readonly CommandRow[]): CommandRow[] =>
  rows.filter(({ fullName, source }) => {
    // Its option OUTRANK changes its arity.
    if (fullName === "cluster|bumpepoch") return false;
    if (extendedLater.includes(fullName)) return false;
    return !later.includes(fullName) && Bun.semver.satisfies(source.since, "<7.1.0");
  });
const comparable = known(everyRow);

const wire = (reply: ReplyValue, protocol: Protocol): string =>
  latin1Text(encodeReply(reply, protocol));

/** Removes texts that are Atoll's own, and subcommands, which are compared separately. */
function facts(raw: string): string {
  return raw
    .replace(/\$\d+\r\n(summary|notes)\r\n\$\d+\r\n[^\r]*\r\n/g, "$1\r\n")
    .replace(/\$\d+\r\ncomplexity\r\n\$\d+\r\n([^\r]*)\r\n/g, (_, text: string) => {
      const whole = text.replaceAll(" + ", "+").replaceAll("log N", "logN");
      return `complexity ${/O\([^ ,.;]*\)/.exec(whole)?.[0] ?? text}\r\n`;
    })
    .replace(/\*2\r\n\$\d+\r\n(\d+\.\d+\.\d+)\r\n\$\d+\r\n[^\r]*\r\n/g, "history $1\r\n")
    .replace(/(?!^)\*\d+\r\n\*10\r\n\$\d+\r\n[a-z]+\|[\s\S]*$/, "subcommands")
    .replace(/\$11\r\nsubcommands\r\n[\s\S]*$/, "subcommands");
}

/** Later versions have made some of their arguments optional. */
const withOtherSyntax = ["bitcount", "geosearch", "geosearchstore"];

/** Removes from COMMAND DOCS the arguments and the entries of the history that are newer than Redis 7.0. */
function asOfSeven(reply: ReplyValue): ReplyValue {
  if (reply.kind === "kept") return asOfSeven(reply.make());
  if (reply.kind === "map") {
    return { ...reply, pairs: reply.pairs.map(([name, value]) => [name, asOfSeven(value)]) };
  }
  if (reply.kind !== "array" && reply.kind !== "set") return reply;
  const isLater = (item: ReplyValue): boolean => {
    const parts = item.kind === "map" ? item.pairs.flat() : item.kind === "array" ? item.items : [];
    return parts.some((part) =>
      /^\$\d+\r\n((7\.[1-9]|[89]\.\d)\.0|255\.255\.255)\r\n$/.test(wire(part, 2)),
    );
  };
  return { ...reply, items: reply.items.filter((item) => !isLater(item)).map(asOfSeven) };
}

test("each table keeps its own replies about all commands, which equal those about each", () => {
  const smaller = new CommandTable();
  smaller.rename("flushall", "");
  for (const each of [table, smaller]) {
    const names = each.rows.map((row) => row.name);
    for (const reply of [commandInfo, commandDocs]) {
      expect(reply(each, [])).toBe(reply(each, []));
      expect(wire(reply(each, []), 2)).toBe(wire(reply(each, names), 2));
      expect(wire(reply(each, []), 3)).toBe(wire(reply(each, names), 3));
    }
    expect(wire(commandList(each, []), 2).includes("flushall")).toBe(each === table);
  }
});

describeWithTools(["redis-server"], "COMMAND equals redis-server's", () => {
  let server: TestServer;
  const clients = new Map<Protocol, RespClient>();

  beforeAll(async () => {
    const args = ["--save", "", "--cluster-enabled", "yes", "--enable-debug-command", "yes"];
    server = await startServer({ real: true, cluster: true, args });
    for (const protocol of [2, 3] as const) {
      const client = await RespClient.connect({ port: server.port });
      await client.must("HELLO", protocol);
      clients.set(protocol, client);
    }
  });

  afterAll(async () => {
    for (const client of clients.values()) client.close();
    await server?.stop();
  });

  for (const protocol of [2, 3] as const) {
    test(`COMMAND INFO and DOCS of every row, RESP${protocol}`, async () => {
      const client = clients.get(protocol)!;
      for (const { fullName } of comparable) {
        const info = await client.rawCall("COMMAND", "INFO", fullName, "no|such");
        expect(facts(wire(commandInfo(table, [fullName, "no|such"]), protocol))).toBe(facts(info));
        if (withOtherSyntax.includes(fullName)) continue;
        const docs = await client.rawCall("COMMAND", "DOCS", fullName, "no|such");
        const ours = asOfSeven(commandDocs(table, [fullName, "no|such"]));
        expect(facts(wire(ours, protocol))).toBe(facts(docs));
      }
    });

    test(`COMMAND GETKEYS and GETKEYSANDFLAGS of random lines, RESP${protocol}`, async () => {
      const seed = seedOr(20_070);
      const random = new Prng(seed);
      const rows = known(table.rows);
      const pool = ["k1", "k2", "key", "GET", "get", "EX", "10", "", "NX", "-1", "é"];
      for (let round = 0; round < effort(300, 1500); round++) {
        const row = random.pick(rows);
        const line = [row.name];
        const children = comparable.filter((other) => other.fullName.startsWith(`${row.name}|`));
        if (children.length > 0) {
          line.push(random.chance(0.1) ? "nosuch" : random.pick(children).name);
        }
        while (line.length < 2 || random.chance(0.7)) line.push(random.pick(pool));
        const argv = line.map((word) => new TextEncoder().encode(word));
        const where = `ATOLL_SEED=${seed}: ${JSON.stringify(line)}`;
        const client = clients.get(protocol)!;
        const keys = await client.rawCall("COMMAND", "GETKEYS", ...line);
        expect(wire(commandGetKeys(table, argv), protocol), where).toBe(keys);
        const flagged = await client.rawCall("COMMAND", "GETKEYSANDFLAGS", ...line);
        expect(wire(commandGetKeysAndFlags(table, argv), protocol), where).toBe(flagged);
      }
    });
  }

  test("COMMAND LIST returns the same of our commands for every filter", async () => {
    const ours = new Set(comparable.map((row) => row.fullName));
    const filters = [
      [],
      ...categoryNames.map((name) => ["FILTERBY", "ACLCAT", name]),
      ["filterby", "aclcat", "ADMIN"],
      ["FILTERBY", "ACLCAT", "nosuch"],
      ["FILTERBY", "MODULE", "nosuch"],
      ...["GE*", "client|*", "*", "", "[a-c]*|[^x]*"].map((glob) => ["FILTERBY", "PATTERN", glob]),
    ];
    for (const filter of filters) {
      const theirs = (await clients.get(2)!.must("COMMAND", "LIST", ...filter)) as string[];
      const reply = commandList(table, filter);
      const names = [...wire(reply, 2).matchAll(/\$\d+\r\n([^\r]+)/g)].map(
        ([, name]) => name ?? "",
      );
      expect(names.filter((name) => ours.has(name)).sort(), filter.join(" ")).toEqual(
        theirs.filter((name) => ours.has(name)).sort(),
      );
    }
  });

  test("COMMAND LIST refuses the same filters", async () => {
    const wrong = [["foo"], ["FILTERBY"], ["FILTERBY", "x", "y"], ["FILTERBY", "ACLCAT", "a", "b"]];
    for (const filter of wrong) {
      const theirs = await clients.get(2)!.rawCall("COMMAND", "LIST", ...filter);
      expect(wire(commandList(table, filter), 2)).toBe(theirs);
    }
  });

  test("HELP has Redis's lines without subcommands that Atoll does not have", async () => {
    const whole = ["object", "config", "command", "slowlog", "cluster"];
    const inOwnWords = [
      "commandlog",
      "debug",
      "history",
      "hotkeys",
      "json.debug",
      "module",
      "uplink",
    ];
    for (const row of table.rows) {
      const reply = helpReply(row);
      if (reply === undefined || inOwnWords.includes(row.name)) continue;
      const ours = wire(reply, 2).split("\r\n").slice(1);
      // CLIENT NO-TOUCH and the next ones are from later versions.
      const noTouch = ours.findIndex((line) => line.startsWith("+NO-TOUCH"));
      if (noTouch >= 0) ours.splice(noTouch, ours.indexOf("+HELP") - noTouch);
      // CLUSTER MIGRATESLOTS and the next ones are from later versions.
      const migration = ours.findIndex((line) => line.startsWith("+MIGRATESLOTS"));
      if (migration >= 0) ours.splice(migration, ours.indexOf("+MYID") - migration);
      // SCRIPT SHOW is from Valkey 8.0.
      if (row.name === "script") ours.splice(ours.indexOf("+SHOW <sha1>"), 2);
      if (row.name === "cluster") ours.splice(ours.indexOf("+FAILOVER LOSE-DATA"), 2);
      if (row.name === "cluster") ours.splice(ours.indexOf("+BUMPEPOCH OUTRANK"), 2);
      if (row.name === "acl") ours.splice(ours.indexOf("+RESTTOKEN <username> <password>"), 2);
      const theirs = (await clients.get(2)!.rawCall(row.name, "HELP")).split("\r\n").slice(1);
      if (whole.includes(row.name)) expect(ours).toEqual(theirs);
      expect(ours.filter((line) => !theirs.includes(line))).toEqual([]);
    }
  });

  test("unknown commands, subcommands and wrong numbers of arguments", async () => {
    const lines = ["config", "config get", "config nosuch", "nosuch a b", `x ${"y".repeat(200)} z`];
    lines.push(`${"x".repeat(200)} a`, `object ${"z".repeat(200)}`, "get", "get a b", "memory");
    for (const line of lines) {
      const argv = line.split(" ");
      const resolved = table.resolve(argv.map(latin1));
      const text = "error" in resolved ? `-${latin1Text(resolved.error)}\r\n` : "ran";
      expect(text).toBe(await clients.get(2)!.rawCall(...argv));
    }
  });
});
