/** Text that is not ASCII comes back as it was sent. Control characters and invalid UTF-8 stay out of INFO and metrics. */
import { afterAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { latin1, latin1Text, utf8 } from "../../../src/base/bytes/bytes.ts";
import { CommandTable } from "../../../src/commands/table.ts";
import { HttpNode } from "../../src/http/support.ts";
import { Transcript } from "../../support/replication/transcript.ts";
import { freePorts } from "../../support/run/ports.ts";
import { spawnServer, startServer } from "../../support/servers/server.ts";

/** As Latin-1, its bytes include letters that have another case, and a space. */
const word = "Éà售µ";
const bytes = latin1Text(utf8(word));

afterAll(() => HttpNode.stopAll());

/** These connect to others or do not answer with one reply. The syntax errors of Lua name single bytes. */
const notTried =
  /^(debug|shutdown|quit|monitor|p?sync|replconf|replicaof|slaveof|failover|migrate|cluster\|meet|script\|load|.*subscribe)$/;

test("commands repeat their arguments unchanged", async () => {
  const server = await startServer({ cluster: true, args: ["--cluster-enabled", "yes"] });
  try {
    const client = await server.connect();
    const rows = new CommandTable().rows.flatMap((row) => [row, ...row.subcommands]);
    const tails = [[word], [word, word], [word, word, word], ["2", word], ["2", word, word]];
    const lines = rows
      .filter((row) => row.host && !notTried.test(row.fullName))
      .flatMap((row) => tails.map((tail) => [...row.fullName.split("|"), ...tail]));
    lines.push(
      ["CLIENT", "LIST", "TYPE", word],
      ["CLIENT", "KILL", "USER", `${word}2`],
      ["CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", word, "PREFIX", `${word}2`],
      ["CONFIG", "SET", "maxmemory-policy", word],
      ["EVAL", `error('${word}')`, "0"],
      ["EVAL", `#!lua flags=${word}\n`, "0"],
      ["FUNCTION", "LOAD", `#!${word} name=a\n`],
    );
    let repeated = 0;
    for (const line of lines) {
      const reply = await client.rawCall(...line);
      if (reply.includes(bytes)) repeated++;
      expect(reply.replaceAll(bytes, ""), line.join(" ")).not.toMatch(/[\x80-\xff]/);
    }
    expect(repeated).toBeGreaterThan(50);
  } finally {
    await server.stop();
  }
});

test("lists and logs show names and arguments unchanged", async () => {
  const { client, server } = await HttpNode.start("--slowlog-log-slower-than", "0");
  const register = `redis.register_function{function_name = 'f', callback = function() end, description = '${word}'}`;
  await client.must("FUNCTION", "LOAD", `#!lua name=a\n${register}`);
  await client.must("ACL", "SETUSER", word, "on", "nopass", "+@all", `~${word}`);
  await client.must("AUTH", word, "any");
  await client.call("GET", `other${word}`);
  await client.must("EVAL", `redis.log(redis.LOG_WARNING, 'logged ${word}')`, 0);
  await server.untilLogged(`logged ${word}`);
  const lists = [
    "CLIENT LIST",
    "CLIENT INFO",
    "ACL LOG",
    "ACL LIST",
    "FUNCTION LIST",
    "SLOWLOG GET",
  ];
  for (const line of lists) {
    const reply = await client.rawCall(...line.split(" "));
    expect(reply, line).toContain(bytes);
    expect(reply.replaceAll(bytes, ""), line).not.toMatch(/[\x80-\xff]/);
  }
});

test("INFO shows the path of the configuration file, on one line", async () => {
  const directory = mkdtempSync(join(tmpdir(), `atoll-${word}\n-`));
  const server = await startServer({ directory, config: "save ''\n" });
  try {
    const client = await server.connect();
    expect(await client.must("INFO", "server")).toContain(
      `\r\nconfig_file:${directory.replace("\n", "_")}/`,
    );
  } finally {
    await server.stop();
    rmSync(directory, { recursive: true });
  }
});

test("the codes of scripts' errors in INFO and metrics", async () => {
  const node = await HttpNode.start();
  const longest = "x".repeat(30);
  const errors = [
    "售罄 x",
    "A\x1b[0m\u2028 x",
    latin1("B\xff x"),
    latin1("B\xfe x"),
    "C\nx",
    `${longest} x`,
    `${longest}x x`,
    "alone",
  ];
  for (const text of errors) await node.client.call("EVAL", "return {err = ARGV[1]}", 0, text);
  const counts = Object.entries({ "A_[0m___": 1, B_: 2, C: 1, ERR: 2, [longest]: 1, 售罄: 1 });
  expect(await node.client.must("INFO", "errorstats")).toBe(
    `# Errorstats\r\n${counts.map(([code, count]) => `errorstat_${code}:count=${count}\r\n`).join("")}`,
  );
  const series = Object.entries(await node.metrics());
  expect(series.filter(([name]) => name.startsWith("redis_errors_total"))).toEqual(
    counts.map(([code, count]) => [`redis_errors_total{err="${code}"}`, count]),
  );
});

test("scripts that make codes from data leave room for those of the server", async () => {
  const { client } = await HttpNode.start();
  const script = "return {err = ARGV[1] .. ' x'}";
  await client.pipeline(Array.from({ length: 300 }, (_, code) => ["EVAL", script, 0, code]));
  await client.call("EVALSHA", "0".repeat(40), 0);
  const text = String(await client.must("INFO", "errorstats"));
  expect(text).toContain("errorstat_NOSCRIPT:count=1\r\n");
  expect(text.match(/^errorstat_\d+:/gm)).toHaveLength(128);
});

test("the address that a replica announces, in INFO and metrics", async () => {
  const node = await HttpNode.start();
  const replica = await node.server.connect();
  await replica.must("REPLCONF", "ip-address", `${word}\x1b`);
  replica.send("SYNC\r\n");
  await node.server.untilLogged("asks for synchronization");
  expect(await node.client.must("INFO", "replication")).toContain(`slave0:ip=${word}_,port=`);
  expect(await node.page()).toContain(`slave_ip="${word}_"`);
});

test("the name of a primary cannot add a line to INFO", () => {
  const { core, nowMs } = new Transcript({ primary: { host: "a\r\nrole:master", port: 1 } });
  expect(core.infoReplication(nowMs)).toContain("\r\nmaster_host:a__role:master\r\n");
});

test("the log names a certificate that the runtime cannot open", async () => {
  const files = ["--tls-cert-file", word, "--tls-key-file", word, "--tls-auth-clients", "no"];
  const args = ["--tls-port", String(freePorts(1)), ...files];
  const server = await spawnServer({ args, env: { ATOLL_TLS: "built-in" } });
  try {
    await server.untilLogged(`'${word}'`);
  } finally {
    await server.stop();
  }
});
