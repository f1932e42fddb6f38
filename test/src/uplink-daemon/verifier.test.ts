/** When the uplink asks a centre for its eviction policy. */
import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { Verifier } from "../../../src/uplink-daemon/verifier.ts";
import { pace } from "../../support/run/time.ts";
import { replyOf } from "./scripted-reply.ts";

const heartbeatMs = 1000;

afterEach(() => mock.restore());

/** Runs heartbeats until the centre has given these replies, and returns the beats between the queries. */
async function answer(replies) {
  const peer = { connection: {} };
  const beats = [];
  let beat = 0;
  spyOn(performance, "now").mockImplementation(() => beat * heartbeatMs);
  const send = async (_, [command]) => {
    if (command !== "EVAL") return replyOf("PONG");
    return replyOf(replies[beats.push(beat) - 1]);
  };
  const centre = { primaries: [peer], openPeers: [peer] };
  const verifier = new Verifier(heartbeatMs, { keys: new Map(), centre, line: { send } });
  for (; beats.length < replies.length; beat++) {
    verifier.beat();
    await pace(1);
  }
  return { policies: verifier.policies, pauses: beats.slice(1).map((at, n) => at - beats[n]) };
}

test("a safe policy ends the warning, and is then checked only rarely", async () => {
  expect(await answer(["allkeys-lru", "noeviction", "noeviction"])).toEqual({
    policies: ["noeviction"],
    pauses: [2, 30],
  });
});

test.each([
  undefined,
  "LOADING Redis is loading the dataset in memory",
  "ERR the proxy has no upstream",
])("the reply %p neither ends a warning nor delays the next query", async (reply) => {
  expect(await answer([reply, "allkeys-lru", reply])).toEqual({
    policies: ["allkeys-lru"],
    pauses: [2, 2],
  });
});

test("the pauses grow while nothing changes, and begin again with a warning", async () => {
  const { pauses } = await answer([...Array(5), ...Array(3).fill("allkeys-lru")]);
  expect(pauses).toEqual([2, 4, 8, 16, 30, 2, 4]);
});
