import { expect, test } from "bun:test";
import { gapsText } from "../../../../../src/dashboard/page/data/inquiry.ts";
import { namesOf } from "../../../../../src/deployment/findings/finding.ts";
import { pretendedInquiry, pretendedNode } from "../../../../support/dashboard/pretended-nodes.ts";

const hotKeysAt = (nodes) => nodes.map((node) => [node, [["HOTKEYS", "GET"]]]);

test("a refusal is not asked for again, but a passing fault is", async () => {
  const answers = {
    1: new Error("NOPERM no"),
    2: new Error("ERR unknown command 'hotkeys'"),
    3: new Error("ERR unknown subcommand 'get'"),
    4: { code: "denied", text: "WRONGPASS" },
    5: new Error("BUSY with a script."),
    6: { code: "silent", text: "gone" },
    7: [],
  };
  const { inquiry, sent } = pretendedInquiry((port) => answers[port]);
  const nodes = [1, 2, 3, 4, 5, 6, 7].map((port) => pretendedNode(port));
  const first = await inquiry.ask(hotKeysAt(nodes));
  expect(gapsText(nodes.slice(0, 6).map((node, at) => [node, first[at]]))).toBe(
    "1: this user may not run HOTKEYS GET. 2 and 3: no such command (HOTKEYS GET). " +
      "4: this user cannot log in there. 5: BUSY with a script. 6: no answer.",
  );
  sent.length = 0;
  expect(await inquiry.ask(hotKeysAt(nodes))).toEqual(first);
  expect(sent).toEqual(["5 HOTKEYS GET", "6 HOTKEYS GET", "7 HOTKEYS GET"]);
  await inquiry.ask(hotKeysAt([pretendedNode(2, "Atoll 1.1.0")]));
  expect(sent.at(-1)).toBe("2 HOTKEYS GET");
});

test("nothing is sent to a silent node, or without the right", async () => {
  const { inquiry, sent } = pretendedInquiry(() => [], ["SLOWLOG GET"]);
  const outcomes = await inquiry.ask([
    [pretendedNode(1), [["SLOWLOG", "GET", "1"]]],
    ...hotKeysAt([
      pretendedNode(2, undefined, { standing: "failed" }),
      pretendedNode(3, undefined, { facts: null, problem: { code: "silent" } }),
    ]),
  ]);
  expect(outcomes.map(({ code }) => code)).toEqual(["denied", "silent", "silent"]);
  expect(sent).toEqual([]);
});

test.each([
  ["Atoll 0.1.0", [true, true, true]],
  ["Redis 7.0.15", [false, false, false]],
  ["Redis 8.0.3", [false, false, false]],
  ["Redis 8.10.0", [true, false, false]],
  ["Valkey 8.0.1", [true, false, false]],
  ["Valkey 9.1.0", [true, true, false]],
  ["Valkey 10.0.0", [true, true, true]],
])("the commands that %s is sent", (build, expected) => {
  const { inquiry } = pretendedInquiry(() => []);
  const names = ["CLUSTER SLOT-STATS", "COMMANDLOG GET", "HOTKEYS GET"];
  expect(names.map((name) => !inquiry.obstacle(pretendedNode(1, build), name))).toEqual(expected);
});

test("of many nodes only the first are named", () => {
  const nodes = Array.from({ length: 100 }, (_, at) => pretendedNode(at));
  expect(namesOf([...nodes, ...nodes])).toBe("0, 1 and 98 more");
});
