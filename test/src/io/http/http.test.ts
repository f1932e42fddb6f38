/** The protocol of the HTTP port. Sections are those of RFC 9112. */
import { expect, test } from "bun:test";
import { answers, head, post, TestHttp, turns } from "./support.ts";

const chunked = "Transfer-Encoding: chunked";

test("pipelined requests are answered in order, wherever the input is cut (9.3.2)", async () => {
  const input = [
    head("GET /1?a=b"),
    post("/2", "body"),
    `${head("POST /3", chunked)}2;name=value\r\nab\r\n1\r\nc\r\n0\r\nTrailer: x\r\n\r\n\r\n`,
    head("GET /4", "Connection: close"),
    head("GET /5"),
  ].join("");
  const http = new TestHttp();
  for (let cut = 0; cut < input.length; cut++) {
    const peer = http.connect();
    const text = (await peer.say(input.slice(0, cut))) + (await peer.say(input.slice(cut)));
    expect(answers(text)).toEqual([
      "200 GET http://a/1?a=b ",
      "200 POST http://a/2 body",
      "200 POST http://a/3 abc",
      "200 GET http://a/4 ",
    ]);
    expect(peer.isClosed).toBe(true);
  }
});

test("a response states its length and the timeout; HEAD and 204 have no body (6.3)", async () => {
  const peer = new TestHttp(({ url }) =>
    url.endsWith("/none") ? new Response(null, { status: 204 }) : new Response("é"),
  ).connect();
  const start = "HTTP/1.1 200 OK\r\ncontent-type: text/plain;charset=utf-8\r\n";
  const end = "Keep-Alive: timeout=10\r\n\r\n";
  expect(await peer.say(head("GET /"))).toBe(`${start}Content-Length: 2\r\n${end}\xc3\xa9`);
  expect(await peer.say(head("HEAD /"))).toBe(start + end);
  expect(await peer.say(head("GET /none"))).toBe(`HTTP/1.1 204 No Content\r\n${end}`);
});

test("HTTP/1.0 needs no Host, and stays open only if it asks for that (9.3)", async () => {
  const peer = new TestHttp().connect();
  expect(await peer.say("GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n")).toContain(
    "Connection: keep-alive",
  );
  expect(answers(await peer.say("GET / HTTP/1.0\r\n\r\n"))).toEqual(["200 GET http://localhost/ "]);
  expect(peer.isClosed).toBe(true);
});

test("routes get the path as it was sent, and the host of an absolute target (3.2)", async () => {
  const peer = new TestHttp(
    ({ url, headers }) => new Response(`${url} ${headers.get("host")} ${headers.get("n")}`),
  ).connect();
  const many = Array.from({ length: 70 }, (_, index) => `N: ${index}`);
  const input = [
    head("GET /del/a/%2e%2e/../b\\c"),
    head("GET http://b:1?c"),
    head("GET /many", ...many),
    head("OPTIONS *"),
  ];
  expect(answers(await peer.say(input.join("")))).toEqual([
    "200 http://a/del/a/%2e%2e/../b\\c a null",
    "200 http://b:1/?c b:1 null",
    `200 http://a/many a ${many.map((_, index) => index).join(", ")}`,
    "200 http://a/ a null",
  ]);
});

test("an offer of HTTP/2 is ignored, as Java's client and curl --http2 make it", async () => {
  const offer = ["Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c", "HTTP2-Settings: AA"];
  const input = [
    head("GET /1", ...offer),
    `${head("POST /2", ...offer, "Content-Length: 2")}ab`,
    `${head("POST /3", ...offer, chunked)}1\r\nc\r\n0\r\n\r\n`,
    head("GET /4"),
  ];
  expect(answers(await new TestHttp().connect().say(input.join("")))).toEqual([
    "200 GET http://a/1 ",
    "200 POST http://a/2 ab",
    "200 POST http://a/3 c",
    "200 GET http://a/4 ",
  ]);
});

