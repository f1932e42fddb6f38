/** The quick part of the hostile scripts; `test/soak/hostile-scripts.soak.ts` has the rest. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { orSoak } from "../../support/run/effort.ts";
import { seedOr } from "../../support/run/seed.ts";
import { bombs, endless, refused, Victim } from "./scripts.ts";

const seed = seedOr(1);
let victim: Victim;

beforeAll(async () => {
  victim = await Victim.start();
});
afterAll(() => victim.server.stop());

for (const script of endless) {
  test(`SCRIPT KILL ends ${script.slice(-60)}`, async () => {
    expect(await victim.runAndKill("EVAL", script, 0)).toContain("Script killed by user");
    await victim.expectWell();
  });
}

test("known attacks and deep recursion do no harm", async () => {
  for (const [script, reply] of refused) {
    expect(await victim.client.rawCall("EVAL", script, 0), script).toContain(reply);
  }
  await victim.expectWell();
});

test("a reply counts for the limit of Lua's memory", async () => {
  expect(await victim.client.rawCall("EVAL", String(bombs[0]), 0)).toContain("not enough memory");
  await victim.expectWell();
});

test("the key events of a script do not pile up, and none is lost", async () => {
  const { client, server } = victim;
  const listener = await server.connect();
  const before = (await client.must(
    "CONFIG",
    "GET",
    "busy-reply-threshold",
    "notify-*",
  )) as string[];
  // A script that counts as busy passes its events on anyway.
  await client.must("CONFIG", "SET", "busy-reply-threshold", 0, "notify-keyspace-events", "Eg$");
  await listener.must("SUBSCRIBE", "__keyevent@0__:del");
  // 300 MB of events, of which only the first one has a listener.
  const script = `local key = string.rep('k', 100000)
    local function resident() return redis.call('INFO', 'memory'):match('used_memory_rss:(%d+)') end
    local before = resident()
    redis.call('SET', 'first', 1) redis.call('DEL', 'first')
    for i = 1, 3000 do redis.call('SET', key, i) end
    return resident() - before`;
  expect(await client.must("EVAL", script, 0)).toBeLessThan(100_000_000);
  expect(await listener.next()).toEqual(["message", "__keyevent@0__:del", "first"]);
  listener.close();
  await client.must("CONFIG", "SET", ...before);
  await client.must("FLUSHALL");
});

test("libraries stay when a function is killed, or the code of another library does not end", async () => {
  const { client } = victim;
  const code = "redis.register_function('spin', function(keys) while keys[1] do end return 1 end)";
  await client.must("FUNCTION", "LOAD", `#!lua name=good\n${code}`);
  expect(await victim.runAndKill("FCALL", "spin", 1, "key")).toContain("Script killed by user");
  const bad = `#!lua name=good\n${code} while true do end`;
  expect(await client.rawCall("FUNCTION", "LOAD", "REPLACE", bad)).toContain("LOAD timeout");
  expect(await client.must("FCALL", "spin", 0)).toBe(1);
});

test("a function that keeps its arguments finds them unchanged, and none sees those of another call", async () => {
  const { client } = victim;
  const code = `#!lua name=keeping
    local first
    redis.register_function('keep', function(keys) first = first or keys return first end)
    redis.register_function('spoil', function(keys, args) keys.x = 1 args[2] = 'x' return #args end)
    redis.register_function('show', function(keys, args) return {keys, args, type(keys.x)} end)
    redis.register_function('global', function() return KEYS end)`;
  await client.must("FUNCTION", "LOAD", code);
  expect(await client.must("FCALL", "keep", 1, "a")).toEqual(["a"]);
  expect(await client.must("FCALL", "spoil", 1, "b", "c")).toBe(2);
  expect(await client.must("FCALL", "show", 1, "d", "e")).toEqual([["d"], ["e"], "nil"]);
  expect(await client.must("FCALL", "keep", 1, "f")).toEqual(["a"]);
  expect(await client.rawCall("FCALL", "global", 1, "g")).toContain("nonexistent global variable");
});

test(`mutated scripts (ATOLL_SEED=${seed})`, () => victim.runMutations(seed, orSoak(250, 1000)));
