import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { AofMarkers, reachedPoint } from "../../../src/persistence/aof-markers.ts";

const replid = "a".repeat(40);

/** Returns a file with these writes, each given with the stream's offset before it. */
function written(...writes: (readonly [offset: number, text: string])[]): string {
  const markers = new AofMarkers();
  let file = "";
  for (const [offset, text] of writes) {
    if (!markers.implies(file.length, replid, offset, true))
      file += latin1Text(markers.next(file.length, replid, offset));
    file += text;
  }
  return file;
}

function offsetOf(file: string): number | undefined {
  const read = (at: number, max: number) => latin1(file.slice(at, at + max));
  return reachedPoint({ length: file.length, read })?.offset;
}

test("a marker is written only when the stream has grown by other bytes than the file", () => {
  const file = written([100, "abc"], [103, "de"], [119, "f"], [120, "gh"]);
  expect(file).toBe(`#REPL:${replid}:100:0\r\nabcde#REPL:${replid}:119:59\r\nfgh`);
  expect(offsetOf(file)).toBe(122);
  expect(offsetOf(file.slice(0, 57))).toBe(103);
});

test("a value that contains another file's marker is no marker", () => {
  const other = written([9000, ""]);
  expect(offsetOf(written([100, other]))).toBe(100 + other.length);
  expect(offsetOf(`x${other}`)).toBeUndefined();
});

test.each([-60, -30, 0, 30])("a marker is found 2 MiB + %d bytes before the end", (more) => {
  const length = 2 * 1024 * 1024 + more;
  expect(offsetOf(written([7, "x".repeat(length)]))).toBe(7 + length);
});
