import { expect, test } from "bun:test";
import { abilityOf, waitForDisk } from "../../../src/uplink-daemon/centre-disk.ts";
import { replyOf } from "./scripted-reply.ts";

test.each([
  [{}, undefined],
  [{ EVAL: -1 }, "unable outbox-centre-unsupported"],
  [{ EVAL: 0 }, "unable outbox-centre-denied"],
  [{ EVAL: 2 }, "unable outbox-centre-evicts"],
  [{ WAITAOF: "ERR unknown command 'WAITAOF'" }, "unable outbox-centre-unsupported"],
  [{ WAITAOF: [0, 0], CONFIG: ["appendfsync", "no"] }, "unable outbox-centre-volatile"],
  [{ WAITAOF: [0, 0], CONFIG: ["appendfsync", "always"] }, "failed outbox-unconfirmed"],
  [{ WAITAOF: [0, 0], CONFIG: "NOPERM denied" }, "failed outbox-unconfirmed"],
  [{ WAITAOF: undefined }, "failed outbox-unconfirmed"],
  [{ EVAL: "LOADING the data" }, "failed outbox-unconfirmed"],
  [{ WAIT: 1 }, "failed outbox-unconfirmed"],
])("a centre with two replicas that replies %j is judged as %p", async (changes, expected) => {
  const replies = { EVAL: 1, INFO: "connected_slaves:2", WAITAOF: [1, 0], WAIT: 2, ...changes };
  const ask = async ([name]) => replyOf(replies[name]);
  const ability = await abilityOf(replyOf(replies.EVAL), ask);
  const result = ability.kind === "able" ? await waitForDisk(ask, ability.replicas, 1) : ability;
  expect(result && `${result.kind} ${result.cause.code}`).toBe(expected);
});
