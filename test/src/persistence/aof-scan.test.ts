/** Tests the scanner of append-only files with files that end anywhere and arrive in any pieces. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import { AofScanner } from "../../../src/persistence/aof-scan.ts";
import { cutsOf, forAll, textOf } from "../../support/run/property.ts";

function command(...words: readonly string[]): string {
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
}

/** The parts of a valid file. After those with `true` it may end. */
const parts: readonly (readonly [text: string, mayEnd: boolean])[] = [
  ["#TS:1700000000\r\n", true],
  [command("SELECT", "0"), true],
  [command("SET", "key", "a\r\n*1\r\n$4\r\nEXEC\r\n"), true],
  [command("MULTI"), false],
  [command("APPEND", "key", ""), false],
  ["#TS:1700000001\r\n", false],
  [command("DEL", "exec", "multi"), false],
  [command("exec"), true],
  [command("Multi"), false],
  [command("EXEC"), true],
  ["# anything\n", true],
  [command("SET", "key", "\xff".repeat(300)), true],
];
const whole = parts.map(([text]) => text).join("");

/** Returns the offset up to which the first `length` bytes of `whole` are valid. */
function validEndOf(length: number): number {
  let offset = 0;
  let valid = 0;
  for (const [text, mayEnd] of parts) {
    offset += text.length;
    if (mayEnd && offset <= length) valid = offset;
  }
  return valid;
}

/** Scans the text in pieces that end at these positions. */
function scan(text: string, ends: readonly number[] = [], scanner = new AofScanner()): AofScanner {
  let start = 0;
  for (const end of [...ends, text.length]) {
    if (!scanner.push(latin1(text.slice(start, end)))) break;
    start = end;
  }
  return scanner;
}

const everyByte = (text: string): number[] => [...text].map((_, index) => index);

/** What a scan has found. */
function facts(scanner: AofScanner): unknown {
  const { fault, isPastMax, line, multiStart, timestampSeconds, validEnd, wholeEnd } = scanner;
  const atEnd = scanner.faultAtEnd();
  return { fault, isPastMax, line, multiStart, timestampSeconds, validEnd, wholeEnd, atEnd };
}

describe("a valid file", () => {
  test("is valid to its end", () => {
    const scanner = scan(whole);
    expect(scanner.faultAtEnd()).toBeUndefined();
    expect(scanner.validEnd).toBe(whole.length);
    expect(scanner.timestampSeconds).toBe(1_700_000_001);
  });

  test("that ends too early is valid up to the last command or transaction", () => {
    for (let length = 0; length <= whole.length; length++) {
      const scanner = scan(whole.slice(0, length));
      const validEnd = validEndOf(length);
      expect([length, scanner.fault, scanner.validEnd]).toEqual([length, undefined, validEnd]);
      expect(scanner.faultAtEnd() === undefined).toBe(validEnd === length);
    }
  });

  test("may begin after an RDB file", () => {
    const scanner = scan(whole.slice(0, -1), [], new AofScanner(1000));
    expect(scanner.validEnd).toBe(1000 + validEndOf(whole.length - 1));
  });
});

const set = command("SET", "k", "v");
const faults: readonly (readonly [text: string, offset: number, reason: string])[] = [
  ["hello", 0, "Expected prefix '*', got: 'h'"],
  [`${set}\r\n`, set.length, "Expected prefix '*', got: '\r'"],
  ["*2\r\n$3\r\nGET\r\n+1\r\nk\r\n", 13, "Expected prefix '$', got: '+'"],
  ["*2x\r\n", 0, "Expected \\r\\n, got: 780d"],
  ["*1\n$4\r\nPING\r\n", 0, "Expected \\r\\n, got: 0a24"],
  ["*1\r\n$3\r\nPING\r\n", 8, "Expected \\r\\n, got: 470d"],
  ["*1\r\n$-1\r\n", 4, "Expected \\r\\n, got: 2d31"],
  [
    "*1\r\n$100000000000000000\r\n",
    4,
    "Expected to read string of 100000000000000000 bytes, which is not in the suitable range",
  ],
  [set + command("EXEC"), set.length + 8, "Unexpected EXEC in AOF"],
  [set + command("MULTI") + set + command("MULTI"), set.length * 2 + 23, "Unexpected MULTI in AOF"],
];

describe("an invalid file", () => {
  for (const [text, offset, reason] of faults) {
    test(`${JSON.stringify(text)}`, () => {
      const scanner = scan(text + set);
      expect(scanner.fault).toEqual({ offset, reason });
      expect(scanner.faultAtEnd()).toEqual({ offset, reason });
      expect(scanner.validEnd).toBe(text.startsWith(set) ? set.length : 0);
    });
  }
});

describe("a file that ends too early", () => {
  const ends: readonly (readonly [text: string, offset: number, reason: string])[] = [
    [set.slice(0, -3), set.length - 3, "Expected to read 3 bytes, got 0 bytes"],
    [set.slice(0, -1), set.length - 3, "Expected to read 3 bytes, got 2 bytes"],
    ["*1\r\n$4", 4, "Reached EOF in the middle of a line"],
    ["#TS:17", 0, "Reached EOF in the middle of a line"],
    [command("MULTI") + set, 39, "Reached EOF before reading EXEC for MULTI"],
  ];
  for (const [text, offset, reason] of ends) {
    test(JSON.stringify(text), () => {
      expect(scan(text).faultAtEnd()).toEqual({ offset, reason });
    });
  }
});

test("a scan stops at the first annotation that is later than the limit", () => {
  const text = `#TS:5\r\n${set}#TS:7\r\n${set}#TS:9\r\n${set}#TS:6\r\n`;
  const until = (seconds: number): AofScanner => scan(text, [], new AofScanner(0, seconds));
  expect(until(9)).toMatchObject({ isPastMax: false, wholeEnd: text.length, timestampSeconds: 6 });
  expect(until(8)).toMatchObject({ isPastMax: true, wholeEnd: text.indexOf("#TS:9") });
  expect(until(4)).toMatchObject({ isPastMax: true, wholeEnd: 0, timestampSeconds: 0 });
});

test("the pieces in which a file arrives do not matter", () => {
  const texts = [whole, whole.slice(0, -1), ...faults.map(([text]) => text + set)];
  for (const text of texts) {
    const expected = facts(scan(text));
    for (const end of everyByte(text)) expect(facts(scan(text, [end]))).toEqual(expected);
    expect(facts(scan(text, everyByte(text)))).toEqual(expected);
    const limited = facts(scan(text, [], new AofScanner(0, 1_700_000_000)));
    expect(facts(scan(text, everyByte(text), new AofScanner(0, 1_700_000_000)))).toEqual(limited);
  }
});

test("nor do the pieces of a damaged file", async () => {
  const byte = fc.oneof(textOf(1, "*$#\r\n019"), textOf(1));
  const damaged = fc
    .tuple(fc.nat(whole.length - 1), byte)
    .map(([at, text]) => whole.slice(0, at) + text + whole.slice(at + 1));
  await forAll(1000, fc.tuple(damaged, cutsOf(whole.length - 1, 40)), ([text, ends]) => {
    expect(facts(scan(text, ends))).toEqual(facts(scan(text)));
  });
});
