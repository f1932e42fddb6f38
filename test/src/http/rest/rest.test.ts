/** The routes, commands in the URL, and what is not served. */
import { expect, test } from "bun:test";
import { RestNode } from "./support.ts";

const ok = '200 {"result":"OK"}';

test("without http-rest no path is a command, and with it the other routes stay", async () => {
  const rest = new RestNode();
  const others = async () => [
    await rest.ask("/"),
    await rest.ask("/healthz"),
    await rest.post("/metrics", "x"),
    await rest.post("/readyz", "x"),
  ];
  const withRest = await others();
  expect(await rest.ask("/ping")).toBe('200 {"result":"PONG"}');
  rest.must("CONFIG SET http-rest no");
  expect(withRest).toEqual(await others());
  expect(withRest[0]).toStartWith("404 Not found.");
  expect(await rest.ask("/ping")).toBe(withRest[0]!);
  expect(await rest.post("/", ["PING"])).toBe(withRest[0]!);
  expect(await rest.ask("/ping", { method: "DELETE" })).toBe(withRest[0]!);
});

test("the arguments are the path, then the body, then the query", async () => {
  const rest = new RestNode();
  expect(await rest.post("/SET/k?EX=100&NX&_token=any", '{"a":1}')).toBe(ok);
  expect([rest.say("GET k"), rest.say("TTL k")]).toEqual(['$7\r\n{"a":1}\r\n', ":100\r\n"]);
  expect(await rest.ask("/rpush/l/a%2Fb/+/%ff%00//%C3%A4?x+y=1%26=2&z=")).toBe('200 {"result":8}');
  expect(
    rest
      .say("LRANGE l 0 -1")
      .split("\r\n")
      .filter((_, at) => at > 0 && at % 2 === 0),
  ).toEqual(["a/b", "+", "\xff\0", "", "\xc3\xa4", "x y", "1&=2", "z"]);
  expect(await rest.ask("/set/b", { method: "PUT", body: new Uint8Array([0xfe, 0]) })).toBe(ok);
  expect(rest.say("GET b")).toBe("$2\r\n\xfe\0\r\n");
  expect(await rest.post("/strlen/b", "")).toBe('200 {"result":2}');
  expect(await rest.ask("/get/100%")).toMatch(/^400 .*two hexadecimal digits/);
});

test("HEAD has the status of GET, and other methods get 405", async () => {
  const rest = new RestNode();
  expect(await rest.ask("/ping", { method: "HEAD" })).toBe("200 ");
  expect(await rest.ask("/get", { method: "HEAD" })).toBe("400 ");
  for (const method of ["DELETE", "PATCH", "OPTIONS"]) {
    const { status, headers } = await rest.fetch("/set/k/v", { method });
    expect([status, headers.get("allow")]).toEqual([405, "GET, HEAD, POST, PUT"]);
  }
  expect(rest.say("DBSIZE")).toBe(":0\r\n");
});

test("an error is 400 for one command, and an element in a pipeline", async () => {
  const rest = new RestNode();
  expect(await rest.post("/", ["GET"])).toBe(
    `400 {"error":"ERR wrong number of arguments for 'get' command"}`,
  );
  expect(await rest.ask("/post/1")).toBe(`400 {"error":"ERR unknown command 'post'"}`);
  const body = [["SET", "k", "v"], ["INCR", "k"], ["SELECT", 1], ["GET", "k"], ["NOSUCH"]];
  expect(await (await rest.fetch("/pipeline", { body })).json()).toEqual([
    { result: "OK" },
    { error: "ERR value is not an integer or out of range" },
    { error: expect.stringContaining("'select' is not served over REST") },
    { result: "v" },
    { error: expect.stringContaining("unknown command 'NOSUCH'") },
  ]);
});

test("a transaction runs whole or not at all", async () => {
  const rest = new RestNode();
  const set = ["SET", "k", "v"];
  expect(await rest.post("/multi-exec", [set, ["GET"]])).toMatch(/^400 .*wrong number/);
  expect(await rest.post("/multi-exec", [set, ["EXEC"], set])).toMatch(/^400 .*not served/);
  for (const rule of ["-exec", "+exec -multi"]) {
    rest.must(`ACL SETUSER default ${rule}`);
    expect(await rest.post("/multi-exec", [set])).toMatch(/^400 .*no permissions to run/);
  }
  expect(await rest.ask("/exists/k")).toBe('200 {"result":0}');
  rest.must("ACL SETUSER default +multi");
  expect(await rest.post("/multi-exec", [set, ["INCR", "k"], ["GET", "k"]])).toBe(
    '200 [{"result":"OK"},{"error":"ERR value is not an integer or out of range"},{"result":"v"}]',
  );
});

test("commands that block or need a connection are refused with the cause", async () => {
  const rest = new RestNode();
  const lines = `select 1,watch k,MULTI,auth x,hello 3,reset,quit,client REPLY off,client tracking on,
    client setname a,subscribe a,ssubscribe a,monitor,sync,psync ? -1,replconf ack 0,script debug yes,
    blpop l 0,wait 1 0,readonly,xread count 1 BLOCK 0 streams s $,xreadgroup group streams c block 0 streams s >`;
  for (const line of lines.split(/,\s*/)) {
    const answer = await rest.post("/", line.split(" "));
    expect(`${line}: ${answer}`).toMatch(/: 400 .*is not served over REST: \w/);
  }
  expect(await rest.ask("/xread/streams/block/0")).toBe('200 {"result":null}');
  expect(await rest.ask("/xreadgroup/group/block/block/streams/s/>")).toContain("NOGROUP");
});

test("a renamed command is judged by what it does", async () => {
  const rest = new RestNode();
  rest.node.commands.rename("select", "choose");
  expect(await rest.ask("/choose/1")).toContain("'select' is not served");
});

test("http-rest-max-commands refuses the one too many", async () => {
  const rest = new RestNode("http-rest-max-commands 2");
  const incr = ["INCR", "n"];
  for (const path of ["/pipeline", "/multi-exec"]) {
    expect(await rest.post(path, [incr, incr])).toStartWith("200");
    expect(await rest.post(path, [incr, incr, incr])).toMatch(/^413 .*3 commands.*commands is 2/);
  }
  expect(rest.say("GET n")).toBe("$1\r\n4\r\n");
});

test("each write has a new sync token, and responses are not cached", async () => {
  const rest = new RestNode();
  const write = () =>
    rest.fetch("/incr/n", { headers: { "upstash-sync-token": "of another node" } });
  const responses = await Promise.all([write(), write(), write()]);
  expect(new Set(responses.map(({ headers }) => headers.get("upstash-sync-token"))).size).toBe(3);
  expect(responses[0].headers.get("cache-control")).toBe("no-store");
});
