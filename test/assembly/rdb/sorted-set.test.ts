/** RESTORE of sorted sets. */
import { expect, test } from "bun:test";
import { type Reply, Session, sound, startEngines } from "../../support/engine/harness.ts";
import { damagedPayloads, signed } from "../../support/engine/payload.ts";
import { limits } from "../../support/engine/sorted-sets.ts";
import { forAll } from "../../support/run/property.ts";

/** Number of damaged payloads per build. */
const rounds = Number(process.env["ATOLL_COUNT"] ?? 10_000);

for (const instance of await startEngines()) {
  const session = new Session(instance);
  const call = (...argv: (string | number | Uint8Array)[]): Reply | undefined =>
    session.call(...argv);

  test(`each score of a listpack must be a number (${instance.name})`, () => {
    limits(instance, 128);
    const restore = (score: string) => {
      const elements = `\x81a\x02\x831.5\x04\x81b\x02\x83${score}\x04`;
      const payload = signed(`\x11\x17\x17\x00\x00\x00\x04\x00${elements}\xff`);
      return session.call("RESTORE", "scores", "0", payload);
    };
    for (const score of ["2.x", "nan"]) {
      expect(restore(score)).toEqual({ error: "ERR Bad data format" });
    }
    expect(restore("2.5")).toBe("OK");
    expect(session.call("ZPOPMAX", "scores", "2")).toEqual(["b", "2.5", "a", "1.5"]);
    expect(sound(instance)).toBe(true);
  });

  test(`damaged payloads do no harm (${instance.name})`, async () => {
    limits(instance, 128);
    call("FLUSHALL");
    const payloads = [
      [1, "a", "2.5", "b", 3, "44"],
      Array.from({ length: 60 }, (_, i) => (i % 2 === 0 ? i : `member${i}`)),
    ].map((pairs) => {
      call("ZADD", "small", ...pairs);
      const small = Buffer.from(call("DUMP", "small") as string, "latin1");
      limits(instance, 0);
      call("ZADD", "big", ...pairs);
      limits(instance, 128);
      return [small, Buffer.from(call("DUMP", "big") as string, "latin1")];
    });
    const bodies = payloads.flat().map((payload) => payload.subarray(0, -10));
    let taken = 0;
    await forAll(rounds, damagedPayloads(bodies, [3, 5, 12, 17]), (payload) => {
      if (call("RESTORE", "k", 0, payload, "REPLACE") !== "OK") return;
      taken++;
      if (call("TYPE", "k") !== "zset") return;
      call("ZADD", "k", 1, "new", "0.5", "a");
      call("ZRANGEBYSCORE", "k", "-inf", 5, "WITHSCORES");
      call("ZREMRANGEBYRANK", "k", 0, 1);
      call("ZPOPMAX", "k", 2);
      if (taken % 200 === 0) expect(sound(instance)).toBe(true);
    });
    expect(taken).toBeGreaterThan(rounds / 100);
    expect(sound(instance)).toBe(true);
    call("FLUSHALL");
  }, 600_000);
}
