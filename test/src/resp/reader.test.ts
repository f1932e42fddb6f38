import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { replyDepthMax } from "../../../src/base/limits.ts";
import { type ReplyLimits, ReplyReader } from "../../../src/resp/reader.ts";
import type { Reply } from "../../../src/resp/reply.ts";
import { testSeed } from "../../support/run/seed.ts";

type Sample = readonly [wire: string, reply: Reply];

const scalar = (type: Reply["type"], text = ""): Reply => ({ type, text, items: [] });
const bulk = (sign: string, text: string): string => `${sign}${text.length}\r\n${text}\r\n`;
const wireOf = (samples: readonly Sample[]): string => samples.map(([wire]) => wire).join("");
const repliesOf = (samples: readonly Sample[]): Reply[] => samples.map(([, reply]) => reply);

const bytes = fc.string({ unit: fc.constantFrom(..."\r\n\0\xff$*1a") });
const line = bytes.filter((text) => !text.includes("\r\n"));
const lines = (sign: string, type: Reply["type"], texts: fc.Arbitrary<string>) =>
  texts.map((text): Sample => [`${sign}${text}\r\n`, scalar(type, text)]);

const scalars = fc.oneof(
  lines("+", "status", line),
  lines("-", "error", line),
  lines(":", "integer", fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(String)),
  lines("(", "number", fc.bigInt().map(String)),
  lines(",", "double", fc.oneof(fc.double().map(String), fc.constantFrom("inf", "-inf", "nan"))),
  bytes.map((text): Sample => [bulk("$", text), scalar("string", text)]),
  bytes.map((text): Sample => [bulk("!", text), scalar("error", text)]),
  bytes.map((text): Sample => [bulk("=", `txt:${text}`), scalar("verbatim", text)]),
  fc.constantFrom<Sample[]>(
    ["#t\r\n", scalar("bool", "true")],
    ["#f\r\n", scalar("bool", "false")],
    ["_\r\n", scalar("nil")],
    ["$-1\r\n", scalar("nil")],
    ["*-1\r\n", scalar("nil")],
  ),
);

const { sample } = fc.letrec<{ sample: Sample }>((tie) => {
  const items = fc.array(tie("sample"), { maxLength: 3 });
  const pairs = fc.array(fc.tuple(tie("sample"), tie("sample")), { maxLength: 2 });
  const list = (head: string, type: Reply["type"], all: readonly Sample[]): Sample => [
    `${head}\r\n${wireOf(all)}`,
    { type, text: "", items: repliesOf(all) },
  ];
  return {
    sample: fc.oneof(
      { maxDepth: 3 },
      { arbitrary: scalars, weight: 4 },
      items.map((all) => list(`*${all.length}`, "array", all)),
      items.map((all) => list(`~${all.length}`, "set", all)),
      items.map((all) => list(`>${all.length}`, "push", all)),
      pairs.map((all) => list(`%${all.length}`, "map", all.flat(1))),
      fc
        .tuple(pairs, tie("sample"))
        .map(
          ([all, [wire, reply]]): Sample => [
            `|${all.length}\r\n${wireOf(all.flat(1))}${wire}`,
            reply,
          ],
        ),
    ),
  };
});
const samples = fc.array(sample, { minLength: 1, maxLength: 4 });
/** The lengths of the pieces, which repeat. */
const cuts = fc.array(fc.integer({ min: 1, max: 20 }), { minLength: 1 });

/** Each piece is overwritten after the call, as the runtime does with its buffer. */
function read(wire: string, lengths = [wire.length], limits: ReplyLimits = {}) {
  const reader = new ReplyReader(limits);
  const replies: Reply[] = [];
  for (let at = 0, index = 0; at < wire.length; index++) {
    const piece = latin1(wire.slice(at, at + (lengths[index % lengths.length] as number)));
    replies.push(...reader.read(piece), ...reader.read(new Uint8Array(0)));
    piece.fill(0);
    at += piece.length;
  }
  return { replies, fault: reader.fault };
}

