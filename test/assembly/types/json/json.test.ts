/** Each JSON command, with the behaviour that the documentation of Redis describes. */
import { expect } from "bun:test";
import { Client, ClientFlag, LoadStatus, Notify } from "../../../../assembly/abi.ts";
import { Setting } from "../../../../assembly/settings.ts";
import { decode, encode, Session } from "../../../support/engine/harness.ts";
import { header, loadAll, NOW, takeSnapshotBytes } from "../../../support/engine/rdb.ts";
import { testEngines } from "../../../support/engine/transcript.ts";
import { entry } from "../../../support/engine/unit-module.ts";
import { testLines } from "./transcript.ts";

testLines(
  "SET replaces, adds a member, and keeps order and expiry",
  `
  set k $.a 1 => ERR new objects must be created at the root
  set k $ {} XX => nil
  set k $ {"z":1,"l":[0],"o":{"z":2}} NX => OK
  set k $ 1 NX => nil
  EXPIRE k 50 => :1
  set k $.n 1 XX => nil
  set k n 1 NX => OK
  set k $..z [] => OK
  set k $.x.y 1 => nil
  set k $.n.y 1 => nil
  set k $..y 1 => ERR wrong static path
  set k $.l[1] 1 => ERR index out of bounds
  set k $.l[-1] 7 => OK
  set k $.o["a·b"] 3.0 => OK
  get k => {"z":[],"l":[7],"o":{"z":[],"a b":3.0},"n":1}
  set k . 5 NX XX => ERR syntax error
  set k . [0.5] FPHA FP16 => ERR arrays of short floats (FPHA) are not supported
  set k . 5 => OK
  TTL k => :50
  TYPE k => ReJSON-RL
  SCAN 0 TYPE ReJSON-RL COUNT 100000 => (0 (k))
  SET k text => OK
  set k $ 1 => WRONGTYPE Operation against a key holding the wrong kind of value`,
);

testLines(
  "GET and MGET with both kinds of paths",
  `
  set k $ {"a":[1,{}],"b":{"a":2}} => OK
  get k ..a => [1,{}]
  get k $..a => [[1,{}],2]
  get k $.x => []
  get k .x => ERR Path does not exist
  get k b a[0] => {"b":{"a":2},"a[0]":1}
  get k b x => ERR Path does not exist
  get k b x $.a[0] => {"b":[{"a":2}],"x":[],"$.a[0]":[1]}
  get k INDENT - NEWLINE / NOESCAPE SPACE _ => {/-"a":_[/--1,/--{}/-],/-"b":_{/--"a":_2/-}/}
  get k $.b a[0] $.b $.b => {"$.b":[{"a":2}],"a[0]":[1]}
  get k b b => {"b":{"a":2}}
  get none $ => nil
  SET text v => OK
  set l $ [] => OK
  mget k l none text $.b => ([{"a":2}] [] nil nil)
  mget k l .b => ({"a":2} nil)`,
);

testLines(
  "MSET applies its triples in order, or none",
  `
  mset b $ {} a $ [1] b $.x {} b $.x.y 2 => OK
  mset a $ 5 c $ 1 b $.no.y 1 => ERR Path does not exist
  mset a $[0] 5 c $.x 1 => ERR new objects must be created at the root
  mset a $ 5 b $ { => ERR invalid JSON: expected a name in quotes at byte 2
  mset a $ 5 b => ERR wrong number of arguments for 'json.mset' command
  mget a b c . => ([1] {"x":{"y":2}} nil)`,
);

testLines(
  "MERGE",
  `
  merge k $ {"a":{"a":1,"b":2},"l":[1],"c":3} => OK
  merge k $ {"n":{"x":null},"c":null,"l":[null],"a":{"b":4}} => OK
  merge k $.m 5 => OK
  merge k $..a {} => ERR an object cannot be merged into matches that contain each other
  get k => {"a":{"a":1,"b":4},"l":[null],"n":{},"m":5}`,
);

