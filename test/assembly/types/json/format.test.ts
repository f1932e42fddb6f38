import { expect } from "bun:test";
import { Client, ClientFlag } from "../../../../assembly/abi.ts";
import { encode, Session } from "../../../support/engine/harness.ts";
import { testSteps } from "../../../support/engine/journal-steps.ts";
import { testEngines } from "../../../support/engine/transcript.ts";
import { testLines } from "./transcript.ts";

testLines(
  "FORMAT in RESP2, and of a value",
  `
  set k $ {"a":[1,2],"format":[3,4]} FORMAT JSON => OK
  set k $.a 1 FORMAT BSON => ERR values in BSON are not supported
  set k $.a 1 FORMAT XML => ERR wrong format
  merge k $.a 1 FORMAT XML => ERR wrong format
  merge k $.a 1 FORMAT => ERR syntax error
  merge k $.a 1 NX JSON => ERR syntax error
  get k FORMAT EXPAND $.a => ERR FORMAT argument is not supported on RESP2
  get k $.a FORMAT EXPAND => [[1,2]]
  get k format => [3,4]
  arrpop k FORMAT EXPAND $.a => ERR FORMAT argument is not supported on RESP2
  arrpop k format 0 => 3`,
);

testSteps("JSON.MERGE accepts a FORMAT, which has no effect", [
  ["JSON.MERGE k $ [1] FORMAT JSON", "OK", "JSON.MERGE k $ [1] FORMAT JSON"],
]);

testEngines("FORMAT in RESP3 gives replies of the values' types", (session) => {
  session.engine.setClientWord(session.handle, Client.Protocol, 3);
  const raw = (line: string) =>
    session
      .feed(encode(`JSON.${line}`.split(" ")))
      .raw()
      .trim()
      .replaceAll("\r\n", " ");
  raw('SET k $ {"a":[1,0.5,true,null,"x",{"b":false}]}');
  for (const [line, reply] of [
    ["GET k FORMAT EXPAND $.a", "*1 *1 *6 :1 ,0.5 #t _ $1 x %1 $1 b #f"],
    ["GET k FORMAT EXPAND1 $.a[2:]", '*1 *4 #t _ $3 "x" $11 {"b":false}'],
    ["GET k SPACE _ FORMAT EXPAND1 a[5] none", '*2 *1 $12 {"b":_false} *0'],
    ["GET k FORMAT STRING $.a[0]", "$3 [1]"],
    ["GET k FORMAT STRINGS", "-ERR wrong reply format"],
    ["GET none FORMAT EXPAND", "_"],
    ["ARRPOP k FORMAT STRING $.a", "-ERR wrong reply format"],
    [
      "ARRPOP k FORMAT EXPAND .a",
      "-ERR a legacy path (one that does not start with $) works only with FORMAT STRINGS",
    ],
    ["ARRPOP k FORMAT EXPAND $.a", "*1 %1 $1 b #f"],
    ["ARRPOP k FORMAT EXPAND1 $.a 0", "*1 :1"],
    ["ARRPOP k FORMAT STRINGS $.a 0", "*1 $3 0.5"],
  ])
    expect(raw(line), line).toBe(reply);
  const primary = new Session(session.instance, { flags: ClientFlag.Primary });
  primary.call("JSON.ARRPOP", "k", "FORMAT", "EXPAND", "$.a");
  expect(raw("GET k a")).toBe("$11 [true,null]");
});
