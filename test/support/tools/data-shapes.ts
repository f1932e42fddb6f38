/** Data of many shapes and any size, for the tests and the benchmark of backups. */
import { infoNumber } from "../../../src/resp/info-fields.ts";
import type { RespClient } from "../clients/resp-client.ts";
import { FAR_MS } from "./backups.ts";

/** Scripts in Lua. They see the key `k` and the wanted `bytes`; `step` also sees its number `i`, and 40 random letters `h`. */
export interface Shape {
  readonly first?: string;
  readonly step: string;
  readonly last?: string;
}

/** Each of these is one large key. */
export const largeShapes = {
  stream: {
    first: "call('xgroup', 'create', k, 'g', 0, 'mkstream') call('xgroup', 'create', k, 'idle', 0)",
    step: `call('xadd', k, i .. '-' .. i % 3, i % 7 == 0 and h or 'f', h:rep(i % 9), 'n', -i * i * i)
      if i < 900 then call('xreadgroup', 'group', 'g', 'c' .. i % 4, 'streams', k, '>') end
      if i % 50 == 0 then call('xdel', k, i .. '-' .. i % 3) end`,
    last: `call('xtrim', k, 'minid', 20) call('xadd', k, '18446744073709551615-7', 'f', 'v')
      call('xgroup', 'createconsumer', k, 'g', 'lazy') call('pexpireat', k, '${FAR_MS}')`,
  },
  pending: {
    first: "call('xgroup', 'create', k, 'g', 0, 'mkstream') call('xgroup', 'create', k, 'idle', 0)",
    step: "call('xadd', k, i, 'f', i) call('xreadgroup', 'group', 'g', 'c' .. i % 4, 'streams', k, '>')",
    last: `call('xclaim', k, 'g', 'other', 0, 77, 'retrycount', 9, 'time', 1234)
      call('xnack', k, 'g', 'fail', 'ids', 3, call('xlen', k), 5, 600) call('xtrim', k, 'minid', 20)
      call('xcfgset', k, 'idmp-duration', 86400) call('xadd', k, 'idmp', 'producer', 'message', '*', 'f', 'v')`,
  },
  hash: { step: "call('hset', k, i, h:rep(i % 4))" },
  expiringHash: {
    step: `call('hset', k, h, i)
      if i % 3 > 0 then call('hpexpireat', k, string.format('%d', ${FAR_MS} + i % 50), 'fields', 1, h) end`,
  },
  list: { step: "call('rpush', k, h:rep(i % 999 == 0 and 500 or i % 5), i - 5000, i * i)" },
  set: { step: "call('sadd', k, i, h)" },
  sortedSet: {
    first: "call('zadd', k, 'inf', 'a', '-inf', 'b', '1e-300', 'c')",
    step: "call('zadd', k, i / 7, h)",
  },
  string: { step: "call('append', k, h:rep(9))" },
  json: {
    first: `call('json.set', k, '$', [[{"a\\"\\\\ü']":{"text":"","map":{},"list":[1,[] ]},"z":null}]])`,
    step: `call('json.arrappend', k, '$.*.list[1]', '{"h":"' .. h:rep(3) .. ',]","n":[' .. i / 7 .. ',null]}')
      if i <= 6000 then call('json.set', k, [[$["a\\"\\\\ü']"].map.m]] .. h, i % 2 == 0 and 'null' or i) end`,
    last: `call('json.strappend', k, '$.*.text', '"' .. ([[€😀\\n\\u0001\\"x]]):rep(20000) .. '"')`,
  },
  series: {
    first: `call('ts.create', k, 'labels', 'room', 'hall') call('ts.create', '{' .. k .. '}:std')
      call('ts.createrule', k, '{' .. k .. '}:std', 'aggregation', 'std.p', 1000000)`,
    step: "for j = 1, 9 do call('ts.add', k, i * 10 + j, math.sin(i * 10 + j)) end",
  },
  bloom: {
    first: `if bytes < 4e6 then call('bf.reserve', k, 0.01, 100, 'expansion', math.ceil(bytes / 150))
      else call('bf.reserve', k, 0.01, math.ceil(bytes / 1.35)) end`,
    step: "call('bf.add', k, h)",
  },
} satisfies Record<string, Shape>;

/** Each of these is many keys. */
export const smallShapes = {
  kilobytes: { step: "call('set', k .. i, h:rep(25))" },
  tiny: { step: "call('set', i, i)" },
  expiring: { step: "call('set', 'k' .. i, i, 'ex', 99999)" },
  oneSlot: { step: "call('set', '{a}' .. i, h)" },
  hashes: { step: "call('hset', i, 'temperature', i, 'description', 'x', h, 1)" },
  mixed: {
    step: "call('zadd', 'z' .. i % 50, i, h) call('rpush', 'l' .. i % 999, i) call('xadd', 's' .. i % 99, '*', 'f', h) call('sadd', 'm' .. i % 7, i)",
  },
} satisfies Record<string, Shape>;

/** Adds data until the server uses `bytes` more, refuses a write, or has evicted a key. */
export async function fillShape(
  client: RespClient,
  key: string,
  shape: Shape,
  bytes: number,
  stepsAtOnce = 2000,
): Promise<void> {
  const start = `local call, k, bytes = redis.call, KEYS[1], ${bytes}`;
  const figure = async (section: string, name: string) =>
    infoNumber(String(await client.must("INFO", section)), name)!;
  const goal = (await figure("memory", "used_memory_dataset")) + bytes;
  const evicted = await figure("stats", "evicted_keys");
  const loop = `${start} for i = ARGV[1] + 1, ARGV[1] + ${stepsAtOnce} do local h = redis.sha1hex(i) ${shape.step} end`;
  await client.must("EVAL", `${start} ${shape.first ?? ""}`, 1, key);
  for (let done = 0; ; done += stepsAtOnce) {
    const reply = await client.call("EVAL", loop, 1, key, done);
    if (String(reply).includes("OOM")) return;
    if (reply !== null) throw new Error(String(reply));
    if ((await figure("stats", "evicted_keys")) > evicted) return;
    if ((await figure("memory", "used_memory_dataset")) >= goal) break;
  }
  await client.must("EVAL", `${start} ${shape.last ?? ""}`, 1, key);
}
