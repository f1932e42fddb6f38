import { expect, test } from "bun:test";
import { changeSetting } from "../../../../../src/dashboard/page/data/setting.ts";
import { pretendedInquiry, pretendedNode } from "../../../../support/dashboard/pretended-nodes.ts";

test("a change tries its values in order, skips nodes without the directive, and names those that fail", async () => {
  const { inquiry, sent } = pretendedInquiry((port, [, verb, name, value]) => {
    if (verb === "GET") return port === 3 ? [] : [name, port === 5 ? "a" : "no"];
    return port === 4 || (port === 2 && value === "a") ? new Error("ERR not so") : "OK";
  });
  const nodes = [1, 2, 3, 4, 5].map((port) => pretendedNode(port));
  const change = (_, old) => (old === "no" ? ["a", "b"] : []);
  await expect(changeSetting(inquiry, nodes, "x", change)).rejects.toThrow(
    /^The setting could not be changed on every node. 4: ERR not so.$/,
  );
  expect(sent.filter((line) => line.includes("SET")).map((line) => line[0] + line.at(-1))).toEqual([
    "1a",
    "2a",
    "4a",
    "2b",
    "4b",
  ]);
});
