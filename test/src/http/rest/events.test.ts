import { expect, test } from "bun:test";
import { utf8Text } from "../../../../src/base/bytes/bytes.ts";
import { restEventBytesMax } from "../../../../src/base/limits.ts";
import { nextTurn, RestNode } from "./support.ts";

async function open(rest: RestNode, path: string) {
  const response = await rest.fetch(path, {
    body: "[]",
    headers: { "upstash-encoding": "base64" },
  });
  expect(response.headers.get("content-type")).toBe("text/event-stream");
  const reader = response.body!.getReader();
  const next = async () => {
    const { value } = await reader.read();
    return value === undefined ? "end" : utf8Text(value);
  };
  return { first: await next(), next, cancel: () => reader.cancel() };
}

test("subscriptions are events until the peer leaves", async () => {
  const rest = new RestNode();
  const channels = await open(rest, "/subscribe/a%2Fb/c");
  const patterns = await open(rest, "/PSUBSCRIBE/a*");
  expect(channels.first).toBe("data: subscribe,a/b,1\n\ndata: subscribe,c,2\n\n");
  expect(patterns.first).toBe("data: psubscribe,a*,1\n\n");
  expect(await rest.ask("/publish/a%2Fb/%C3%A4,1")).toBe('200 {"result":2}');
  expect(await channels.next()).toBe("data: message,a/b,ä,1\n\n");
  expect(await patterns.next()).toBe("data: pmessage,a*,a/b,ä,1\n\n");
  rest.runTimers();
  expect(await channels.next()).toBe(": keep-alive\n\n");
  await Promise.all([channels.cancel(), patterns.cancel()]);
  await nextTurn();
  expect(rest.say("PUBLISH a/b x")).toBe(":0\r\n");
});

test("short events that have piled up arrive whole, in portions that end with an event", async () => {
  const rest = new RestNode();
  const { next } = await open(rest, "/subscribe/c");
  const texts = Array.from({ length: 1000 }, (_, at) => String(at).padEnd(200, "x"));
  for (const text of texts) rest.must(`PUBLISH c ${text}`);
  const expected = texts.map((text) => `data: message,c,${text}\n\n`).join("");
  let received = "";
  while (received.length < expected.length) {
    const portion = await next();
    expect(portion).toEndWith("\n\n");
    expect(portion.length).toBeLessThan(100_000);
    received += portion;
  }
  expect(received).toBe(expected);
});

test("line breaks cannot forge an event", async () => {
  const rest = new RestNode();
  const { next } = await open(rest, "/psubscribe/*");
  await rest.post("/", ["PUBLISH", "c\rd", "x\n\ndata: message,c,forged"]);
  expect(await next()).toBe('data: pmessage,*,"c\\rd","x\\n\\ndata: message,c,forged"\n\n');
  await rest.post("/", ["PUBLISH", "c", '{\r\n"a":1\n}']);
  expect(await next()).toBe('data: pmessage,*,c,{  "a":1 }\n\n');
});

test("/monitor shows the commands of others with their peer", async () => {
  const rest = new RestNode();
  const { first, next } = await open(rest, "/monitor");
  await rest.ask("/get/k");
  expect(first).toBe('data: "OK"\n\n');
  expect(await next()).toMatch(/^data: \d+\.\d+ \[0 127.0.0.1:5002\] "get" "k"\n\n$/);
});

test("a stream that is refused is an error with a status", async () => {
  const rest = new RestNode();
  rest.must("ACL SETUSER default resetchannels");
  expect(await rest.ask("/subscribe/c")).toMatch(/^400 {"error":"NOPERM/);
  expect(await rest.ask("/subscribe")).toMatch(/^400 .*wrong number/);
  expect(await rest.ask("/monitor", { method: "HEAD" })).toBe("400 ");
  await nextTurn();
  expect(rest.clientCount).toBe(0);
});

test("a stream ends with its token, and with http-rest", async () => {
  for (const change of ["http-rest-read-only-token other", "http-rest no"]) {
    const rest = new RestNode("http-rest-read-only-token ro");
    const busy = await open(rest, "/subscribe/a?_token=ro");
    const quiet = await open(rest, "/subscribe/b?_token=ro");
    const read = busy.next();
    rest.must(`CONFIG SET ${change}`);
    rest.must("PUBLISH a secret");
    expect(await read).toBe("end");
    rest.runTimers();
    expect(await quiet.next()).toBe("end");
  }
});

test("a stream that is not read ends when its backlog is full", async () => {
  const rest = new RestNode();
  const { next } = await open(rest, "/subscribe/c");
  const publish = () => rest.post("/publish/c", "x".repeat(restEventBytesMax / 2));
  // The stream itself takes the first one.
  await publish();
  await publish();
  expect(rest.say("CLIENT LIST TYPE pubsub")).toMatch(/ omem=41943\d\d /);
  await publish();
  await next();
  expect(await next()).toBe("end");
});
