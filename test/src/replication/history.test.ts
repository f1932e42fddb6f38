import { expect, test } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { StreamHistory } from "../../../src/replication/history.ts";
import type { StreamSpill } from "../../../src/replication/stream-spill.ts";

const fileId = "f".repeat(40);

/** Returns the history of a primary that has restarted from a file at offset 100. Without a backlog, nothing spills. */
function restarted(): StreamHistory {
  const history = new StreamHistory(new Prng(1), () => 0, {} as StreamSpill);
  history.continueFrom(fileId, 100);
  return history;
}

test("after a change of primary, the old ID is valid up to the next byte", () => {
  const history = restarted();
  const { replid } = history;
  history.append(new Uint8Array(5));
  history.shift();
  expect([history.replid2, history.offset, history.secondOffset]).toEqual([replid, 105, 106]);
  expect(history.replid).not.toBe(replid);
  history.renew();
  expect([history.replid2, history.secondOffset]).toEqual(["0".repeat(40), -1]);
});

test("a restarted primary returns to its file's ID only before any write or replica", () => {
  const untouched = restarted();
  const written = restarted();
  const published = restarted();
  written.append(new Uint8Array(1));
  published.publish();
  const histories = [untouched, written, published];
  for (const history of histories) history.restoreFileHistory();
  expect(histories.map(({ replid }) => replid === fileId)).toEqual([true, false, false]);
});

test("it is behind a replica that has more of the same history", () => {
  const history = restarted();
  expect(history.isBehind(fileId, 101, "")).toBe(true);
  expect(history.isBehind(fileId, 100, "")).toBe(false);
  expect(history.isBehind("e".repeat(40), 101, "")).toBe(false);
});
