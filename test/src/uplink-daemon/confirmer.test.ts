import { expect, test } from "bun:test";
import { Confirmer } from "../../../src/uplink-daemon/confirmer.ts";
import { pace } from "../../support/run/time.ts";
import { until } from "../../support/servers/server.ts";
import { replyOf } from "./scripted-reply.ts";

test("a centre with appendfsync no keeps its warning after a successful wait, until its setting changes", async () => {
  const replies = { INFO: "connected_slaves:0", WAITAOF: [0, 0], CONFIG: ["appendfsync", "no"] };
  let examinations = 0;
  const line = {
    batchBytes: 1024,
    send: async (_, [name]) => replyOf(replies[name]),
    run: async () => {
      examinations++;
      return replyOf(1);
    },
  };
  const key = { peer: { connection: {} }, track: { outbox: { isEnabled: true }, copy: {} } };
  const modules = { keys: new Map([["r:a", key]]), line, touch: async () => undefined };
  // With such short rounds, each run examines the idle centre again.
  const confirmer = new Confirmer(1e-6, 60_000, modules);
  const warningsAfterExamination = async () => {
    // An examination has ended when the next one begins.
    const wanted = examinations + 2;
    await until(() => {
      confirmer.run();
      return examinations >= wanted;
    });
    return confirmer.warnings.map(({ code }) => code);
  };

  expect(await warningsAfterExamination()).toEqual(["outbox-centre-volatile"]);
  replies.WAITAOF = [1, 0];
  expect(await warningsAfterExamination()).toEqual(["outbox-centre-volatile"]);
  replies.CONFIG = ["appendfsync", "everysec"];
  expect(await warningsAfterExamination()).toEqual([]);
});

test("a centre that never confirms counts as examined once it has its warning", async () => {
  const line = { run: async () => replyOf("ERR out of order") };
  const key = { peer: { connection: {} }, track: { outbox: { isEnabled: true }, copy: {} } };
  const confirmer = new Confirmer(1e-6, 60_000, { keys: new Map([["r:a", key]]), line });
  while (confirmer.warnings.length === 0) {
    expect(confirmer.isUnexamined(key)).toBe(true);
    confirmer.run();
    await pace(1);
  }
  expect(confirmer.isUnexamined(key)).toBe(false);
});

test("a node is examined as soon as a key is found there, because the first report waits for that", async () => {
  const line = { run: async () => replyOf(0) };
  const key = { peer: { connection: {} }, track: { outbox: { isEnabled: true }, copy: {} } };
  const confirmer = new Confirmer(5000, 60_000, { keys: new Map([["r:a", key]]), line });
  confirmer.consider(key);
  await until(() => !confirmer.isUnexamined(key));
  expect(confirmer.warnings).toMatchObject([{ code: "outbox-centre-denied" }]);
});