testLines(
  "DEL and CLEAR",
  `
  set k $ {"a":{"a":[1]},"f":0.5,"z":0,"s":"x","e":[]} => OK
  clear k $..* => :2
  get k => {"a":{},"f":0,"z":0,"s":"x","e":[]}
  del k .x => :0
  forget k $["a","a","s"] => :2
  del k $.* => :3
  EXISTS k => :0
  del k => :0
  clear k => ERR could not perform this operation on a key that doesn't exist
  set k $ [[1],[1,2]] => OK
  del k $..[0] => :2
  get k => [[2]]
  clear k => :1
  del k $.* => :0
  del k => :1`,
);

testLines(
  "numbers keep their kind, and change all or none",
  `
  set k $ [3,3.0,"x",9007199254740993] => OK
  numincrby k $.* 2 => [5,5.0,null,9007199254740995]
  nummultby k $.* 2000 => ERR numeric overflow
  nummultby k $.* 1e300 => ERR result is not a number
  numincrby k $.* 9223372036854775800 => ERR numeric overflow
  numpowby k $[0,1] 3 => [125,125.0]
  numpowby k [0] 10 => ERR numeric overflow
  numpowby k [0] -1 => 0.008
  nummultby k [0:3] 2 => 250.0
  numincrby k [2] 1 => WRONGTYPE wrong type of path value - expected a number
  numincrby k [9] 1 => ERR Path does not exist
  numincrby k $[9] 1 => []
  numincrby k $[0] "1" => ERR the value is not a number
  get k => [0.016,250.0,"x",9007199254740995]
  set k $ -2 => OK
  numpowby k . 63 => -9223372036854775808
  nummultby k . -1 => ERR numeric overflow
  numincrby none $ 1 => ERR could not perform this operation on a key that doesn't exist`,
);

testLines(
  "strings and booleans",
  `
  set k $ ["é",true] => OK
  strappend k $.* "\\n" => (:3 nil)
  strappend k [0] 5 => ERR the value is not a JSON string
  strlen k $.* => (:3 nil)
  strlen k => WRONGTYPE wrong type of path value - expected string
  strlen none => nil
  strlen none $ => ERR could not perform this operation on a key that doesn't exist
  toggle k $.* => (nil :0)
  toggle k [1] => true
  toggle k [0] => WRONGTYPE wrong type of path value - expected boolean
  set k $ "" => OK
  strappend k "ab" => :2`,
);

testLines(
  "arrays",
  `
  set k $ {"a":[1,2.0,{"x":1,"y":2},1],"b":[],"c":0} => OK
  arrindex k $.* 1 => (:0 :-1 nil)
  arrindex k a 1 1 => :3
  arrindex k a 1 1 -1 => :-1
  arrindex k a 1 99 => :3
  arrindex k a 2 => :-1
  arrindex k a {"y":2,"x":1} -99 99 => :2
  arrinsert k $.* 1 5 => ERR index out of bounds
  arrinsert k a -1 5 6 => :6
  arrinsert k a x 5 => ERR value is not an integer or out of range
  arrpop k $.* => (1 nil nil)
  arrpop k a -99 => 1
  arrpop k b => nil
  arrappend k .* 7 => :1
  arrtrim k a 2 -2 => :2
  get k => {"a":[5,6],"b":[7],"c":0}
  arrtrim k $.* 1 99 => (:1 :0 nil)
  arrlen k $.* => (:1 :0 nil)
  arrlen k => WRONGTYPE wrong type of path value - expected array
  arrlen k x => ERR Path does not exist
  arrlen none => nil
  arrpop none => ERR could not perform this operation on a key that doesn't exist`,
);

testLines(
  "descriptions",
  `
  set k $ {"n":null,"b":false,"i":1,"f":1.5,"s":"x","a":[2],"o":{}} => OK
  type k $.* => (null boolean integer number string array object)
  type k => object
  type k x => nil
  type none $ => nil
  objkeys k => (n b i f s a o)
  objkeys k $["o","i"] => (() nil)
  objkeys k x => nil
  objlen k $ => (:7)
  objlen k i => WRONGTYPE wrong type of path value - expected object
  objlen none => nil
  objlen k . more => ERR syntax error
  resp k => ({ n nil b false i :1 f 1.5 s x a ([ :2) o ({))
  resp k $.i => (:1)
  resp none => nil
  debug memory k $["i","s"] => (:1 :2)
  debug memory none => :0
  debug memory none $ => ()`,
);

