/** The limits of the HTTP port. */
import { expect, test } from "bun:test";
import { httpHeldBytesMax, httpSpareConnectionsMax } from "../../../../src/base/limits.ts";
import { answers, head, post, TestHttp, turns } from "./support.ts";

const statusOf = (text: string) => answers(text).map((each) => each.slice(0, 3));
const inChunks = (body: string) =>
  `${head("POST /", "Transfer-Encoding: chunked")}${body.length.toString(16)}\r\n${body}\r\n0\r\n\r\n`;

test.each([
  [["http-max-body-size", "100000"], 100_000, "http-max-body-size"],
  [["http-rest", "no"], 4096, "without http-rest"],
])("with %p, a body may have %d bytes and not one more", async (words, bytesMax, cause) => {
  const http = new TestHttp();
  http.configuration.set(words);
  const body = "0123456".repeat(bytesMax).slice(0, bytesMax);
  for (const encode of [(text: string) => post("/", text), inChunks]) {
    const peer = http.connect();
    expect(answers(await peer.say(encode(body)))).toEqual([`200 POST http://a/ ${body}`]);
    expect(await peer.say(encode(`${body}x`))).toMatch(
      new RegExp(`^HTTP/1.1 413 .*${bytesMax} bytes.*${cause}`, "s"),
    );
    // A peer that reads only after it has sent everything must not be reset.
    const eager = http.connect();
    expect(statusOf(await eager.say(encode(body.repeat(30))))).toEqual(["413"]);
    expect([eager.unread, eager.isClosed, eager.connection.heldBytes]).toEqual(["", false, 0]);
  }
});

test("without REST, only the calls of a dashboard that is on may have long bodies", async () => {
  const http = new TestHttp();
  const status = async (path: string) =>
    statusOf(await http.connect().say(post(path, "x".repeat(5000))));
  http.configuration.set(["http-rest", "no"]);
  expect(await status("/dashboard/api/run")).toEqual(["413"]);
  http.configuration.set(["http-dashboard", "yes"]);
  expect([await status("/dashboard/api/run"), await status("/")]).toEqual([["200"], ["413"]]);
});

test("a long body is not read before its route asks for it", async () => {
  const decision = Promise.withResolvers<Response>();
  const http = new TestHttp(() => decision.promise);
  const body = "x".repeat(1_000_000);
  const peers = [post("/", body), inChunks(body)].map((text) => ({ text, peer: http.connect() }));
  for (const { text, peer } of peers) {
    await peer.say(text);
    expect(peer.unread.length).toBeGreaterThan(900_000);
    expect(peer.connection.heldBytes).toBeLessThan(40_000);
  }
  decision.resolve(new Response(null, { status: 401 }));
  for (const { peer } of peers) expect(statusOf(await peer.say())).toEqual(["401"]);
});

test("a route learns that a body will not come", async () => {
  const errors: string[] = [];
  const peer = new TestHttp(async (request) => {
    await request.bytes().catch((error) => errors.push(error.name));
    return new Response();
  }).connect();
  await peer.say(post("/", "x".repeat(50_000)).slice(0, -1));
  peer.end();
  await turns();
  expect(errors).toEqual(["AbortError"]);
});

test("responses that nobody reads stop long bodies first, and never health checks", async () => {
  const large = new Uint8Array(httpHeldBytesMax / 8 + 1);
  const http = new TestHttp(({ url }) => new Response(url.endsWith("/large") ? large : ""));
  const stall = async () => {
    for (let count = 0; count < 8; count++)
      await Object.assign(http.connect(), { room: 0 }).say(head("GET /large"));
  };
  const statuses = async () => {
    const requests = [post("/", "x".repeat(20_000)), post("/", "x"), head("GET /healthz")];
    return statusOf((await Promise.all(requests.map((each) => http.connect().say(each)))).join(""));
  };
  await stall();
  expect(await statuses()).toEqual(["503", "200", "200"]);
  await stall();
  expect(await statuses()).toEqual(["503", "503", "200"]);
  http.pass(11);
  expect(await statuses()).toEqual(["200", "200", "200"]);
});

