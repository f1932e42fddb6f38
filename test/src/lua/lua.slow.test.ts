/** Lua scripts and functions beside redis-server. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import type { RespClient } from "../../support/clients/resp-client.ts";
import { effort, orSoak } from "../../support/run/effort.ts";
import { seedOr } from "../../support/run/seed.ts";
import { commands } from "../../support/samples/commands.ts";
import { describeWithTools } from "../../support/servers/oracle.ts";
import { startServer, type TestServer } from "../../support/servers/server.ts";
import { edgeCases } from "./edge-cases.ts";
import { randomCall } from "./random-calls.ts";
import { scripts } from "./scripts.ts";

describeWithTools(["redis-server"], "the same as from redis-server", () => {
  const servers: TestServer[] = [];
  let atoll: RespClient;
  let redis: RespClient;

  beforeAll(async () => {
    for (const real of [false, true]) servers.push(await startServer({ real }));
    [atoll, redis] = (await Promise.all(servers.map((server) => server.connect()))) as [
      RespClient,
      RespClient,
    ];
  });

  afterAll(async () => {
    for (const server of servers) await server.stop();
  });

  async function compare(argv: readonly string[]): Promise<void> {
    const reply = await atoll.rawCall(...argv);
    expect(sorted(reply), argv.join(" ")).toBe(sorted(await redis.rawCall(...argv)));
  }

  for (const protocol of ["2", "3"]) {
    test(`the replies of scripts, RESP${protocol}`, async () => {
      for (const client of [atoll, redis]) await client.rawCall("HELLO", protocol);
      for (const script of scripts) await compare(["EVAL", script, "2", "k1", "k2", "a1", "a2"]);
    });

    test(`the replies of EVAL, SCRIPT, FUNCTION and FCALL, RESP${protocol}`, async () => {
      for (const client of [atoll, redis]) await client.rawCall("HELLO", protocol);
      for (const command of commands) await compare(command);
    });
  }

  test("edge cases, byte for byte", async () => {
    for (const script of edgeCases) {
      expect(await atoll.rawCall("EVAL", script, 0), script).toBe(
        await redis.rawCall("EVAL", script, 0),
      );
    }
  });

  test("random calls of the libraries", async () => {
    const random = new Prng(seedOr(1));
    for (let round = 0; round < effort(600, orSoak(2000, 5000)); round++) {
      const [script, argument] = randomCall(random);
      const call = ["EVAL", script, "0", argument];
      expect(await atoll.rawCall(...call), call.join(" ")).toBe(await redis.rawCall(...call));
    }
  });

  test("patterns", async () => {
    const seed = seedOr(1);
    const random = new Prng(seed);
    const some = (pool: readonly string[], most: number): string =>
      Array.from({ length: random.below(most + 1) }, () => random.pick(pool)).join("");
    for (let round = 0; round < 500; round++) {
      const text = some([..."aabbc1 ()x%]_A"], 12);
      const pattern = some(patternParts, 6);
      const replacement = some(["%0", "%1", "%2", "x", "%%", "%", "-"], 3);
      const start = String(random.below(20) - 5);
      await compare(["EVAL", patternScript, "0", text, pattern, replacement, start]);
    }
  });
});

/** FUNCTION LIST and maps of Lua have no order. */
function sorted(reply: string): string {
  return reply.split("\r\n").sort().join("\n");
}

const patternParts =
  "a b c . %a %d %w %s %A [ab] [^a] [a-c] [%d] [%a_] ( ) () * + - ? ^ $ %1 %2 %b() %f[%a] %% []] [^]] % [ x 1 %p %u".split(
    " ",
  );

/** Returns everything that the functions for patterns return. */
const patternScript = `
local r = {}
local function add(...)
  local t = {...}
  for i = 1, select('#', ...) do r[#r + 1] = tostring(t[i]) end
  r[#r + 1] = '|'
end
local text, pattern, replacement, start = unpack(ARGV)
add(pcall(string.find, text, pattern))
add(pcall(string.match, text, pattern, tonumber(start)))
add(pcall(string.gsub, text, pattern, replacement))
add(pcall(string.gsub, text, pattern, function(...) return table.concat({...}, '-') end))
add(pcall(string.gsub, text, pattern, {a = '1', b = 2, ab = false}))
add(pcall(function()
  local n = 0
  for x, y in string.gmatch(text, pattern) do
    n = n + 1
    if n > 30 then break end
    add(x, y)
  end
end))
return r`;
