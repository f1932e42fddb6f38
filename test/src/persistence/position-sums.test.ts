import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { isTorn } from "../../../src/persistence/aof-tail.ts";
import { lastPosition, positionPattern } from "../../../src/persistence/position-markers.ts";
import {
  findChange,
  PassingCheck,
  plainPattern,
  RunningSum,
} from "../../../src/persistence/position-sums.ts";

const fileOf = (text: string) => ({
  length: text.length,
  read: (at: number, max: number) => latin1(text.slice(at, at + max)),
});
const hasChangedBytes = (file) => findChange(file, positionPattern) !== undefined;
const read = (text: string) => lastPosition(fileOf(text));

/** One process appends each of the texts with a marker. */
function extend(file: string, ...texts: string[]): string {
  const sum = new RunningSum(file.length);
  return texts.reduce((before, text) => {
    sum.add(latin1(text));
    const line = sum.line({ owner: "0123abcd", term: 3, offset: before.length });
    sum.add(line);
    return before + text + latin1Text(line);
  }, file);
}

test("no flipped bit changes data or raises the position unnoticed", () => {
  const old = "#HELD:0123abcd:2:0:0\r\n";
  const text = extend(`${extend(old, "xxx", "xx")}unmarked`, "", "xxxx");
  for (const whole of [old, text, `${text}#SUM:0:12`])
    expect(hasChangedBytes(fileOf(whole))).toBe(false);
  const lastData = text.indexOf("xxxx");
  const known = [read(text), read(text.slice(0, lastData))];
  expect(known[0]?.offset).toBe(lastData);
  for (let bit = 0; bit < 8 * text.length; bit++) {
    const at = bit >> 3;
    const flipped = String.fromCharCode(text.charCodeAt(at) ^ (1 << (bit & 7)));
    const changed = text.slice(0, at) + flipped + text.slice(at + 1);
    if (hasChangedBytes(fileOf(changed))) continue;
    expect(text[at]).not.toBe("x");
    expect(known).toContainEqual(read(changed));
  }
});

test("the first change is found between its two markers", () => {
  const text = extend(extend("", ..."pqrstuv".split("").map((it) => it.repeat(9))), "w".repeat(9));
  for (const letter of "pqrstuvw") {
    const changed = text.replace(letter, "?").replace(/w#/, "?#");
    const start = text.indexOf(letter);
    expect(findChange(fileOf(changed), positionPattern)).toEqual({ start, end: start + 9 });
  }
});

test("a checksum covers a file of many chunks", () => {
  const text = extend(extend("", `${"x".repeat(3 << 20)}y`), "x".repeat(2 << 20));
  expect(hasChangedBytes(fileOf(text))).toBe(false);
  expect(hasChangedBytes(fileOf(text.replace("y", "\0")))).toBe(true);
});

test("a length that swallows the last marker is damage, and no torn end", () => {
  const command = `*2\r\n$3\r\nDEL\r\n$900\r\n${"x".repeat(100)}\r\n`;
  expect(isTorn(fileOf(command), 0)).toBe(true);
  expect(isTorn(fileOf(extend("", command)), 0)).toBe(false);
});

/** One process of a server outside a site appends the text, and a checksum. */
function extendPlain(file: string, text: string): string {
  const sum = new RunningSum(file.length);
  sum.add(latin1(text));
  return file + text + latin1Text(sum.line());
}

function passOver(text: string, chunkBytes: number): boolean {
  const steps = PassingCheck.of(fileOf(text));
  let step = steps.next();
  while (!step.done) step = steps.next();
  for (let at = 0; at < text.length; at += chunkBytes)
    step.value.add(latin1(text.slice(at, at + chunkBytes)), at);
  return step.value.isConfirmed;
}

test.each([1, 7, 1000])("a pass in chunks of %d bytes confirms only intact files", (chunkBytes) => {
  const text = `${extendPlain(`${extendPlain(extendPlain("old", "xxx"), "xx")}unmarked`, "xxxx")}end`;
  expect(passOver(text, chunkBytes)).toBe(true);
  for (let at = 0; at < text.length; at++) {
    const changed = `${text.slice(0, at)}1${text.slice(at + 1)}`;
    const isIntact = findChange(fileOf(changed), plainPattern) === undefined;
    expect([at, passOver(changed, chunkBytes)]).toEqual([at, isIntact]);
    if (text[at] === "x") expect(isIntact).toBe(false);
  }
});

test("a marker is found at any distance from the end", () => {
  const changed = extendPlain("", "x".repeat(5000)).replace("x", "y");
  for (let distance = 950; distance < 1050; distance++)
    expect(passOver(changed + "z".repeat(distance), 4096)).toBe(false);
});