test.each([
  ["GET / HTTP/1.1\r\n\r\n", 400, "Host is missing"],
  [head("GET /", "Host: b"), 400, "Host is repeated"],
  ["GET / HTTP/1.1\r\nHost: a/b\r\n\r\n", 400, "Host is invalid"],
  [head("GET /", "Name : value"), 400, "header"],
  [head("GET /", "Name: a", " folded"), 400, "Malformed"],
  [head("POST /", "Content-Length: 1", "Content-Length: 2"), 400, "Content-Length"],
  [head("POST /", "Content-Length: -1"), 400, "Content-Length"],
  [head("POST /", "Content-Length: 1", chunked), 400, "Content-Length"],
  [head("POST /", "Transfer-Encoding: gzip"), 400, "must be chunked"],
  [head("POST /", "Transfer-Encoding: gzip, chunked"), 501, "Transfer-Encoding"],
  [`POST / HTTP/1.0\r\n${chunked}\r\n\r\n`, 400, "HTTP/1.0"],
  [`${head("POST /", chunked)}x\r\n`, 400, "chunk size"],
  [head("POST /", "Expect: more"), 417, "100-continue"],
  [head("GET /\xc3\xa9"), 400, "char in url"],
  [head("CONNECT a:1"), 400, "path"],
  [head(`GET /${"a".repeat(17_000)}`), 431, "16384 bytes"],
  [head("GET /", ...Array(3000).fill("Name: value")), 431, "16384 bytes"],
  ["GET / HTTP/2.0\r\n\r\n", 505, "HTTP/1.1"],
  ["*1\r\n$4\r\nPING\r\n", 400, "Malformed"],
])(
  "bad input %# gets its cause, and nothing after it counts (3.2, 5, 6)",
  async (text, status, cause) => {
    const http = new TestHttp();
    const peer = http.connect();
    const output = await peer.say(head("GET /before") + text + head("GET /after"));
    const [first, second = "", ...others] = answers(output);
    expect([first, second.slice(0, 3), others]).toEqual([
      "200 GET http://a/before ",
      `${status}`,
      [],
    ]);
    expect(JSON.parse(second.slice(4)).error).toContain(cause);
    expect(output).toContain("Connection: close");
    http.pass(6);
    expect(peer.isClosed).toBe(true);
  },
);

test("100 Continue is sent only when a route wants the body", async () => {
  const peer = new TestHttp().connect();
  const expecting = (path: string) =>
    head(`POST ${path}`, "Expect: 100-continue", "Content-Length: 2");
  expect(await peer.say(expecting("/"))).toBe("HTTP/1.1 100 Continue\r\n\r\n");
  expect(answers(await peer.say("ab"))).toEqual(["200 POST http://a/ ab"]);
  expect(answers(await peer.say(expecting("/denied")))).toEqual(["401 denied"]);
});

function eventSource(pieces: number) {
  const state = { pulled: 0, isCancelled: false };
  const source: UnderlyingDefaultSource = {
    pull: (controller) => {
      if (state.pulled++ < pieces) controller.enqueue(Buffer.from("data: 0123456789\n\n"));
    },
    cancel: () => {
      state.isCancelled = true;
    },
  };
  const headers = { "Content-Type": "text/event-stream" };
  const http = new TestHttp(
    () => new Response(new ReadableStream(source, { highWaterMark: 0 }), { headers }),
  );
  return { state, http, peer: http.connect() };
}

test("an event stream is never idle, and is cancelled when the peer leaves", async () => {
  const { state, http, peer } = eventSource(2);
  expect(answers(await peer.say(head("GET /")))).toEqual([
    `200 ${"12\r\ndata: 0123456789\n\n\r\n".repeat(2)}`,
  ]);
  http.pass(100);
  expect([peer.isClosed, state.isCancelled]).toEqual([false, false]);
  peer.end();
  await turns();
  expect(state.isCancelled).toBe(true);
});

test("an event stream has no chunks for HTTP/1.0, and no body for HEAD", async () => {
  expect(answers(await eventSource(1).peer.say("GET / HTTP/1.0\r\n\r\n"))).toEqual([
    "200 data: 0123456789\n\n",
  ]);
  const { state, peer } = eventSource(1);
  expect(answers(await peer.say(head("HEAD /")))).toEqual(["200 "]);
  expect(state).toEqual({ pulled: 0, isCancelled: true });
});

test("an event stream is read only as fast as the peer reads, and ends if that stops", async () => {
  const { state, http, peer } = eventSource(1000);
  peer.room = 0;
  await peer.say(head("GET /"));
  expect(state.pulled).toBe(0);
  peer.makeRoom(1000);
  await turns();
  expect(state.pulled).toBeWithin(30, 50);
  http.pass(11);
  await turns();
  expect([peer.isClosed, state.isCancelled]).toEqual([true, true]);
});

test("a stream that ends keeps the connection, and one that fails closes it without a last chunk", async () => {
  const headers = { "Content-Type": "text/event-stream" };
  const peer = new TestHttp(({ url }) => {
    const pull = (controller: ReadableStreamDefaultController) =>
      url.endsWith("/fail") ? controller.error(new Error("lost")) : controller.close();
    return new Response(new ReadableStream({ pull }), { headers });
  }).connect();
  expect(answers(await peer.say(head("GET /") + head("GET /fail")))).toEqual([
    "200 0\r\n\r\n",
    "200 ",
  ]);
  expect(peer.isClosed).toBe(true);
});
