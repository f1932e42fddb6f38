/** The commands that create a stream also create its pending entries that are no longer in the stream. */
import { expect, test } from "bun:test";
import { ClientFlag, SnapshotForm } from "../../../assembly/abi.ts";
import { Setting } from "../../../assembly/settings.ts";
import { Session, sound, startOneEngine } from "../../support/engine/harness.ts";
import { takeSnapshotBytes } from "../../support/engine/rdb.ts";
import { run } from "../../support/engine/streams.ts";

const entries = ["XADD s 1 f v", "XADD s 2 f v", "XADD s 3 f v", "XGROUP CREATE s g 0"];

function rewrite({ engine, nowMs }: Session): Buffer {
  engine.snapshot.begin(Buffer.alloc(0), nowMs, SnapshotForm.Commands);
  const parts: Buffer[] = [];
  for (let hasMore = true; hasMore; parts.push(takeSnapshotBytes(engine)))
    hasMore = engine.snapshot.next(1);
  engine.snapshot.end();
  return Buffer.concat(parts);
}

test.each([[["XDEL s 2"]], [["XTRIM s MAXLEN 0"]], [["XNACK s g FAIL IDS 2 3 2", "XDEL s 1 3"]]])(
  "pending entries survive %j and a rewrite",
  async (commands) => {
    const instance = await startOneEngine();
    const session = new Session(instance);
    run(session, ...entries, "XREADGROUP GROUP g c STREAMS s >", ...commands);
    const before = run(session, "XINFO STREAM s FULL");
    let bytes = rewrite(session);
    instance.engine.setSetting(Setting.Journal, 1);
    // The second round replays the journal of the first, as the replica of a node that imports a slot does.
    for (const flags of [ClientFlag.Primary | ClientFlag.Internal, ClientFlag.Primary]) {
      run(session, "FLUSHALL");
      const loader = new Session(instance, { flags });
      expect(loader.feed(bytes).raw()).toBe("");
      expect(run(session, "XINFO STREAM s FULL")).toEqual(before);
      bytes = Buffer.from(loader.journalText(), "latin1");
    }
    expect(sound(instance)).toBe(true);
  },
);

test("a client cannot make a missing entry pending", async () => {
  const session = new Session(await startOneEngine());
  expect(run(session, ...entries, "XCLAIM s g c 0 9 JUSTID FORCE FORCE")).toEqual([]);
  expect(run(session, "XNACK s g FAIL IDS 1 9 FORCE FORCE")).toBe(0);
  session.engine.setSetting(Setting.Journal, 1);
  expect(run(session, "XNACK s g FAIL FORCE IDS 2 1 9 FORCE")).toBe(1);
  expect(session.journalText().match(/FORCE/g)).toHaveLength(1);
});
