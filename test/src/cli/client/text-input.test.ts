/** The client's standard input as people save it. */
import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { inputHeadBytesMax } from "../../../../src/base/limits.ts";
import { PipedLines } from "../../../../src/cli/client/piped-lines.ts";
import { asPlainText, type ByteSource } from "../../../../src/cli/client/text-input.ts";
import { splitArguments } from "../../../../src/config/quoting.ts";
import { bytesOf, savedForms, utf16 } from "../../../support/samples/saved-forms.ts";

function source(text: string, pieceBytes: number): ByteSource {
  let at = 0;
  return async () => {
    at += pieceBytes;
    return at - pieceBytes < text.length ? latin1(text.slice(at - pieceBytes, at)) : undefined;
  };
}

async function read(text: string, pieceBytes = 65_536) {
  const warnings: string[] = [];
  const commands: (string[] | undefined)[] = [];
  const lines = new PipedLines((line) => warnings.push(line), source(text, pieceBytes));
  for (let line = await lines.next(); line !== undefined; line = await lines.next()) {
    if (line.trim() !== "") commands.push(splitArguments(line));
  }
  return { commands, warnings };
}

test.each(savedForms)("%s gives the same commands, however the bytes arrive", async (_, save) => {
  const value = bytesOf("ä😀à");
  const commands = [["set", "k", value], ["get", "k"], ["ping"]];
  for (const pieceBytes of [1, 2, 3, 5, 1000]) {
    const saved = save(`set k "${value}"\nget k\nping\n`);
    expect(await read(saved, pieceBytes)).toEqual({ commands, warnings: [] });
  }
});

test("a CR inside a line stays what it is", async () => {
  const { commands } = await read('set k\r "a\rb"\nrpush l a\rflushall\n', 1);
  expect(commands).toEqual([
    ["set", "k", "a\rb"],
    ["rpush", "l", "a", "flushall"],
  ]);
});

test("a line is returned before the next one arrives", async () => {
  for (const text of ["ping\n", "\n", utf16(bytesOf("\ufeffping\n"))]) {
    const pieces = [latin1(text)];
    const lines = new PipedLines(undefined, async () => pieces.pop() ?? Promise.reject("waits"));
    expect(await lines.next()).toBe(text === "\n" ? "" : "ping");
  }
});

test("long input with CR is passed on before its end", async () => {
  const first = await asPlainText(source("ping\r".repeat(inputHeadBytesMax), 65_536))();
  expect(first?.length).toBe(inputHeadBytesMax);
  expect(latin1Text(first as Uint8Array)).toStartWith("ping\nping\n");
});

test("RESP passes unchanged", async () => {
  const text = "*2\r\n$4\r\necho\r\n$10\r\n\ra\n\xef\xbb\xbf\xff\xfe\0\r\r\n";
  const next = asPlainText(source(text, 1));
  let passed = "";
  for (let bytes = await next(); bytes !== undefined; bytes = await next())
    passed += latin1Text(bytes);
  expect(passed).toBe(text);
});

test("each kind of slip is reported once, and the line keeps its meaning", async () => {
  const ordinary = ['set a "“b” # c"', "set a #fff", "sort l get # get x", "set a //host/b"];
  const slips = ["set a “b”", "set a ‘c’", "get\u00a0a", "rpush l a # why"];
  const { commands, warnings } = await read(bytesOf([...ordinary, ...slips].join("\n")));
  expect(commands[4]).toEqual(["set", "a", bytesOf("“b”")]);
  expect(warnings).toEqual(
    ["line 5 .*quotes", "line 7 .*no-break", "line 8 .*comment"].map((text) =>
      expect.stringMatching(new RegExp(text)),
    ),
  );
});
