import { beforeEach, expect, test } from "bun:test";
import { redirection, type SlowLink, SpreadRig } from "../../../support/plain/spread-rig.ts";

// The keys a, b and c are at the owners A, B and C.
let rig: SpreadRig;
let client: SlowLink;
beforeEach(() => {
  rig = new SpreadRig();
  client = rig.open();
});

async function watch() {
  await rig.say(client, "WATCH a");
  await rig.answer("A", "+OK\r\n");
  client.say();
}

test("a transaction that was refused in part is repeated whole", async () => {
  await rig.say(client, "MULTI", "INCR a", "EXEC");
  const aborted = "-EXECABORT Transaction discarded because of previous errors.\r\n";
  await rig.answer("A", `+OK\r\n${redirection("ASK", "a", "B")}${aborted}`);
  const sent = await rig.answer("B", "+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:1\r\n");
  expect([sent, client.say()]).toEqual([["ASKING", "MULTI", "INCR a", "EXEC"], "*1\r\n:1\r\n"]);
});

test("if the owner refuses only MULTI, the client is not told that nothing has run", async () => {
  await rig.say(client, "MULTI", "INCR a", "EXEC");
  await rig.answer("A", "-NOPERM multi\r\n:1\r\n-ERR EXEC without MULTI\r\n");
  expect([client.say(), client.isClosed]).toEqual(["", true]);
});

test("EXEC fails as after a change if the watched key has moved, or its link has ended", async () => {
  await watch();
  await rig.say(client, "MULTI", "INCR a", "EXEC");
  await rig.answer("A", `+OK\r\n+QUEUED\r\n${redirection("MOVED", "a", "B")}`);
  expect(client.say()).toBe("*-1\r\n");
  await watch();
  await rig.say(client, "MULTI", "GET a", "EXEC");
  rig.end("A").cut();
  expect(await rig.say(client)).toBe("*-1\r\n");
  await watch();
  rig.end("A").cut();
  expect(await rig.say(client, "MULTI", "INCR a", "EXEC")).toEndWith("*-1\r\n");
  await rig.expectNothingLeft();
});

test.each(["SSUBSCRIBE a", "SUNSUBSCRIBE a"])("%s in a transaction shows no slot", async (line) => {
  expect(await rig.say(client, "MULTI", line, "EXEC")).toMatch(
    /^\+OK\r\n-ERR Command not allowed.*\r\n-EXECABORT/,
  );
});

test("queued commands count for client-query-buffer-limit", async () => {
  rig.admin("CONFIG SET client-query-buffer-limit 1mb");
  await rig.say(client, "MULTI");
  for (let count = 0; count < 22; count++) client.say(`SET a ${"v".repeat(50_000)}`);
  expect([client.isClosed, rig.node.clients.memory.bytes]).toEqual([true, 0]);
});

test("a subcommand RESET is not taken for the command RESET", async () => {
  await watch();
  expect(await rig.say(client, "SLOWLOG RESET")).toBe("+OK\r\n");
  await rig.say(client, "MULTI", "INCR a", "EXEC");
  expect(await rig.answer("A", "+OK\r\n+QUEUED\r\n*-1\r\n")).toEqual(["MULTI", "INCR a", "EXEC"]);
  expect(client.say()).toBe("*-1\r\n");
  expect(await rig.say(client, "MULTI", "INCR a", "SLOWLOG RESET", "EXEC")).toContain(
    "-EXECABORT Transaction discarded because of: 'slowlog|reset' cannot run",
  );
});
