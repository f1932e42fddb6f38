/** Damaged payloads and chunks. None may trap or leak, and a filter that is accepted must work and load again. */
import { expect } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { type Session, sound } from "../../../support/engine/harness.ts";
import { signed } from "../../../support/engine/payload.ts";
import { bytes } from "../../../support/engine/rdb-file.ts";
import { message } from "../../../support/engine/transcript.ts";
import { chunksOf, items } from "./support.ts";

const footerBytes = 10;
const pieces = [0, 1, 2, 4, 5, 8, 0x3f, 0x7f, 0xc3, 0xff, "\x80\x7f\xff\xff\xff", "\x81", ""];

function damaged(prng: Prng, whole: Buffer): Buffer {
  let result = whole;
  do {
    const at = prng.below(result.length + 1);
    const piece = prng.chance(0.5) ? prng.pick(pieces) : prng.below(256);
    const removed = prng.chance(0.9) ? 1 : prng.pick([0, 2, 53, 9999]);
    result = bytes(result.subarray(0, at), piece, result.subarray(at + removed));
  } while (prng.chance(0.4));
  return result;
}

/** Returns how many damaged filters were accepted. */
export function runFuzz(session: Session, seed: number, rounds: number): number {
  const prng = new Prng(seed);
  const { engine } = session;
  const dump = () => bytes(session.call("DUMP", "k"));
  const usedMemory = () => {
    // Large replies and requests give the engine's regions their first size back.
    session.call("SET", "k", new Prng(1).bytes(1_100_000));
    dump();
    session.call("SET", "k", "v");
    session.call("RESTORE", "k", 0, signed(bytes(7, 0)), "REPLACE");
    return engine.usedMemory;
  };
  let accepted = 0;
  const expectWorking = () => {
    const added = items(8, `${prng.below(1000)}:`);
    const replies = session.call("BF.MADD", "k", ...added);
    // Damage to a chunk or its cursor can leave the filter unfinished. It must then say so, also after a copy.
    if (!Array.isArray(replies)) {
      expect(session.call("RESTORE", "k", 0, dump(), "REPLACE"), `seed ${seed}`).toBe("OK");
      for (const reply of [replies, session.call("BF.EXISTS", "k", added[0])])
        expect(message(reply), `seed ${seed}`).toContain("the filter is incomplete");
      return;
    }
    accepted++;
    const kept = added.slice(0, replies.filter((reply) => typeof reply === "number").length);
    for (const name of ["BF.INFO", "BF.DEBUG"]) expect(session.call(name, "k")).toBeArray();
    expect(session.call("RESTORE", "k", 0, dump(), "REPLACE"), `seed ${seed}`).toBe("OK");
    for (const item of kept) expect(session.call("BF.EXISTS", "k", item), `seed ${seed}`).toBe(1);
  };
  const before = usedMemory();
  // A valid header may ask for gigabytes.
  engine.setSetting(Setting.MaxMemory, before + 3e6);
  for (let round = 0; round < rounds; round++) {
    engine.setSetting(Setting.RdbCompression, prng.below(2));
    session.call("DEL", "k");
    const options = ["CAPACITY", 1 + prng.below(30), "ERROR", prng.pick([0.2, 0.01, 1e-9])];
    const contents = items(1 + prng.below(40));
    session.call("BF.INSERT", "k", ...options, "EXPANSION", prng.below(3), "ITEMS", ...contents);
    const chunks = chunksOf(session, "k");
    const payload = signed(damaged(prng, dump().subarray(0, -footerBytes)));
    const isRestored = session.call("RESTORE", "k", 0, payload, "REPLACE") === "OK";
    if (isRestored && session.call("TYPE", "k") === "MBbloom--") expectWorking();
    session.call("DEL", "k");
    for (const [cursor, data] of chunks) {
      const given = prng.chance(0.9) ? cursor : prng.pick([0, 1, -1, cursor + 1, 2 ** 32 + cursor]);
      session.call("BF.LOADCHUNK", "k", given, prng.chance(0.8) ? damaged(prng, data) : data);
    }
    if (session.call("EXISTS", "k") === 1) expectWorking();
    if (round % 50 === 0) expect(sound(session.instance)).toBe(true);
  }
  engine.setSetting(Setting.MaxMemory, 0);
  expect(usedMemory(), `seed ${seed}`).toBe(before);
  return accepted;
}
