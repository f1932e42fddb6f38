import { expect } from "bun:test";
import { testEngines } from "../../../support/engine/transcript.ts";
import { testLines } from "../../types/json/transcript.ts";

testLines(
  "the known differences from RFC 9535",
  `
  set k $ {"a-b/c:1":1,"7":2,"$x":3,"l":[{"v":[1]},{"v":[2,1]}]} => OK
  get k $.a-b/c:1 => [1]
  get k $.7 => [2]
  get k $x => 3
  get k $.l.[00].v => [[1]]
  get k $.l[?@.x==@.y] => []
  get k $.l[?@.v.*==1] => [{"v":[1]},{"v":[2,1]}]
  get k $.l[?@.v.*!=2] => [{"v":[1]}]
  get k $[?@==$..v.*] => [1,2]
  set k $["\t"] "\\t" => OK
  get k $[?@=="\t"] => ["\\t"]
  get k $.l[?false] => []
  get k $.l[::-1] => ERR invalid path: the step of a slice must be above 0 at byte 9
  get k $.l[::0] => ERR invalid path: the step of a slice must be above 0 at byte 8
  get k $·.l·[0]·.v => [[1]]
  get k $[?length(@)>1] => ERR functions and arithmetic in paths are not supported at byte 4
  get k $.l.length() => ERR functions and arithmetic in paths are not supported at byte 11`,
);

testLines(
  "descendants, exact integers, and invalid paths",
  `
  set k $ {"x":{"y":{"a":1},"a":2},"z":{"a":9007199254740993},"a":18446744073709551615} => OK
  get k $..a => [18446744073709551615,2,1,9007199254740993]
  get k $..[?@>9007199254740992] => [18446744073709551615,9007199254740993]
  get k $..[?@==1||@>1&&@<3&&@!=1] => [2,1]
  get k $. => ERR invalid path at byte 3
  get k $[] => ERR invalid path at byte 3
  get k $['a => ERR a string has no closing quote at byte 5
  get k $[?(@.a] => ERR invalid path at byte 8
  set k $ [0,1,2] => OK
  get k $[-4::2] => [0,2]
  get k $[:-4,-3:-2] => [0]`,
);

testEngines("length and nesting of a path are bounded", (session) => {
  for (const piece of ["(", "!", "@[?"])
    expect(session.call("JSON.GET", "k", `$[?${piece.repeat(9999)}`).error).toContain("too deeply");
  expect(session.call("JSON.GET", "k", ".a".repeat(32_768))).toBeNull();
  expect(session.call("JSON.GET", "k", ".a".repeat(32_769)).error).toContain("64 KB");
});

testEngines("a term with $ is found once for each document", (session) => {
  const numbers = (count) => JSON.stringify([...Array(count).keys()]);
  session.call("JSON.MSET", "a", "$", numbers(9000), "b", "$", numbers(3));
  expect(session.call("JSON.MGET", "a", "b", "$[?@>=$[-1]]")).toEqual(["[8999]", "[2]"]);
});
