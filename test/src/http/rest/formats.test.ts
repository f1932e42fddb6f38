import { expect, test } from "bun:test";
import { decode, encode } from "@msgpack/msgpack";
import { latin1, latin1Text } from "../../../../src/base/bytes/bytes.ts";
import { RestNode } from "./support.ts";

const base64 = { "upstash-encoding": "base64" };
const resp2 = { "upstash-response-format": "resp2" };
const nested = ["EVAL", "return {1,'a',{redis.status_reply('OK'),false},{err='E x'}}", 0];

test("JSON has all digits of an integer, and U+FFFD for what is not UTF-8", async () => {
  const rest = new RestNode();
  expect(await rest.ask("/incrby/n/9007199254740993")).toBe('200 {"result":9007199254740993}');
  expect(await rest.ask("/echo/%EF%BB%BF%C3%A4%22%0A%FF")).toBe(
    '200 {"result":"\ufeffä\\"\\n\ufffd"}',
  );
  expect(await rest.post("/", nested)).toBe('200 {"result":[1,"a",["OK",null],{"error":"E x"}]}');
});

test("base64 covers every string but errors and the status OK as a whole reply", async () => {
  const rest = new RestNode();
  const body = [["SET", "k", "OK"], ["GET", "k"], ["TYPE", "k"], nested];
  for (const path of ["/pipeline", "/multi-exec"]) {
    expect(await rest.post(path, body, base64)).toBe(
      '200 [{"result":"OK"},{"result":"T0s="},{"result":"c3RyaW5n"},{"result":[1,"YQ==",["T0s=",null],{"error":"E x"}]}]',
    );
  }
  expect(await rest.ask("/echo/%ff%00", { headers: base64 })).toBe('200 {"result":"/wA="}');
  expect(await rest.ask("/incr/k", { headers: base64 })).toStartWith('400 {"error":"ERR value');
});

test("resp2 has the bytes that a client of the usual port gets", async () => {
  const rest = new RestNode();
  rest.must('SET b "\\xff\\r\\n"');
  const lines = ["PING", "GET b", "MGET b none", "LPOP none 2", "INCR b", "STRLEN b", "KEYS none"];
  const body = lines.map((line) => line.split(" "));
  const response = await rest.fetch("/pipeline", { body, headers: resp2 });
  expect(response.headers.get("content-type")).toBe("application/octet-stream");
  expect(latin1Text(await response.bytes())).toBe(lines.map((line) => rest.say(line)).join(""));
  expect(await rest.ask("/incr/b", { headers: resp2 })).toBe(`400 ${rest.say("INCR b")}`);
});

test("formats that do not exist or do not fit are refused before anything runs", async () => {
  const rest = new RestNode();
  const wrong = [
    { ...base64, ...resp2 },
    { "upstash-encoding": "hex" },
    { "upstash-response-format": "xml" },
  ];
  for (const headers of wrong) expect(await rest.status("/incr/n", headers)).toBe(400);
  expect(await rest.post("/multi-exec", [["INCR", "n"]], resp2)).toMatch(/^400 {"error.*resp2/);
  expect(rest.say("DBSIZE")).toBe(":0\r\n");
});

test("MessagePack has values as bin, and integers as integers", async () => {
  const rest = new RestNode();
  const type = "application/msgpack";
  const value = Uint8Array.from({ length: 256 }, (_, at) => at);
  const commands = [["SET", "k", value], ["GET", "k"], ["INCRBY", "n", "9007199254740993"], nested];
  const headers = { "content-type": type };
  const response = await rest.fetch("/pipeline", { body: encode(commands), headers });
  expect(response.headers.get("content-type")).toBe(type);
  expect(decode(await response.bytes(), { useBigInt64: true })).toEqual([
    { result: "OK" },
    { result: value },
    { result: 9007199254740993n },
    { result: [1, latin1("a"), ["OK", null], { error: "E x" }] },
  ]);
  const failed = await rest.fetch("/incr/k", { headers: { accept: `text/plain, ${type}` } });
  expect([failed.status, decode(await failed.bytes())]).toEqual([
    400,
    { error: expect.any(String) },
  ]);
  for (const accept of ["application/json", `${type};q=0, */*`])
    expect(await rest.post("/", encode(["PING"]), { ...headers, accept })).toContain('"PONG"');
});
