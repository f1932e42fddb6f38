import { expect, test } from "bun:test";
import { latin1 } from "../../../../../src/base/bytes/bytes.ts";
import { formatReply } from "../../../../../src/cli/client/format.ts";
import { linesMax, replyText } from "../../../../../src/dashboard/page/console/lines.ts";
import { decodeReplies } from "../../../../../src/dashboard/page/data/replies.ts";

const replyOf = (text: string) => decodeReplies(latin1(text))[0]!;

test("replies look as in atoll cli", () => {
  const reply = replyOf(
    `*11\r\n*2\r\n*0\r\n$5\r\n"\\\n\xffa\r\n-ERR x\r\n+OK\r\n$-1\r\n${":1\r\n".repeat(7)}`,
  );
  expect(`${replyText(["exec"], reply)}\n`).toBe(
    formatReply(reply, "standard", { element: "", reply: "" }),
  );
});

test("only the texts of some commands keep their lines", () => {
  const reply = replyOf("$6\r\na\r\n\xc3\xa9\n\r\n");
  expect(replyText(["INFO"], reply)).toBe("a\né");
  expect(replyText(["GET", "info"], reply)).toBe('"a\\r\\né\\n"');
});

test("long lists and values are cut, and say so", () => {
  const lines = replyText(["keys"], replyOf(`*5000\r\n${":1\r\n".repeat(5000)}`)).split("\n");
  expect(lines.slice(linesMax)).toEqual([
    "… The rest of this reply of 5,000 elements is not shown.",
  ]);
  const value = replyText(["get"], replyOf(`$99999\r\n${"x".repeat(99_999)}\r\n`));
  expect(value).toBe(`"${"x".repeat(16_384)}"… (99,999 bytes)`);
});
