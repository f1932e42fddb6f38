/** REST and the dashboard on a machine that has 16 MB for its clients. */
import { expect, test } from "bun:test";
import { httpMemoryOf } from "../../../src/node/clients/http-memory.ts";
import { own, Rig, turns } from "./dashboard/support.ts";
import { RestNode } from "./rest/support.ts";

function small<Host extends RestNode | Rig>(host: Host): Host {
  Object.defineProperty(host.node.limits, "shareBytes", { value: 16e6 });
  host.must("SETRANGE k 999999 x");
  return host;
}

async function expectNothingHeld({ node }): Promise<void> {
  await turns();
  expect(httpMemoryOf(node).heldBytes).toBe(0);
}

test("replies count with their escapes, and together", async () => {
  const rest = small(new RestNode());
  const base64 = { "upstash-encoding": "base64" };
  expect(await rest.ask("/mget/k/k")).toMatch(/^413 .*too little memory/);
  expect(await rest.ask(`/mget${"/k".repeat(300)}`)).toMatch(/^413 .*too little memory/);
  expect(await rest.status("/mget/k/k", base64)).toBe(200);
  await turns();
  const statuses = await Promise.all(
    Array.from({ length: 9 }, () => rest.status("/get/k", base64)),
  );
  expect([...new Set(statuses)]).toEqual([200, 413]);
  await expectNothingHeld(rest);
});

test("streams that are not read end, and make room for one that is", async () => {
  const rest = small(new RestNode());
  const readers = [];
  for (let count = 0; count < 6; count++)
    readers.push((await rest.fetch("/subscribe/c")).body!.getReader());
  await readers[5].read();
  for (let count = 0; count < 50; count++) {
    await rest.post("/publish/c", "x".repeat(1e5));
    expect((await readers[5].read()).value.length).toBeGreaterThan(1e5);
    expect(httpMemoryOf(rest.node).heldBytes).toBeLessThan(4.1e6);
  }
  await turns();
  expect(rest.must("PUBLISH c x")).toBe(":1\r\n");
  await readers[5].cancel();
  await expectNothingHeld(rest);
});

test("the dashboard refuses a reply that does not fit", async () => {
  const rig = small(new Rig());
  const { run } = rig.visitor();
  for (const count of [5, 300])
    expect(await run(own, `MGET${" k".repeat(count)}`)).toContain("too little memory");
  expect((await run(own, "GET k")).length).toBeGreaterThan(999_999);
  await expectNothingHeld(rig);
});

test("a pipeline returns what it has popped before a reply that is too large", async () => {
  const rest = small(new RestNode());
  rest.must("RPUSH jobs first second");
  const tooLarge = ["MGET", ...Array(300).fill("k")];
  expect(await rest.post("/pipeline", [["LPOP", "jobs"], tooLarge, ["PING"]])).toMatch(
    /^200 \[\{"result":"first"\},\{"error":"OOM [^"]*"\},\{"result":"PONG"\}\]$/,
  );
  // These replies are too short for the engine to refuse, and exceed the limit only together.
  rest.must(`SET short ${"x".repeat(20_000)}`);
  const many = await rest.post("/pipeline", [
    ["LPOP", "jobs"],
    ...Array(400).fill(["GET", "short"]),
  ]);
  expect(many.slice(0, 30)).toStartWith('200 [{"result":"second"}');
  expect(many.slice(-400)).toContain("too little memory");
  expect(await rest.post("/pipeline", [["LLEN", "jobs"], tooLarge])).toStartWith("413");
  await expectNothingHeld(rest);
});