testLines(
  "an error in a transaction replaces only its own reply",
  `
  MULTI => OK
  set k $ [[1],[]] => QUEUED
  arrinsert k $.* 1 0 => QUEUED
  arrappend k .* 2 => QUEUED
  EXEC => (OK ERR index out of bounds :1)`,
);

testEngines("RESP3 has numbers as numbers, and types in one more array", (session) => {
  session.engine.setClientWord(session.handle, Client.Protocol, 3);
  session.call("JSON.SET", "k", "$", "[1,0.5,null]");
  expect(session.feed(encode(["JSON.NUMINCRBY", "k", "$.*", "1"])).raw()).toBe(
    "*3\r\n:2\r\n,1.5\r\n_\r\n",
  );
  expect(session.call("JSON.NUMMULTBY", "k", "[0]", 2)).toEqual([4]);
  expect(session.call("JSON.TYPE", "k", "$")).toEqual([["array"]]);
  expect(session.call("JSON.TYPE", "k")).toEqual(["array"]);
  expect(session.call("JSON.TYPE", "none")).toEqual([null]);
  expect(session.call("JSON.GET", "k")).toBe("[4,1.5,null]");
});

const item = { n: 2, s: "x", b: true, l: [1, 2] };
const items = JSON.stringify(Array(400).fill(item));
const writes = [
  `set k $ [${items},${items}]`,
  `set k $[0].new ${items}`,
  `mset k $..n 300 k $[0].x ${items}`,
  'merge k $.* {"more":[1,2,3,4,5,6,7,8]}',
  "del k $..n",
  "del k",
  "clear k $..l",
  "toggle k $..b",
  "numincrby k $..n 0.1",
  "nummultby k $..n 1000",
  "numpowby k $..n 60",
  'strappend k $..s "longer"',
  "arrappend k $..l 1 2 3 4",
  "arrinsert k $..l 1 0.5",
  "arrpop k $..l",
  "arrtrim k $..l 1 1",
].map((line) => `json.${line}`.split(" "));

testEngines(
  "each write reaches the journal, subscribers, WATCH and a running snapshot",
  (session) => {
    const { engine } = session;
    const watcher = new Session(session.instance);
    engine.setSetting(Setting.Journal, 1);
    engine.setSetting(Setting.NotifyEvents, Notify.Module);
    session.call("JSON.SET", "k", "$", items);
    for (const write of writes) {
      session.journalText();
      watcher.call("WATCH", "k");
      engine.snapshot.begin(header, NOW);
      session.events.length = 0;
      session.call("JSON.ARRAPPEND", "k", "$.none", 1);
      session.call(...write);
      expect(decode(session.journalText()).filter(([name]) => name !== "SELECT")).toEqual([write]);
      expect(session.events).toEqual([`${write[0]} 0:k`]);
      expect([watcher.call("MULTI"), watcher.call("EXEC")]).toEqual(["OK", null]);
      const parts = [];
      while (engine.snapshot.next(100_000)) parts.push(takeSnapshotBytes(engine));
      parts.push(takeSnapshotBytes(engine));
      engine.snapshot.end();
      expect(loadAll(engine, Buffer.concat(parts))).toBe(LoadStatus.Done);
      expect(session.call("JSON.GET", "k")).toBe(items);
    }
  },
);

testEngines("whichever allocation fails, a write happens whole or not at all", (session) => {
  const limit = entry(session.instance.build, "limitMemoryChecks");
  const outcome = (write, checks) => {
    session.call("JSON.SET", "k", "$", items);
    limit(checks);
    const reply = session.call(...write);
    limit(-1);
    return [reply.error?.slice(0, 3), session.call("JSON.GET", "k")];
  };
  const usedMemory = () => [session.call("DEL", "k"), session.engine.usedMemory][1];
  for (const write of writes) {
    const whole = outcome(write, -1);
    const before = usedMemory();
    const outcomes = Array.from({ length: 25 }, (_, checks) => outcome(write, checks));
    for (const each of outcomes) expect([whole, ["OOM", items]]).toContainEqual(each);
    expect(outcomes.at(-1)).toEqual([undefined, whole[1]]);
    // Only this build counts its checks.
    if (session.instance.name.includes("verify") && write.length > 2)
      expect(outcomes[1][0]).toBe("OOM");
    expect(usedMemory()).toBe(before);
  }
});

