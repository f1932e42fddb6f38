import { expect, test } from "bun:test";
import { isError, isStatus, type Reply } from "../../../src/resp/reply.ts";

test("a string with the text of an error or a status is neither", () => {
  const replies = (["error", "status", "string"] as const).map(
    (type): Reply => ({ type, text: "BUSY", items: [] }),
  );
  expect(replies.map((reply) => isError(reply, /^BUSY/))).toEqual([true, false, false]);
  expect(replies.map((reply) => isStatus(reply, "BUSY"))).toEqual([false, true, false]);
  expect(replies.some((reply) => isError(reply, /^ERR/) || isStatus(reply, "BUS"))).toBe(false);
});
