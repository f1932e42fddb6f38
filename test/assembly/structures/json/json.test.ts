/** From text to the stored form, and back. */
import { expect } from "bun:test";
import * as fc from "fast-check";
import { testEngines } from "../../../support/engine/transcript.ts";
import { forAll, int64, listOf } from "../../../support/run/property.ts";
import { testLines } from "../../types/json/transcript.ts";

testLines(
  "each value has one text",
  `
  set k $ [3,3.0,3E0,-0,0.0,1e15,1e16,0.00001,1e-6,1e-999,-9223372036854775808,18446744073709551615,18446744073709551616] => OK
  get k => [3,3.0,3.0,-0.0,0.0,1000000000000000.0,1e16,0.00001,1e-6,0.0,-9223372036854775808,18446744073709551615,1.8446744073709552e19]
  set k $ ·{"b":1,·"2":"\\u00e9\\u20AC\\ud83d\\ude00\\/\\u001f\\u000a","\\u0062":[]}· => OK
  get k => {"b":[],"2":"é€😀/\\u001f\\n"}`,
);

testLines(
  "an error names its cause and place",
  `
  set k $ [1,] => ERR invalid JSON: expected a value at byte 4
  set k $ [1·2] => ERR invalid JSON: expected a comma or a closing bracket at byte 4
  set k $ {"a"} => ERR invalid JSON: expected a colon at byte 5
  set k $ 01 => ERR invalid JSON: trailing characters at byte 2
  set k $ 1. => ERR invalid number at byte 3
  set k $ 1e999 => ERR number out of range at byte 6
  set k $ "\\x" => ERR invalid escape in a string at byte 3
  set k $ "\\ud83d" => ERR lone surrogate in a string at byte 8
  set k $ \ufeff{} => ERR invalid JSON: it begins with a byte order mark
  EXISTS k => :0`,
);

testEngines("every integer and every double comes back", async (session) => {
  const back = (texts) =>
    [session.call("JSON.SET", "k", "$", `[${texts}]`), session.call("JSON.GET", "k")][1];
  const decimal = fc
    .tuple(int64, fc.nat(60))
    .map(([digits, power]) => Number(`${digits}e${power - 30}`));
  const double = fc.double({ noNaN: true, noDefaultInfinity: true }).map((each) => each + 0);
  await forAll(100, listOf(int64, 100), (list) => expect(back(list)).toBe(`[${list}]`));
  await forAll(100, listOf(fc.oneof(decimal, double), 100), (list) =>
    expect(JSON.parse(back(list.map((each) => each.toExponential())))).toEqual(list),
  );
});

testEngines("a document takes less than its text, and gives memory back", (session) => {
  const text = JSON.stringify(
    Array.from({ length: 3000 }, (_, id) => ({ id, on: true, volts: id / 8 })),
  );
  session.call("JSON.SET", "k", "$", text);
  expect(session.call("MEMORY", "USAGE", "k")).toBeLessThan(text.length * 0.8);
  session.call("JSON.ARRTRIM", "k", "$", 0, 1);
  expect(session.call("MEMORY", "USAGE", "k")).toBeLessThan(100);
});
