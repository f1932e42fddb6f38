/** Tests the pool of clients that run REST requests: reuse, limits, and requests that end without a reply. */

import { expect, spyOn, test } from "bun:test";
import {
  restFirstResendMs,
  restReplyBytesMax,
  restResendsMax,
  restWaitSecondsMax,
} from "../../../../src/base/limits.ts";
import { cannotOpen } from "../../../../src/proxy/front.ts";
import { dismiss } from "../../../../src/proxy/local-client.ts";
import { basic, nextTurn, RestNode } from "./support.ts";

/** Starts requests that wait until CLIENT UNPAUSE. */
async function waiting(rest: RestNode, count: number): Promise<Promise<string>[]> {
  await rest.ask("/ping");
  rest.must("CLIENT PAUSE 1000000 WRITE");
  const answers = Array.from({ length: count }, () => rest.ask("/incr/n"));
  await nextTurn();
  return answers;
}

test("requests of one caller and host share a client, until it has been idle for a while", async () => {
  const rest = new RestNode();
  rest.must("ACL SETUSER app on >pass +ping");
  for (let count = 0; count < 3; count++) await rest.post("/multi-exec", [["PING"]]);
  expect(rest.clientCount).toBe(1);
  await rest.status("/ping", basic("app:pass"));
  await rest.status("/ping", {}, "127.0.0.2");
  rest.runTimers();
  expect(rest.clientCount).toBe(3);
  await rest.ask("/ping");
  rest.runTimers();
  expect(rest.clientCount).toBe(1);
  rest.runTimers();
  expect(rest.clientCount).toBe(0);
});

test("a command sees the peer of its request, and nothing that an earlier request has set", async () => {
  const rest = new RestNode("protected-mode no");
  expect(await rest.ask("/client/setinfo/lib-name/first")).toContain("OK");
  await rest.ask("/ping");
  expect(await rest.ask("/client/info")).toMatch(
    / addr=127.0.0.1:5003 laddr=127.0.0.1:8080 .* lib-name= /,
  );
  rest.node.configuration.overwrite("enable-protected-configs", "local");
  const status = (from: string) => rest.status("/config/set/dbfilename/other.rdb", {}, from);
  expect([await status("127.0.0.1"), await status("192.0.2.1")]).toEqual([200, 400]);
});

test("an idle client that was killed is not used again", async () => {
  const rest = new RestNode();
  await rest.ask("/ping");
  expect(rest.say("CLIENT KILL TYPE normal")).toBe(":1\r\n");
  expect(await rest.ask("/incr/n")).toBe('200 {"result":1}');
});

test("maxclients refuses the request too many, and idle clients leave room for others", async () => {
  const rest = new RestNode("maxclients 4");
  const answers = await waiting(rest, 3);
  expect(await rest.ask("/ping")).toBe('503 {"error":"ERR max number of clients reached"}');
  rest.must("CLIENT UNPAUSE");
  expect(await Promise.all(answers)).toEqual([1, 2, 3].map((n) => `200 {"result":${n}}`));
  expect(rest.clientCount).toBe(0);
});

test("a request whose client ends without a reply says that its fate is unknown", async () => {
  const rest = new RestNode();
  const [killed] = await waiting(rest, 1);
  rest.must("CLIENT KILL TYPE normal");
  expect(await killed).toMatch(/^500 .*closed before the reply. It is unknown whether/);
  const [late] = await waiting(rest, 1);
  rest.runTimers(restWaitSecondsMax);
  expect(rest.clientCount).toBe(1);
  rest.runTimers();
  expect(await late).toMatch(/^500 .*no reply in 60 seconds/);
  expect(rest.clientCount).toBe(0);
});

test("a response waits for the append-only file, and promises nothing if the disk fails", async () => {
  const rest = new RestNode();
  const { barrier } = rest.node.journal;
  const synced: boolean[] = [];
  let works = true;
  barrier.isActive = true;
  barrier.log = { isDirty: true, hasFailed: false, syncNow: () => synced.push(works) > 0 && works };
  expect([await rest.ask("/incr/n"), synced]).toEqual(['200 {"result":1}', [true]]);
  works = false;
  barrier.noteWriter([...rest.node.clients].at(-1)!);
  expect(await rest.ask("/incr/n")).toMatch(/^500 .*append-only file.*unknown/);
});

test("the replies to one request are bounded", async () => {
  const rest = new RestNode();
  rest.must(`SETRANGE k ${restReplyBytesMax} x`);
  expect(await rest.ask("/get/k")).toMatch(/^413 .*replies are longer/);
  expect(await rest.ask("/ping")).toContain("PONG");
});

test("a request that the front does not serve gets 503: nothing has run", async () => {
  const rest = new RestNode();
  rest.node.plain.open = (link) => {
    const refuse = () => {
      link.send(cannotOpen, 0, cannotOpen.length);
      link.closeAfterSending();
    };
    return { receive: refuse, onDrained() {}, onPeerDone() {}, close() {} };
  };
  const answers = [
    rest.ask("/ping"),
    rest.post("/pipeline", [["PING"], ["PING"]]),
    rest.ask("/subscribe/c"),
  ];
  for (const answer of answers) expect(await answer).toMatch(/^503 .*cannot open a session/);
});

test("commands of a dismissed client are sent again a few times, unless they may have begun", async () => {
  const rest = new RestNode();
  const { node } = rest;
  await waiting(rest, 0);
  const after = spyOn(node.system, "after");
  const answers = [
    rest.ask("/incr/n"),
    rest.post("/pipeline", [["PING"], ["INCR", "n"]]),
    rest.ask("/migrate/127.0.0.1/1/none/0/1"),
  ];
  for (let count = 0; count <= restResendsMax; count++) {
    await nextTurn();
    for (const client of [...node.clients].slice(1))
      node.execution.asTurn(() => dismiss(node, client));
    await nextTurn();
    rest.runTimers();
  }
  expect(after.mock.calls.filter(([ms]) => ms === restFirstResendMs)).toHaveLength(2);
  expect(await answers[0]).toMatch(/^503 .*keeps closing/);
  expect(await answers[1]).toMatch(/^200 .*PONG.*keeps closing/);
  expect(await answers[2]).toMatch(/^500 .*unknown/);
});

test.each([false, true])(
  "a script's error never says that nothing has run; used client: %p",
  async (isUsed) => {
    const rest = new RestNode();
    if (isUsed) await rest.ask("/ping");
    rest.must("CLIENT PAUSE 1000000 WRITE");
    const script = "return {err = 'ERR max number of clients reached'}";
    const answer = rest.post("/pipeline", [
      ["EVAL_RO", script, 0],
      ["INCR", "n"],
    ]);
    await nextTurn();
    rest.must("CLIENT KILL TYPE normal");
    expect(await answer).toMatch(/^500 .*It is unknown whether/);
  },
);

test("a client from the time of several shards is not reused once there is only one", async () => {
  const rest = new RestNode();
  const { plain } = rest.node;
  const open = spyOn(plain, "open");
  await rest.ask("/ping");
  open.mock.results[0].value.strategy = "spread";
  Object.defineProperty(plain, "strategy", { value: "spread", configurable: true });
  await rest.ask("/ping");
  expect(open).toHaveBeenCalledTimes(1);
  Object.defineProperty(plain, "strategy", { value: "direct" });
  expect(await rest.ask("/ping")).toContain("PONG");
  expect([open.mock.calls.length, rest.clientCount]).toEqual([2, 1]);
});
