/** The server's own append-only classes on a simulated disk, whose operations end when the test says so. */
import { expect, test } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import { AppendLog } from "../../../simulator/append-log.ts";

test("a signal waits for the manifest of an aborted rewrite, so that new files can be written", () => {
  const pending: (() => void)[] = [];
  const lineage = { replid: "a".repeat(40), offset: 0, quietFrom: 0, ancestors: [] };
  const log = new AppendLog({
    name: "a",
    luck: new Prng(1),
    diskMs: () => 0,
    nowMs: () => 0,
    after: (_, run) => pending.push(run),
    note() {},
    image: () => "",
    replay: () => 0,
    core: () => ({ isReplica: false, ...lineage, lineage }),
  });
  log.open();
  log.start({ record: {} });
  const { appendOnly } = log;
  appendOnly.rewriter.start();
  appendOnly.restart();
  appendOnly.rewriter.stop();
  expect(appendOnly.isWritingFirstBase).toBe(true);
  for (const run of pending.splice(0)) run();
  expect(appendOnly.isWritingFirstBase).toBe(false);
  expect(appendOnly.syncAtShutdown(false)).toBeUndefined();
  expect(appendOnly.isCurrent).toBe(true);
});
