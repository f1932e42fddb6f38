import { expect } from "bun:test";
import { testWithLater } from "../../support/servers/later-servers.ts";
import { startServer } from "../../support/servers/server.ts";

/** Returns texts of NaN with both signs, the powers of two and ten, timestamps, short decimals and numbers of any size. */
const script = `
  local texts, state = {}, 1
  local function random() state = state * 16807 % 2147483647 return state end
  local function add(number) texts[#texts + 1] = redis.call('ECHO', number) end
  add(0/0) add(-(0/0))
  for power = -1074, 1023 do add(math.ldexp(1, power)) end
  for power = -323, 308 do add(tonumber('1e' .. power)) end
  for _ = 1, 10000 do
    add(random() + random() % 1e6 / 1e6)
    add(-random() / 1e4)
    add(math.ldexp(random() / random(), random() % 2100 - 1075))
  end
  return texts`;

testWithLater(["redis8"], "double-format shortest has the digits of Redis 8.8", async () => {
  const texts = [];
  for (const options of [{ args: ["--double-format", "shortest"] }, { real: "redis8" }]) {
    const server = await startServer(options);
    try {
      texts.push(await (await server.connect()).must("EVAL", script, 0));
    } finally {
      await server.stop();
    }
  }
  expect(texts[0]).toEqual(texts[1]);
});
