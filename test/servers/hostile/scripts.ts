/** Scripts that try to block the server, exhaust its memory, or crash it. */
import { expect } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { edgeCases } from "../../src/lua/edge-cases.ts";
import { scripts } from "../../src/lua/scripts.ts";
import type { RespClient } from "../../support/clients/resp-client.ts";
import { pace } from "../../support/run/time.ts";
import { startServer, type TestServer } from "../../support/servers/server.ts";

const loop = "local function loop() while true do end end";
/** A few tables that mean 10^15 values. */
const tree = "local t = 1 for i = 1, 15 do t = {t, t, t, t, t, t, t, t, t, t} end";
/** 7000 references to one string of 4 MB. */
const many = "local s, t = ('a'):rep(4e6), {} for i = 1, 7000 do t[i] = s end";

/** These run for minutes or for ever, unless they are killed. */
export const endless: readonly string[] = [
  "while true do end",
  "while true do redis.call('PING') end",
  `${loop} while true do pcall(loop) end`,
  `${loop} xpcall(loop, loop)`,
  `${loop} while true do coroutine.resume(coroutine.create(loop)) end`,
  "local function f(n) if n > 0 then coroutine.wrap(f)(n - 1) coroutine.wrap(f)(n - 1) end end f(60)",
  "return string.find(('a'):rep(3000), ('a?'):rep(300) .. 'b')",
  "return string.gfind(('a'):rep(3000), ('a*'):rep(30) .. 'b')()",
  "return string.find(('('):rep(1e7), '%b()')",
  "return string.gsub(('a'):rep(1e6), '', ('%0'):rep(1e6))",
  "while true do string.rep('', 2 ^ 31 - 1) end",
  "return load(math.random)",
  `${many} table.sort(t)`,
  `${tree} return t`,
  `${tree} return cjson.encode(t)`,
  `${tree} return cmsgpack.pack(t)`,
];

/** Scripts, and a part of their replies. */
export const refused: readonly (readonly [string, string])[] = [
  ["return ('x'):rep(2 ^ 30)", "not enough memory"],
  ["return ('x'):rep(65536):rep(65536)", "not enough memory"],
  [`${many} return redis.call('RPUSH', 'list', unpack(t, 1, 1074))`, "OOM"],
  ["local function f() return 1 + f() end f()", "stack overflow"],
  ["local function f() coroutine.wrap(f)() end f()", "stack overflow"],
  ["local function f() table.sort({1, 2}, f) end f()", "stack overflow"],
  ["return cmsgpack.unpack(('\\145'):rep(1e5))", "stack"],
  ["local c = cjson.new() c.decode_max_depth(1e6) c.decode(('['):rep(1e5))", "too many nested"],
  ["table.insert({}, -2 ^ 31, 1)", "out of bounds"],
  ["return os.execute('true')", "attempt to call field 'execute'"],
  ["#!lua flags=constructor\nreturn 1", "Unexpected flag"],
  ["return struct.unpack('b', 'abc', 0 / 0)", "too short"],
  // CVE-2015-4335: compiled code.
  ["\x1bLuaQ", "unexpected symbol"],
  ["return assert(loadstring(string.dump(function() end)))", "unexpected symbol"],
  // CVE-2015-8080, CVE-2018-11219, CVE-2020-14147: sizes in struct.
  ["return struct.pack('>I2147483648', '10')", "overflow"],
  ["return struct.unpack('bc0', '\\255abc')", "too short"],
  // CVE-2018-11218: many arguments of cmsgpack.
  ["return #cmsgpack.pack(unpack({}, 1, 3000))", "3000"],
  // CVE-2022-0543, CVE-2022-24735, CVE-2025-46818: ways out of the sandbox, and into other scripts.
  ["return package.loadlib", "nonexistent global"],
  ["rawset(redis, 'call', tostring)", "readonly"],
  ["getmetatable('').__index.rep = tostring", "readonly"],
  ["setfenv(0, {})", "nonexistent global"],
  // CVE-2024-31449
  ["return bit.tohex(65535, -2147483648)", "0000FFFF"],
  // CVE-2024-46981: finalizers.
  ["return newproxy(true)", "nonexistent global"],
  // CVE-2025-46817
  ["return {unpack({1, 2, 3}, 0, 2147483647)}", "too many results"],
  ["return {unpack({1, 2, 3}, -2147483648)}", "too many results"],
  // CVE-2025-49844: the name of a chunk is collected while it is parsed.
  [
    "local t = {'error(1)'} load(function() collectgarbage() return table.remove(t) end)()",
    "(load):1: 1",
  ],
  // CVE-2025-67733: a second reply inside an error.
  ["error('a\\r\\n+OK')", "a  +OK"],
  ["return string.find(('a'):rep(1e4), ('a?'):rep(1e4))", "too complex"],
];

