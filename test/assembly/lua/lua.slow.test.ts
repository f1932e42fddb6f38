/** The bridge between Lua and the engine (`assembly/lua/`), above all what it does with the memory of both. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import type { RespClient } from "../../support/clients/resp-client.ts";
import { startServer, type TestServer } from "../../support/servers/server.ts";

let server: TestServer;
let client: RespClient;

beforeAll(async () => {
  server = await startServer({ args: ["--save", ""] });
  client = await server.connect();
});
afterAll(() => server.stop());

/** Returns texts of one length, so that each one takes the memory of another that was freed. */
function texts(letter: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => letter + String(1000 + index));
}

test("the strings of a call are freed and no longer counted when it ends, unless the collector is at work", async () => {
  await client.must("SCRIPT", "FLUSH");
  const used = "collectgarbage('stop') return collectgarbage('count') * 1024";
  const echo = "return redis.call('GETRANGE', KEYS[1], 0, ARGV[1])";
  await client.must("SET", "text", "x".repeat(200));
  await client.must("EVAL", echo, 1, "text", 0);
  await client.must("EVAL", used, 1, "text", 0);
  await client.must("EVAL", "collectgarbage() collectgarbage('stop')", 1, "text", 0);
  const before = await client.must("EVAL", used, 1, "text", 0);
  await client.pipeline(Array.from({ length: 200 }, (_, end) => ["EVAL", echo, 1, "text", end]));
  expect(await client.must("EVAL", used, 1, "text", 0)).toBe(before);
  // In the middle of a collection they must stay: the collector may still come to them.
  await client.must("EVAL", "collectgarbage('step') collectgarbage('stop')", 1, "text", 0);
  const during = Number(await client.must("EVAL", used, 1, "text", 0));
  await client.must("EVAL", echo, 1, "text", 150);
  expect(await client.must("EVAL", used, 1, "text", 0)).toBeGreaterThan(during);
  await client.must("SCRIPT", "FLUSH");
});

test("a string that existed before a call stays", async () => {
  const constant = "return 'a1000'";
  await client.must("EVAL", constant, 0);
  await client.pipeline(texts("a", 3).map((text) => ["EVAL", "return #ARGV[1]", 0, text]));
  expect(await client.must("EVAL", "return ARGV", 0, ...texts("b", 3))).toEqual(texts("b", 3));
  expect(await client.must("EVAL", constant, 0, ...texts("c", 3))).toBe("a1000");
});

test("a function with upvalues keeps the strings of its calls, also beside one without", async () => {
  const code = `#!lua name=mixed
    local kept = {}
    redis.register_function('keep', function(_, args) kept[#kept + 1] = args[1] return kept end)
    redis.register_function('pass', function(_, args) return args end)`;
  await client.must("FUNCTION", "LOAD", code);
  for (const text of texts("a", 5)) {
    await client.must("FCALL", "keep", 0, text);
    await client.must("FCALL", "pass", 0, text, ...texts("b", 3));
  }
  expect(await client.must("FCALL", "keep", 0)).toEqual(texts("a", 5));
});

test("a script can change no table that it reaches, except KEYS and ARGV", async () => {
  const script = `local seen, count, writable = {[KEYS] = true, [ARGV] = true}, 0, {}
    local function visit(name, value)
      if type(value) ~= 'table' or seen[value] then return end
      seen[value], count = true, count + 1
      if pcall(function() value[ARGV[1]] = 1 end) or pcall(rawset, value, 1, 1)
        or pcall(table.insert, value, 1) or pcall(setmetatable, value, {}) then
        writable[#writable + 1] = name
      end
      for key, each in pairs(value) do
        visit(key, each)
        visit('the metatable of ' .. key, getmetatable(each))
      end
    end
    visit('_G', _G)
    return {count > 10, writable}`;
  // A refused assignment leaves its key in the table, without a value. The collector must not read it.
  for (const text of texts("a", 3)) {
    expect(await client.must("EVAL", script, 0, text)).toEqual([1, []]);
    await client.must("EVAL", "collectgarbage()", 0);
  }
});

test("the collector may be in any phase when a call ends, and may have freed its strings", async () => {
  const script = `local weak = setmetatable({ARGV[1]}, {__mode = 'v'})
    local text = redis.call('ECHO', ARGV[1] .. '!')
    redis.call('PING') ARGV[1] = nil
    for _ = 1, ARGV[2] do collectgarbage('step') end
    return {text, weak[1], redis.call('PING').ok}`;
  const given = texts("a", 500);
  const replies = await client.pipeline(
    given.map((text, index) => ["EVAL", script, 0, text, index % 50]),
  );
  expect(replies).toEqual(given.map((text) => [`${text}!`, text, "PONG"]));
  expect(server.log).not.toContain("Lua has failed");
});

test("the engine's memory may grow in the middle of a script", async () => {
  // The first loop has the bridge compiled. Then the arguments and the reply need new pages.
  const script = `for index = 1, 200000 do redis.call('ECHO', index) end
    local text = string.rep('x', 20e6)
    redis.call('SET', KEYS[1], text)
    local both = redis.call('MGET', KEYS[1], KEYS[1])
    return {both[1] == text and both[2] == text, redis.call('ECHO', 'short')}`;
  expect(await client.must("EVAL", script, 1, "large")).toEqual([1, "short"]);
});

test("in a pipeline, only the first key of a script has the slot and hash that were prefetched", async () => {
  const script =
    "redis.call('INCR', KEYS[1]) redis.call('INCR', ARGV[1]) redis.call('INCR', KEYS[1] .. '!')";
  const keys = texts("k", 50);
  const others = texts("o", 50);
  await client.pipeline(keys.map((key, index) => ["EVAL", script, 1, key, String(others[index])]));
  const all = [...keys, ...others, ...keys.map((key) => `${key}!`)];
  expect(await client.must("MGET", ...all)).toEqual(all.map(() => "1"));
});

test("a big number does not end at a zero byte, unlike a status", async () => {
  const script = String.raw`return {{big_number = '1\0002\n'}, {ok = '1\0002'}}`;
  expect(await client.rawCall("EVAL", script, 0)).toBe("*2\r\n$4\r\n1\x002 \r\n+1\r\n");
});
