/** Tests where the unverified end of a file begins, and which zero bytes in it count as a gap of unwritten data. */
import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { checkLine } from "../../../src/persistence/check-markers.ts";
import { StreamIndex } from "../../../src/persistence/stream-index.ts";
import { commandWithHole, UnverifiedEnd } from "../../../src/persistence/unverified-end.ts";
import { encodeCommand } from "../../../src/resp/command.ts";

const PAGE = 4096;
const replid = "a".repeat(40);
const history = { replid, offset: 100, ancestors: [] };
const check = latin1Text(checkLine({ offset: 100, spanCrc: undefined, history }));
const command = (...words: string[]) => latin1Text(encodeCommand(words));
const withMark = (text: string) => `${text}#REPL:${replid}:100:${text.length}\r\n`;
const sum = (term: number) => `#SUM:0:00000000#HELD:abcdefgh:${term}:100:0\r\n`;
const fileOf = (text: string) => ({
  length: text.length,
  read: (at, max) => latin1(text.slice(at, at + max)),
});
const head = withMark(check);
const write = command("INCR", "a");
const recorded = `${write}#UNVERIFIED:100\r\n`;

test.each([
  ["no write", "", undefined],
  ["writes", write + write, 100],
  ["a check mark", write + check, undefined],
  ["a durable mark between writes", write + sum(1) + write, 100 + write.length],
  ["the marks of a later process", sum(1) + recorded + check + sum(1), 100],
  ["an end that was accepted", `${recorded}#UNVERIFIED:\r\n`, undefined],
  ["a position that has moved on", sum(1) + recorded + sum(2), undefined],
])("the unverified end after %s", (_, text, from) => {
  const end = new UnverifiedEnd();
  Array.from(new StreamIndex().read("log", fileOf(head + text), end));
  expect(end.from).toBe(from);
});

test("a zeroed page is a hole only inside a value that follows the last checksum", () => {
  const photo = command("SET", "photo", "p".repeat(3 * PAGE));
  const holeIn = (text: string) =>
    commandWithHole(fileOf(text.slice(0, PAGE) + "\0".repeat(PAGE) + text.slice(2 * PAGE)));
  const front = head + write;
  expect(holeIn(front + photo)).toBe(front.length);
  expect(holeIn(front + photo + photo.slice(0, 99))).toBe(front.length);
  expect(holeIn(front + command("MULTI") + write + photo + command("EXEC"))).toBe(front.length);
  expect(holeIn(withMark(front + photo + check))).toBeUndefined();
  expect(holeIn(withMark(front) + photo)).toBeUndefined();
  expect(holeIn(front + write.repeat(1000))).toBeUndefined();
});

test("the zeros of a client are no hole, wherever they lie", () => {
  for (const value of ["\0".repeat(PAGE), `a${"\0".repeat(9000)}b`]) {
    for (let length = PAGE - 300; length < PAGE; length++) {
      const text = head + command("SET", "k".repeat(length), value) + write.slice(0, 9);
      expect(commandWithHole(fileOf(text))).toBeUndefined();
    }
  }
});
