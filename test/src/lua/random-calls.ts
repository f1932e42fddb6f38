/** Random calls of the libraries' functions, as scripts that return all results or the error. */
import type { Prng } from "../../../src/base/prng.ts";

const prelude = `
local function show(value, depth)
  if type(value) == 'number' then return value ~= value and 'nan' or string.format('%.17g', value) end
  if type(value) ~= 'table' then return type(value) .. ' ' .. tostring(value) end
  local parts = {}
  for key, each in pairs(value) do parts[#parts + 1] = show(key) .. '=' .. show(each) end
  return '{' .. table.concat(parts, ',') .. '}'
end
local function all(...)
  local results = {}
  for i = 1, select('#', ...) do results[i] = show((select(i, ...))) end
  return results
end`;

const words = (text: string): string[] => text.split(" ");
const numbers = words(
  "0 1 -1 2 3 7 -32 -33 127 128 -128 -129 255 256 65535 65536 -32769 2^31 -2^31-1 2^32 2^53 -2^63 " +
    "1798276297125 0.5 -2.5 0.1 1/3 0.001 0.00001234 98.5 1e14 1e15 123456.789e3 1e-7 1e100",
);
const numberParts = words("0 1 25 007 . - + e E 0x f z inf inity 1e400 12345678901234567890");
const jsonParts = [
  ...words(
    String.raw`{ } [ ] , : " "a" "b\n\/" "\u00e9\u20ac\u0041" "\ud83d\ude00" "\ud83d" "\udc00"`,
  ),
  ...words(
    String.raw`"\x" "\u12" true false null nul 1 -2.5 1e3 1e 01 0x1f + - -inf Infinity .5 1.`,
  ),
  " ",
];
const structParts = words("b B h H i I i1 I3 i8 l L T f d x s c c2 < > ! !2 !3 i33");
const formatParts = words(
  "%d %5d %-+8i %03u %x %#X %o %.3d %s %5s %.2s %q %c %f %.2f %g %10.3e %% a",
);
const badFormats = words("%y %100d %.100f %------d");
const packedBytes = words(
  "0 1 2 97 129 145 146 161 192 193 195 202 204 205 208 209 217 220 222 255",
);
const texts = words(
  String.raw`'' 'a' 'abc' '12' '"\n\r\\/' '\1\127\200' ('x'):rep(40) ('y'):rep(300)`,
);
const bitNames = words("tobit bnot band bor bxor lshift rshift arshift rol ror bswap");

/** Returns a script and its argument. */
export function randomCall(random: Prng): [script: string, argument: string] {
  const several = (make: () => string, most: number): string[] =>
    Array.from({ length: random.below(most + 1) }, make);
  const some = (pool: readonly string[], most: number, glue = ""): string =>
    several(() => random.pick(pool), most).join(glue);
  const value = (depth = 2): string => {
    const kind = random.below(depth === 0 ? 3 : 5);
    if (kind < 3) return random.pick([numbers, texts, ["true", "false", "cjson.null"]][kind]!);
    const keys = kind === 3 ? [""] : words("a= b= name= [1]= [2]= [5]= [40]= [1.5]= [-1]=");
    return `{${several(() => random.pick(keys) + value(depth - 1), 5).join(",")}}`;
  };
  const values = (pool: readonly string[]): string =>
    Array.from({ length: 5 }, () => random.pick(pool)).join(",");
  const printable = [...numbers.slice(0, -1), "'12'", "'a\"\\n'"];
  const calls: (() => [string, string?])[] = [
    () => ["tonumber(text), text + 0", some([...numberParts, " "], 4)],
    () => [`tonumber(text, ${random.pick([2, 10, 16, 36])})`, some([...numberParts, " "], 3)],
    () => ["cjson.decode(text)", some(jsonParts, 3)],
    () => ["cjson.decode(text)", `[${some(jsonParts, 3, ",")}]`],
    () => ["cjson.decode(text)", `{"k":${random.pick(jsonParts)}${some(jsonParts, 2)}}`],
    () => [`cjson.encode(${value()})`],
    () => [`cjson.decode(cjson.encode(${value()}))`],
    () => [`cmsgpack.pack(${value()}, ${value()})`],
    () => [`cmsgpack.unpack(cmsgpack.pack(${value()}, ${value()}))`],
    () => [`cmsgpack.unpack(string.char(${some(packedBytes, 6, ",")}))`],
    () => [`struct.pack(text, ${values(printable)})`, some(structParts, 5)],
    () => [`struct.unpack(text, struct.pack(text, ${values(printable)}))`, some(structParts, 5)],
    () => ["struct.size(text)", some(structParts, 5)],
    () => [`string.format(text, ${values(printable)})`, some([...formatParts, ...badFormats], 3)],
    () => [`bit.${random.pick(bitNames)}(${values(numbers)})`],
    () => [`bit.tohex(${random.pick(numbers)}, ${random.below(21) - 10})`],
    () => [
      `text:find('${some(["a", "b"], 4)}', ${random.below(12) - 4}, true)`,
      some([..."aaccccb"], 40),
    ],
  ];
  const [call, argument = ""] = random.pick(calls)();
  return [
    `${prelude} local text = ARGV[1] return all(pcall(function() return ${call} end))`,
    argument,
  ];
}
