/**
 * Tests the features that depend on the JSON entries of the command table: permissions, REST, notifications, metrics
 * and tools.
 */
import { afterAll, beforeAll, beforeEach, expect, test } from "bun:test";
import { jsonCommands } from "../../../src/commands/json.ts";
import { restArguments, token } from "../../servers/rest/sdk-scenarios.ts";
import { outputOf } from "../../support/run/programs.ts";
import { atollCommand } from "../../support/servers/server.ts";
import { HttpNode } from "../http/support.ts";

const text = '{"id":9007199254740993,"level":3.0}';
let node: HttpNode;
const call = (line: string) => node.client.call(...line.split(" "));
const cli = (...words: string[]) =>
  outputOf([...atollCommand(), "cli", "-p", `${node.port}`, ...words]);

beforeAll(async () => {
  node = await HttpNode.start(...restArguments);
});
afterAll(() => HttpNode.stopAll());
beforeEach(async () => {
  await call("FLUSHALL");
  await call(`JSON.SET k $ ${text}`);
});

const reads = [
  ..."ARRLEN GET MGET OBJKEYS OBJLEN RESP STRLEN TYPE".split(" ").map((name) => `JSON.${name} k $`),
  "JSON.ARRINDEX k $ 1",
  "JSON.DEBUG MEMORY k",
];
const writes = Object.entries({
  $: "ARRPOP CLEAR DEL FORGET TOGGLE",
  "$ 1": "ARRAPPEND MERGE MSET NUMINCRBY NUMMULTBY NUMPOWBY SET",
  '$ "a"': "STRAPPEND",
  "$ 0 1": "ARRINSERT ARRTRIM",
}).flatMap(([rest, names]) => names.split(" ").map((name) => `JSON.${name} k ${rest}`));
const all = [...reads, ...writes];

async function allowed(rules: string, lines = all): Promise<string[]> {
  expect(await call(`ACL SETUSER app reset ${rules}`)).toBe("OK");
  const replies = await Promise.all(lines.map((line) => call(`ACL DRYRUN app ${line}`)));
  return lines.filter((_, at) => replies[at] === "OK");
}

test("these tests name every command", () => {
  expect(all.map((line) => line.split(" ")[0].toLowerCase()).sort()).toEqual(
    jsonCommands.map(({ name }) => name).sort(),
  );
});

test.each([
  ["~k +@json", all],
  ["~k +@slow", all],
  ["~k +@read", reads],
  ["~k +@write", writes],
  ["~k +@all -@read", writes],
  ["~k +@all -@json", []],
  ["~k +@fast +@string +@keyspace", []],
  ["~other +@all", []],
  ["%R~k +@all", reads],
  ["%W~k +@all", []],
  ["~k +json.get +json.debug|memory", ["JSON.GET k $", "JSON.DEBUG MEMORY k"]],
  ["~k +json.foo +json.debug|foo +json.get|k -json.set|k", []],
])(
  "the rules %s allow their commands, and are written as they were given",
  async (rules, lines) => {
    expect(await allowed(rules)).toEqual(lines);
    expect((await call("ACL LIST"))[0]).toEndWith(rules.replace(/^\S+/, ""));
  },
);

test("a rule that a release without JSON cannot load is still refused", async () => {
  expect(String(await call("ACL SETUSER app +json.get|a:b"))).toContain("Unknown command");
});

test("each key of a command needs the right, and no path does", async () => {
  const own = ["JSON.MGET a b $", "JSON.MSET a $ 1 b $ 1"];
  expect(
    await allowed("~a ~b +@json", [...own, "JSON.MGET a c $", "JSON.MSET a $ 1 c $ 1"]),
  ).toEqual(own);
});

test("no command reads or changes a key of an older type", async () => {
  await call("SET k [1]");
  for (const line of all) {
    expect(await call(line), line).toEqual(/MGET/.test(line) ? [null] : expect.any(Error));
    expect(await call("GET k"), line).toBe("[1]");
  }
});

test("REST takes commands in the path, and the read-only token only reads", async () => {
  const get = (line: string) =>
    node.get(`/${line.split(" ").map(encodeURIComponent).join("/")}`, "Bearer read-only");
  for (const line of reads) expect(await get(line), line).toStartWith("200 ");
  for (const line of writes) expect(await get(line), line).toContain("NOPERM");
  const request = { method: "POST", headers: { authorization: `Bearer ${token}` }, body: text };
  await fetch(`http://127.0.0.1:${node.httpPort}/json.set/new/$`, request);
  expect(await get("json.get new")).toBe(`200 ${JSON.stringify({ result: text })}`);
});

test.each([
  ["Kd", "json.numincrby"],
  ["KA", "json.numincrby"],
  ["Kg$lshzxet", "nothing"],
])("notifications of the classes %s report %s", async (classes, event) => {
  await node.set("notify-keyspace-events", classes);
  const listener = await node.server.connect();
  await listener.call("SUBSCRIBE", "__keyspace@0__:k");
  await call("JSON.NUMINCRBY k $.level 1");
  await call("PUBLISH __keyspace@0__:k nothing");
  expect((await listener.next()).at(-1)).toBe(event);
  listener.close();
});

test("metrics count the commands by their names", async () => {
  expect((await node.metrics())['redis_commands_total{cmd="json.set"}']).toBeGreaterThan(0);
});

test("the client measures documents, and has help", async () => {
  const size = await call("JSON.DEBUG MEMORY k");
  const memory = await call("MEMORY USAGE k");
  expect(await cli("--bigkeys")).toContain(`Biggest ReJSON-RL found '"k"' has ${size} bytes`);
  expect(await cli("--memkeys")).toContain(`Biggest ReJSON-RL found '"k"' has ${memory} bytes`);
  expect(await cli("--keystats")).toContain(`"k" has ${size}B`);
  expect(await cli("help", "@json")).toMatch(/JSON\.MGET.*key \[key \.\.\.\] path/);
});
