import { expect, test } from "bun:test";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import {
  completeAddress,
  parseClusterSlots,
  parseRedirect,
  SlotMap,
} from "../../../src/remote/slot-map.ts";
import { ReplyReader } from "../../../src/resp/reader.ts";

function replyOf(text: string) {
  const [reply] = new ReplyReader({}).read(latin1(`${text}\r\n`));
  return reply;
}

test.each([
  ["-MOVED 3999 ::1:6381", { kind: "moved", slot: 3999, host: "::1", port: 6381 }],
  ["-ASK 0 :7000", { kind: "ask", slot: 0, host: "", port: 7000 }],
  ["+MOVED 1 a:1", undefined],
  ["-MOVED 16384 a:1", undefined],
  ["-MOVED 1 a:1 script: 12ab", undefined],
])("the redirect in %s", (text, redirect) => {
  expect(parseRedirect(replyOf(text))).toEqual(redirect);
});

test("an unknown host is that of the node that was asked", () => {
  const complete = (host) => completeAddress({ host, port: 2 }, { host: "a", port: 1 }).host;
  expect(["", "?", "b", "[::1]"].map(complete)).toEqual(["a", "a", "b", "::1"]);
});

test("a range from a server cannot make the map larger than a cluster", () => {
  const [range] = parseClusterSlots(replyOf("*1\r\n*3\r\n:5\r\n:9999999999\r\n*2\r\n+a\r\n:1"));
  expect(range.nodes).toEqual([{ host: "a", port: 1, id: "" }]);
  const map = new SlotMap();
  map.assignRange(range, "a");
  expect([4, 5, 16_383, 16_384].filter((slot) => map.ownerOf(slot))).toEqual([5, 16_383]);
});

test("owners are found by key, and can be forgotten", () => {
  const map = SlotMap.of(["a", "b"], (owner) => (owner === "a" ? [12_182] : [0, 1]));
  expect(map.ownerOfKey("{foo}x")).toBe("a");
  map.forget("b");
  expect([...map.owners]).toEqual(["a"]);
});
