import { beforeEach, expect, test } from "bun:test";
import { type SlowLink, SpreadRig } from "../../../support/plain/spread-rig.ts";

// The keys a, b and c are at the owners A, B and C.
let rig: SpreadRig;
let client: SlowLink;
beforeEach(() => {
  rig = new SpreadRig();
  client = rig.open();
});

const patienceMs = 2 * 15_000 + 3000;
const keys = Array.from({ length: 500 }, (_, index) => `{a}${index}`);

test("a long pipeline waits once for an owner whose port is closed, and others are served", async () => {
  rig.logins = "unreachable";
  await rig.say(client, ...keys.map((key) => `INCR ${key}`));
  await rig.pass(patienceMs - 1000);
  expect(client.say()).toBe("");
  await rig.pass(2000);
  expect(client.say().match(/^-CLUSTERDOWN Slot 15495 is not served/gm)?.length).toBe(keys.length);
  rig.logins = "accepted";
  await rig.say(client, "GET a");
  await rig.answer("A", ":1\r\n");
  expect(client.say()).toBe(":1\r\n");
});

test("the error after the wait names no redirection", async () => {
  await rig.say(client, "MULTI", "INCR a", "EXEC");
  const refusal = "-EXECABORT Transaction discarded because of: MOVED 15495 host:9\r\n";
  for (let rounds = 0; rounds < 5; rounds++) {
    if (rig.end("A").commands.length > 0) await rig.answer("A", `+OK\r\n+QUEUED\r\n${refusal}`);
    rig.tick(patienceMs);
    await rig.settle();
  }
  expect(client.say()).toBe("-CLUSTERDOWN Slot 15495 is not served: it is being moved\r\n");
});

test("a silent owner loses its links and gets no new ones, and those who wait share their timers", async () => {
  const readers = Array.from({ length: 50 }, () => rig.open());
  for (const reader of readers) reader.say("GET a");
  await rig.say(client, "INCR a");
  rig.suspected.add("A");
  await rig.pass(5000);
  expect([client.isClosed, rig.ends.length, rig.timers.length]).toEqual([true, 51, 1]);
  await rig.pass(patienceMs);
  for (const reader of readers) expect(reader.say()).toStartWith("-CLUSTERDOWN");
  await rig.expectNothingLeft();
});
