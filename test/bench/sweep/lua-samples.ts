/**
 * A script for each common function of Lua, for the sweep. Each repeats its statement, so that the call of the script
 * hardly counts. `n` is the size, and `i` the number of the repetition.
 */

/** Statements whose work does not depend on the size. They run `n` times. */
const SIMPLE: Readonly<Record<string, string>> = {
  arithmetic: "x = (i * 3 + i / 7) % 5",
  "a function call": "x = same(i)",
  "a closure": "x = function() return i end",
  "a new table": "x = {id = i, name = 'ann'}",
  "an integer in a text": "x = 'key:' .. i",
  "a fraction in a text": "x = 'key:' .. i / 7",
  assert: "assert(i, 'no')",
  select: "x = select('#', i, i)",
  type: "x = type(i)",
  tonumber: "x = tonumber('1234.5')",
  tostring: "x = tostring(i)",
  rawget: "x = rawget(object, 'id')",
  rawset: "rawset(object, 'id', i)",
  rawequal: "x = rawequal(object, i)",
  setmetatable: "setmetatable(object, class)",
  getmetatable: "x = getmetatable(object)",
  pcall: "pcall(same, i)",
  "pcall that fails": "pcall(fail)",
  "pcall of a wrong operation": "pcall(index, nil)",
  xpcall: "xpcall(same, same)",
  "xpcall that fails": "xpcall(fail, same)",
  coroutine: "x = coroutine.wrap(function() coroutine.yield(i) end)()",
  "math.abs": "x = math.abs(-i)",
  "math.ceil": "x = math.ceil(i / 7)",
  "math.floor": "x = math.floor(i / 7)",
  "math.fmod": "x = math.fmod(i, 7)",
  "math.max": "x = math.max(i, 7)",
  "math.min": "x = math.min(i, 7)",
  "math.pow": "x = math.pow(1.01, i)",
  "math.sqrt": "x = math.sqrt(i)",
  "math.exp": "x = math.exp(i / n)",
  "math.log": "x = math.log(i)",
  "math.random": "x = math.random(100)",
  "math.randomseed": "math.randomseed(i)",
  "string.byte": "x = string.byte('abc', 2)",
  "string.char": "x = string.char(65, 66)",
  "string.len": "x = string.len('abc')",
  "string.format": "x = string.format('%s:%d', 'key', i)",
  "string.format of a fraction": "x = string.format('%.2f', i / 7)",
  "string.rep, short": "x = string.rep('0', 5)",
  "bit.band": "x = bit.band(bit.lshift(i, 3), 255)",
  "bit.tohex": "x = bit.tohex(i)",
  "struct.pack": "x = struct.unpack('>I4', struct.pack('>I4', i))",
  "redis.call": "x = redis.call('EXISTS', KEYS[1])",
  "redis.pcall that fails": "x = redis.pcall('INCRBY', KEYS[1], 'x')",
  "redis.status_reply": "x = redis.status_reply('OK')",
  "redis.error_reply": "x = redis.error_reply('ERR no')",
  "redis.sha1hex, short": "x = redis.sha1hex('abc')",
  "redis.log": "redis.log(redis.LOG_DEBUG, 'text')",
  "redis.setresp": "redis.setresp(2)",
};

/** Statements on a text of `n` bytes, or on a list of `n` numbers or words. They run 20 times. */
const SIZED: Readonly<Record<string, string>> = {
  ipairs: "for _, each in ipairs(numbers) do x = each end",
  pairs: "for _, each in pairs(numbers) do x = each end",
  next: "for _, each in next, numbers do x = each end",
  unpack: "x = {unpack(numbers)}",
  "table.concat": "x = table.concat(words, ',')",
  "table.concat of numbers": "x = table.concat(numbers, ',')",
  "table.insert": "x = {} for at = 1, n do table.insert(x, at) end",
  "table.insert at the front": "table.insert(numbers, 1, i)",
  "table.remove": "x = {unpack(numbers)} for at = 1, n do table.remove(x) end",
  "table.remove at the front": "numbers[n] = table.remove(numbers, 1)",
  "table.sort of numbers": "table.sort({unpack(numbers)})",
  "table.sort of words": "table.sort({unpack(words)})",
  "table.sort with a function": "table.sort({unpack(numbers)}, function(a, b) return a > b end)",
  "string.find": "x = string.find(text, 'end', 1, true)",
  "string.match": "x = string.match(text, '(%d+)$')",
  "string.gmatch": "for word in string.gmatch(text, '%a+') do x = word end",
  "string.gsub": "x = string.gsub(text, ' ', '_')",
  "string.lower": "x = string.lower(text)",
  "string.upper": "x = string.upper(text)",
  "string.reverse": "x = string.reverse(text)",
  "string.rep": "x = string.rep('ab', n)",
  "string.sub": "x = string.sub(text, i)",
  "joining texts": "x = text .. i",
  "cjson.encode": "x = cjson.encode(words)",
  "cjson.decode": "x = cjson.decode(json)",
  "cmsgpack.pack": "x = cmsgpack.pack(words)",
  "cmsgpack.unpack": "x = cmsgpack.unpack(packed)",
  "redis.sha1hex": "x = redis.sha1hex(text)",
};

/** A script creates only the variables that its statement names. */
const VARIABLES: Readonly<Record<string, string>> = {
  same: "local function same(value) return value end",
  fail: "local function fail() error('no') end",
  index: "local function index(value) return value.field end",
  object: "local object = {id = 1}",
  class: "local class = {}",
  text: "local text = string.rep('Some word ', n / 10)",
  numbers: "local numbers = {} for at = 1, n do numbers[at] = at * 7919 % 1009 end",
  words:
    "local words = {} for at = 1, n do words[at] = string.char(97 + at * 7 % 26, 97 + at * 5 % 23, 97 + at % 19) end",
  json: `local json = '[' .. string.rep('{"id":12,"name":"ann"},', n / 10) .. '0]'`,
  packed: "local packed = cmsgpack.pack({string.byte(string.rep('a', n), 1, n)})",
};

function scriptOf(statement: string, repetitions: string): string {
  const used = Object.entries(VARIABLES).filter(([name]) => statement.split(/\W+/).includes(name));
  return [
    "local n, x = tonumber(ARGV[1])",
    ...used.map(([, definition]) => definition),
    `for i = 1, ${repetitions} do ${statement} end`,
  ].join("\n");
}

/** The scripts by their names. Each takes a key and the size. */
export const LUA_SAMPLES: ReadonlyMap<string, string> = new Map([
  ...Object.entries(SIMPLE).map(([name, statement]) => [name, scriptOf(statement, "n")] as const),
  ...Object.entries(SIZED).map(([name, statement]) => [name, scriptOf(statement, "20")] as const),
]);
