import { expect, test } from "bun:test";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { monitorPieceBytes } from "../../../../src/base/limits.ts";
import { MonitorLine } from "../../../../src/node/clients/monitor-line.ts";

function pieces(...words: string[]): string[] {
  const sent: string[] = [];
  new MonitorLine().write("+head", words.map(latin1), (bytes, length) => {
    sent.push(latin1Text(bytes.subarray(0, length)));
  });
  return sent;
}

test("arguments are quoted, so that they stay on one line", () => {
  expect(pieces("SET", "", 'a"\r\n\xff')).toEqual(['+head "SET" "" "a\\"\\r\\n\\xff"\r\n']);
});

test("a long line is sent in pieces, which may end within an escape", () => {
  const sent = pieces("\0".repeat(monitorPieceBytes / 2));
  expect(sent.map(({ length }) => length)).toEqual([monitorPieceBytes, monitorPieceBytes, 10]);
  expect(sent.join("")).toBe(`+head "${"\\x00".repeat(monitorPieceBytes / 2)}"\r\n`);
});
