import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { lastPosition, positionLine } from "../../../src/persistence/position-markers.ts";

const read = (text: string) =>
  lastPosition({ length: text.length, read: (at, max) => latin1(text.slice(at, at + max)) });

test("the last whole marker counts, and no value that looks like one", () => {
  const marker = { owner: "0123abcd", term: 3, offset: 70 };
  const line = latin1Text(positionLine(marker, 0));
  expect(line).toBe("#HELD:0123abcd:3:70:0\r\n");
  expect(read("")).toBeUndefined();
  expect(read(`${line}#HELD:0123abcd:3:99:23\r\n`)?.offset).toBe(99);
  for (const rest of ["#HELD:0123abcd:3:99:23", "#HELD:0123abcd:3:99:0\r\n", "x".repeat(3 << 20)])
    expect(read(line + rest)).toEqual(marker);
});
