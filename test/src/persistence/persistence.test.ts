/** Files with check markers are written, read again, and served as the stream that they record. */
import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { Prng } from "../../../src/base/prng.ts";
import { checkLine } from "../../../src/persistence/check-markers.ts";
import { StreamIndex } from "../../../src/persistence/stream-index.ts";
import { StreamReader } from "../../../src/persistence/stream-reader.ts";
import { encodeCommand } from "../../../src/resp/command.ts";
import { testSeed } from "../../support/run/seed.ts";

const replid = "a".repeat(40);

/** Reads at most `step` bytes at once. */
const fileOf = (text: string, step = Number.POSITIVE_INFINITY) => ({
  length: text.length,
  read: (at, max) => latin1(text.slice(at, at + Math.min(max, step))),
});

/** Returns two files, the stream with blanks for its pings, and the offsets between its commands. */
function written(random: Prng, valueBytes: number) {
  const index = new StreamIndex();
  const files = { first: "", second: "" };
  const offsets = [];
  let stream = "";
  const marker = (name, isForced, ahead = 0) => {
    const point = { replid, offset: stream.length + ahead, ancestors: [], quietFrom: 0 };
    const next = index.markerFor(name, point, isForced);
    if (next === undefined) return;
    index.addMarker(name, files[name].length, next);
    files[name] += `${latin1Text(checkLine(next))}#REPL:0\r\n`;
  };
  for (let count = 0; count < 30; count++) {
    const name = count < 20 ? "first" : "second";
    offsets.push(stream.length);
    // Pings that were taken back have left a marker with a later offset.
    if (count % 9 === 2) marker(name, false, 100_000_000);
    if (random.chance(0.3)) stream += "\n".repeat(14);
    marker(name, false);
    // The value looks like a marker.
    const fake = latin1Text(checkLine({ offset: 5, spanCrc: undefined, history: undefined }));
    const command = encodeCommand([
      "SET",
      "k",
      `\r\n${fake}${"v".repeat(random.below(valueBytes))}`,
    ]);
    index.addCommands(command);
    files[name] += latin1Text(command) + (random.chance(0.3) ? "#TS:1\r\n" : "");
    stream += latin1Text(command);
  }
  marker("second", true);
  return { index, files, stream, offsets };
}

function reread(files, step?: number) {
  const index = new StreamIndex();
  const results = Object.entries(files).map(([name, text]) => {
    const steps = index.read(name, fileOf(text, step));
    for (;;) {
      const { done, value } = steps.next();
      if (done) return value;
    }
  });
  return { index, isIntact: results.every(Boolean) };
}

function served(index, files, from: number, until: number): string {
  const entries = index
    .placesFrom(from)
    .map(({ name, position }) => ({ file: fileOf(files[name]), position }));
  const reader = new StreamReader(entries, index.placesFrom(from)[0].from, index.tail.quietFrom);
  let text = "";
  while (from + text.length < until) {
    const bytes = reader.read(from + text.length, until);
    if (typeof bytes === "string") return `${text}(${bytes})`;
    text += latin1Text(bytes);
  }
  return text;
}

test.each([
  [50, 1],
  [50, 7],
  [300_000, 100_000],
])(
  "with values of up to %d bytes, read %d at once, the files give the stream back",
  (bytes, step) => {
    const { index, files, stream, offsets } = written(new Prng(testSeed), bytes);
    const again = reread(files, step);
    expect([again.isIntact, again.index]).toEqual([true, index]);
    for (const from of offsets.filter((_, at) => at % 3 === 0))
      expect(
        served(index, files, from, stream.length + 28) === stream.slice(from) + "\n".repeat(28),
      ).toBe(true);
  },
);

test("no changed bit is served, and the start notices each that changes the stream", () => {
  const { index, files, stream } = written(new Prng(testSeed), 5);
  for (let at = 0; at < files.second.length; at++) {
    const byte = String.fromCharCode(files.second.charCodeAt(at) ^ (1 << (at % 8)));
    const damaged = {
      ...files,
      second: files.second.slice(0, at) + byte + files.second.slice(at + 1),
    };
    const text = served(index, damaged, 0, stream.length);
    expect(stream).toStartWith(text.replace(/\((changed|later)\)$/, ""));
    const { isIntact, index: found } = reread(damaged);
    // A marker that is no longer one ends the record, or leaves its last span open.
    if (isIntact && found.tail?.spanBytes === 0 && found.placesFrom(0).length > 0)
      expect(served(found, damaged, 0, stream.length)).toBe(stream);
  }
});

test("a span is served only when its marker has reached the file", () => {
  const { index, files, stream } = written(new Prng(testSeed), 5);
  const early = { ...files, second: files.second.replace(/#CHECK[^#]*#REPL:0\r\n$/, "") };
  expect(served(index, early, 0, stream.length)).toEndWith("(later)");
});

test.each([
  ["a writer without check markers continues it", "second", "#REPL:1\r\n"],
  ["another program begins a file", "third", "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n"],
])("the record ends when %s", (_, name, text) => {
  const { files } = written(new Prng(testSeed), 5);
  const { index, isIntact } = reread({ ...files, [name]: (files[name] ?? "") + text });
  expect([isIntact, index.tail, index.placesFrom(0)]).toEqual([true, undefined, []]);
});

test("a replica that would get megabytes of blanks in a row is not served from the files", () => {
  const index = new StreamIndex();
  const gap = 20_000_000;
  const write = (offset: number, bytes = 100) => {
    const point = { replid: "a".repeat(40), ancestors: [], offset, quietFrom: offset };
    index.addMarker("file", 0, index.markerFor("file", point, true));
    if (bytes > 0) index.addCommands(new Uint8Array(bytes));
  };
  write(0);
  write(1000);
  // A marker alone does not end the blanks.
  write(gap / 2, 0);
  const served = (end: number) => [0, 1100, gap - 1000].map((at) => index.canServe(at, end));
  expect([index.canServe(0, 9000), ...served(gap)]).toEqual([true, false, false, true]);
  write(gap);
  expect(served(gap + 100)).toEqual([false, false, true]);
});
