/** The option of `cjson` that Redis 7.0 lacks. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import type { RespClient } from "../../support/clients/resp-client.ts";
import { testWithLater } from "../../support/servers/later-servers.ts";
import { startServer, type TestServer } from "../../support/servers/server.ts";

let server: TestServer;
let client: RespClient;

beforeAll(async () => {
  server = await startServer();
  client = await server.connect();
});

afterAll(() => server.stop());

const marking = "local j = cjson.new() j.decode_array_with_array_mt(true)";
const cases = [
  [`return cjson.encode(cjson.decode('[[],{}]'))`, "[{},{}]"],
  [`${marking} return j.encode(j.decode('[[],{},[1,[]]]'))`, "[[],{},[1,[]]]"],
  [`${marking} return cjson.encode(j.decode('[]'))`, "[]"],
  [`${marking} local t = j.decode('[1]') t.name = 2 t[50] = 3 return j.encode(t)`, "[1]"],
  [`${marking} return j.encode(setmetatable(j.decode('[]'), nil))`, "{}"],
  [`${marking} return tostring(getmetatable(j.decode('[]')).__is_cjson_array)`, "true"],
  [`${marking} return tostring(j.decode_array_with_array_mt())`, "true"],
  ["return tostring(cjson.decode_array_with_array_mt())", "false"],
  ["return cjson.encode(setmetatable({}, {__is_cjson_array = 1}))", "[]"],
  ["return cjson.encode(setmetatable({}, {__is_cjson_array = false}))", "{}"],
] as const;

async function expectCases(connection: RespClient): Promise<void> {
  for (const [script, text] of cases) {
    expect(await connection.rawCall("EVAL", script, 0), script).toBe(
      `$${text.length}\r\n${text}\r\n`,
    );
  }
}

test("decode_array_with_array_mt keeps empty arrays", () => expectCases(client));

testWithLater(["redis8"], "Redis 8 gives the same results", async () => {
  const real = await startServer({ real: "redis8" });
  try {
    await expectCases(await real.connect());
  } finally {
    await real.stop();
  }
});

test("a script cannot leave anything in the metatable of arrays", async () => {
  await client.rawCall("EVAL", "cjson.decode_array_with_array_mt(true)", 0);
  await client.rawCall("EVAL", "getmetatable(cjson.decode('[]')).kept = ARGV[1]", 0, "value");
  const kept = await client.rawCall("EVAL", "return getmetatable(cjson.decode('[]')).kept", 0);
  await client.rawCall("SCRIPT", "FLUSH");
  expect(kept).toBe("$-1\r\n");
});