testEngines("no write nests a document deeper than 128", (session) => {
  const nested = (depth, inner = "") => "[".repeat(depth) + inner + "]".repeat(depth);
  const refusal = { error: "ERR recursion limit exceeded" };
  expect(session.call("JSON.SET", "k", "$", nested(129))).toEqual(refusal);
  for (const [name, path] of [
    ["SET", "$[0][0]"],
    ["MSET", "$[1].a"],
    ["ARRAPPEND", "$[0]"],
    ["MERGE", "$[0][0]"],
  ]) {
    session.call("JSON.SET", "k", "$", "[[0],{}]");
    expect(session.call(`JSON.${name}`, "k", path, `{"a":${nested(126)}}`)).toEqual(refusal);
    expect(session.call(`JSON.${name}`, "k", path, `{"a":${nested(125)}}`).error).toBeUndefined();
  }
});

testEngines("what would explode is refused, and changes nothing", (session) => {
  const deep = `${"[".repeat(100)}${"]".repeat(100)}`;
  const long = JSON.stringify("x".repeat(1 << 20));
  session.call("JSON.SET", "k", "$", deep);
  for (const path of [
    `$${"..*".repeat(9)}`,
    `$${"[0,0]".repeat(60)}.a`,
    "$..[?@..[?@..[?@..[?@..a]]]]",
  ])
    expect(session.call("JSON.DEL", "k", path).error).toContain("too many");
  expect(session.call("JSON.ARRAPPEND", "k", "$..*", long).error).toContain("limited to 64 MB");
  expect(session.call("JSON.GET", "k", "INDENT", long).error).toContain("too long");
  expect(session.call("JSON.GET", "k")).toBe(deep);
});

testEngines("a replica applies what its primary has accepted", (session) => {
  const primary = new Session(session.instance, { flags: ClientFlag.Primary });
  const costly = ["JSON.SET", "k", `$${"[0,0]".repeat(20)}`, "2"];
  session.call("JSON.SET", "k", "$", `${"[".repeat(20)}1${"]".repeat(20)}`);
  expect(session.call(...costly).error).toContain("too many");
  primary.call(...costly);
  expect(session.call("JSON.GET", "k")).toContain("[2]");
  primary.call("JSON.MSET", "k", "$.a.b", "1", "k", "$[5]", "1", "other", "$", "1");
  expect(session.call("JSON.GET", "other")).toBe("1");
});

testEngines("an element stays if its reply is above the client's limit", (session) => {
  session.call("JSON.SET", "k", "$", `["${"x".repeat(2 << 20)}"]`);
  session.instance.build.guard.room = () => 0;
  expect(session.call("JSON.ARRPOP", "k")).toHaveProperty("error");
  expect(session.call("JSON.ARRLEN", "k")).toBe(1);
});

testEngines("neither repeated keys nor short arrays escape the bound of work", (session) => {
  const zeros = (count) => Array(count).fill(0);
  session.call(
    "JSON.SET",
    "k",
    "$",
    JSON.stringify({ a: zeros(255), b: zeros(254), c: zeros(20_000), s: "x".repeat(100_000) }),
  );
  expect(session.call("JSON.GET", "k", "$.c[?$.a==$.b]").error).toContain("too many");
  // Each comparison of the strings is 6250 steps, and alone they are allowed.
  const path = "$.a[?$.s<$.s]";
  expect(session.call("JSON.MGET", "k", path)).toEqual(["[]"]);
  expect(session.call("JSON.MGET", ...Array(60).fill("k"), path).error).toContain("too many");
});

testEngines("a filter asks only once whether a path from the root has matches", (session) => {
  const zeros = Array(4000).fill(0);
  session.call("JSON.SET", "k", "$", JSON.stringify({ items: zeros, flags: zeros }));
  expect(session.call("JSON.GET", "k", "$.items[?$.flags[*]]")).toBe(JSON.stringify(zeros));
});