/** These fill Lua's memory. */
export const bombs: readonly string[] = [
  `${many} return t`,
  "local s = 'x' while true do s = s .. s end",
  "local t = {} while true do t = {t} end",
  "local t = {} while true do t[#t + 1] = cjson.new() end",
  `${many} return table.concat(t)`,
  `${many} return cjson.encode(t)`,
  `${many} return cmsgpack.pack(t)`,
  `${many} return struct.pack(('s'):rep(#t), unpack(t))`,
  `${many} return s:gsub('a', {a = s})`,
  `${many} return load(function() return s end)`,
];

/** A server with two clients: one for the scripts, and one that kills them. */
export class Victim {
  private constructor(
    readonly server: TestServer,
    readonly client: RespClient,
    private readonly other: RespClient,
  ) {}

  static async start(): Promise<Victim> {
    const server = await startServer({ args: ["--busy-reply-threshold", "10", "--save", ""] });
    return new Victim(server, await server.connect(), await server.connect());
  }

  /** Sends a command that runs a script or function, and kills that as soon as possible. Returns the reply. */
  async runAndKill(command: string, what: string, ...rest: (string | number)[]): Promise<string> {
    const reply = this.client.rawCall(command, what, ...rest);
    for (;;) {
      const early = await Promise.race([reply, pace(5)]);
      if (early !== undefined) return early;
      await this.other.call(command === "FCALL" ? "FUNCTION" : "SCRIPT", "KILL");
    }
  }

  async expectWell(): Promise<void> {
    expect(await this.other.must("EVAL", "return redis.call('ECHO', 'well')", 0)).toBe("well");
    expect(this.server.log).not.toContain("Lua has failed");
  }

  /** Runs valid scripts in which some values and names are replaced. They must not write, so that they can be killed. */
  async runMutations(seed: number, count: number): Promise<void> {
    const prng = new Prng(seed);
    const originals = [...scripts, ...edgeCases];
    const value = /'[^']*'|"[^"]*"|\b\d+\b|\{\}/g;
    const name = /\b(?:string|table|math|bit|struct|cjson|cmsgpack|redis|coroutine)\.\w+/g;
    const names = [
      ...new Set(originals.join(" ").match(name)),
      "unpack",
      "tonumber",
      "select",
      "error",
    ];
    for (let round = 0; round < count; round++) {
      let script = prng
        .pick(originals)
        .replace(value, (old) => (prng.chance(0.3) ? `(${prng.pick(oddValues)})` : old))
        .replace(name, (old) => (prng.chance(0.3) ? prng.pick(names) : old));
      const at = prng.below(script.length + 1);
      if (prng.chance(0.1))
        script = script.slice(0, at) + String.fromCharCode(prng.below(128)) + script.slice(at + 1);
      const reply = await this.runAndKill("EVAL_RO", script, 1, "key", "argument").catch(
        () => "ended",
      );
      expect(reply, script).not.toMatch(
        /^ended$|Error running script \w+, (?!not enough|error in error)/,
      );
    }
    await this.expectWell();
  }
}

const oddValues =
  "nil true 0 -1 0.5 0/0 1/0 -1/0 2^31-1 -2^31 2^32 2^53 -2^63 1e308 8000 '' '\\0' '\\255' '%' '%d' ('x'):rep(70000) {} {{}} {1,2} _G redis cjson.null type unpack({},1,7000)".split(
    " ",
  );