test("an idle peer is closed silently, and a slow one with 408", async () => {
  const http = new TestHttp();
  const [silent, idle, slowHead, slowBody, steady] = Array.from({ length: 5 }, () =>
    http.connect(),
  );
  await idle.say(head("GET /"));
  await slowHead.say("GET /");
  await slowBody.say(head("POST /", "Content-Length: 100000"));
  await steady.say(head("POST /", "Content-Length: 100000"));
  let slowOutput = "";
  let steadyOutput = "";
  for (let second = 0; second < 25; second++) {
    expect(idle.isClosed).toBe(second > 10);
    http.pass(1);
    slowOutput += (await slowHead.say("x")) + (await slowBody.say("x"));
    steadyOutput += await steady.say("x".repeat(4000));
  }
  expect([statusOf(slowOutput), statusOf(steadyOutput)]).toEqual([["408", "408"], ["200"]]);
  expect([silent.isClosed, await silent.say(), await idle.say()]).toEqual([true, "", ""]);
});

test("a peer that waits for a route is not idle", async () => {
  const answer = Promise.withResolvers<Response>();
  const http = new TestHttp(() => answer.promise);
  const peer = http.connect();
  await peer.say(head("GET /"));
  http.pass(100);
  answer.resolve(new Response("late"));
  expect(answers(await peer.say())).toEqual(["200 late"]);
});

test("a peer that does not read gets no more responses, and is closed unless it goes on", async () => {
  let served = 0;
  const http = new TestHttp(() => new Response(`${served++}`.repeat(50_000)));
  const peer = http.connect();
  peer.room = 0;
  await peer.say(head("GET /").repeat(10_000));
  expect(peer.unread.length).toBeGreaterThan(200_000);
  for (let round = 0; round < 3; round++) {
    http.pass(10);
    expect([served, peer.isClosed]).toEqual([1, false]);
    peer.makeRoom(20_000);
  }
  expect(answers(await peer.say())[0]).toBe(`200 ${"0".repeat(50_000)}`);
  http.pass(11);
  expect([served, peer.isClosed]).toEqual([2, true]);
});

test("a health check above the limit is answered, though a flood comes right behind it", async () => {
  const http = new TestHttp();
  http.configuration.set(["http-max-connections", "1"]);
  const admitted = http.connect();
  const probe = http.connect();
  probe.unread = head("GET /readyz");
  const flood = Array.from({ length: 50 }, () => http.connect());
  expect(flood.filter(({ isClosed }) => !isClosed).length).toBeLessThanOrEqual(
    httpSpareConnectionsMax,
  );
  expect([statusOf(await probe.say()), probe.isClosed]).toEqual([["200"], true]);
  expect(await flood[0].say()).toContain("http-max-connections is 1");
  expect(statusOf(await flood[49].say(head("GET /")))).toEqual(["503"]);
  admitted.end();
  expect(statusOf(await flood[48].say(head("GET /") + head("GET /")))).toEqual(["200", "200"]);
});

test("during a script, connections from before are answered, too", async () => {
  const http = new TestHttp();
  const peers = ["/healthz", "/readyz", "/"].map((path) =>
    Object.assign(http.connect(), { unread: head(`GET ${path}`) }),
  );
  for (const peer of peers) peer.deliver();
  http.server.serveDuringScript();
  expect(peers.flatMap(({ received }) => answers(received))).toEqual([
    "200 ok\n",
    "503 busy running a script\n",
    '503 {"error":"ERR busy running a script"}',
  ]);
});

test("on a small machine, fewer unread responses stop further requests", async () => {
  const http = new TestHttp(() => new Response(new Uint8Array(5e6)));
  http.limits.roomBytes = 0;
  await Object.assign(http.connect(), { room: 0 }).say(head("GET /"));
  expect(statusOf(await http.connect().say(head("GET /")))).toEqual(["503"]);
});