test("every type is read, however the input is cut", async () => {
  const property = fc.property(samples, cuts, (all, lengths) => {
    for (const cut of [undefined, [1], lengths]) {
      expect(read(wireOf(all), cut)).toEqual({ replies: repliesOf(all), fault: undefined });
    }
  });
  await fc.assert(property, { seed: testSeed, numRuns: 300 });
});

test("there is no reply before its last byte", async () => {
  const property = fc.property(sample, ([wire]) => {
    expect(read(wire.slice(0, -1))).toEqual({ replies: [], fault: undefined });
  });
  await fc.assert(property, { seed: testSeed });
});

test("damaged input has one outcome, however it is cut", async () => {
  const property = fc.property(samples, fc.nat(), bytes, cuts, (all, place, noise, lengths) => {
    const wire = wireOf(all);
    const at = place % wire.length;
    const damaged = wire.slice(0, at) + noise + wire.slice(at + 1);
    expect(read(damaged, lengths)).toEqual(read(damaged));
  });
  await fc.assert(property, { seed: testSeed, numRuns: 300 });
});

test.each([
  ["HTTP/1.1 400", 'got "H" as reply type byte'],
  ["\r\n", 'got "\\r" as reply type byte'],
  ["$x\r\n", 'got "x" as length'],
  ["$\r\n", 'got "" as length'],
  ["$?\r\n", 'got "?" as length'],
  ["*-2\r\n", 'got "-2" as length'],
  ["%1.5\r\n", 'got "1.5" as length'],
  [":1a\r\n", 'got "1a" as integer'],
  ["#y\r\n", 'got "y" as bool'],
  ["_0\r\n", 'got "0" as nil'],
  ["$1\r\nab\r\n", "a string is longer than announced"],
])("%j is refused, after the replies before it", (wire, reason) => {
  expect(read(`+OK\r\n${wire}+OK\r\n`)).toEqual({
    replies: [scalar("status", "OK")],
    fault: { code: "invalid", text: `Protocol error, ${reason}` },
  });
});

describe("limits", () => {
  test("the size counts for each reply, with its elements and attributes", async () => {
    const property = fc.property(samples, cuts, (all, lengths) => {
      const sizes = all.map(([wire]) => wire.length);
      const bytesMax = Math.max(...sizes);
      expect(read(wireOf(all), lengths, { bytesMax }).replies).toEqual(repliesOf(all));
      expect(read(wireOf(all), lengths, { bytesMax: bytesMax - 1 })).toEqual({
        replies: repliesOf(all.slice(0, sizes.indexOf(bytesMax))),
        fault: { code: "tooLong", text: `A reply is longer than ${bytesMax - 1} bytes` },
      });
    });
    await fc.assert(property, { seed: testSeed });
  });

  test.each(["$101\r\n", `$${"9".repeat(30)}\r\n`, "+".repeat(101), "|0\r\n".repeat(26)])(
    "%j is too long before it ends",
    (wire) => expect(read(wire, [7], { bytesMax: 100 }).fault?.code).toBe("tooLong"),
  );

  test("depth", () => {
    const nested = (depth: number): string => `${"*1\r\n".repeat(depth)}:1\r\n`;
    expect(read(nested(replyDepthMax)).replies.length).toBe(1);
    expect(read(nested(replyDepthMax + 1)).fault?.text).toBe(
      `Protocol error, lists are nested more than ${replyDepthMax} deep`,
    );
    expect(read("*0\r\n", [4], { depthMax: 0 }).fault?.code).toBe("invalid");
  });

  test("an announced length reserves nothing", () => {
    // Together they announce 2 TB, and more elements than an array can have.
    const readers = Array.from({ length: 1000 }, () => new ReplyReader());
    for (const reader of readers) reader.read(latin1("*99999999999\r\n$2000000000\r\nab"));
    expect(readers.filter(({ fault }) => fault !== undefined)).toEqual([]);
  });
});

test("long values in small pieces are complete", () => {
  // A reader that began again with each piece would look at 100 GB here.
  const text = latin1Text(Uint8Array.from({ length: 1 << 21 }, (_, at) => 32 + (at % 199)));
  const { replies } = read(`*2\r\n+${text}\r\n${bulk("$", text)}`, [64]);
  expect(replies[0]?.items.map((item) => item.text === text)).toEqual([true, true]);
});
