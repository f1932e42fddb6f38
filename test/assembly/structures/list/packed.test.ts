/** A short list takes only the memory of its listpack, whichever command has produced it. */
import { describe, expect, test } from "bun:test";
import { Session, sound, startEngines } from "../../../support/engine/harness.ts";
import { batch } from "../../../support/engine/keyspace.ts";
import { limit } from "../../../support/engine/lists.ts";

const words = ["word0", "word1", "word2"];
const long = "x".repeat(9000);

for (const instance of await startEngines()) {
  const session = new Session(instance);
  limit(instance, -2);
  const bytesAfter = (commands: string): number => {
    session.call("FLUSHALL");
    for (const command of commands.split("; ")) session.call(...command.split(" "));
    expect(sound(instance)).toBe(true);
    return session.call("MEMORY", "USAGE", "k") as number;
  };

  describe(instance.name, () => {
    test("a list of three words takes less than the 79 bytes of Redis 8.8", () => {
      const count = 100_000;
      const before = instance.engine.usedMemory;
      batch(
        session,
        Array.from({ length: count }, (_, index) => ["RPUSH", `key:${index}`, ...words]),
      );
      expect((instance.engine.usedMemory - before) / count).toBeLessThan(79);
    });

    for (const commands of [
      "LPUSH k c; LPUSH k b; LPUSH k a",
      "RPUSH k a c; LINSERT k BEFORE c b",
      "RPUSH k a b c; LSET k 9 x; LREM k 0 x; LINSERT k AFTER x y; LRANGE k 0 -1",
      `RPUSH k a b c ${long}; RPOP k`,
      "RPUSH k b c a; RPOPLPUSH k k",
      "RPUSH k a b; RPUSH other c; LMOVE other k LEFT RIGHT",
      "RPUSH k a b; RPUSH other c d; LMOVE other k LEFT RIGHT",
      "SADD other c b a; SORT other ALPHA STORE k",
      "RPUSH other a b c; COPY other k",
    ]) {
      test(`a list is packed after ${commands.replace(long, "long")}`, () => {
        const packedBytes = bytesAfter("RPUSH k a b c");
        expect(bytesAfter(commands)).toBe(packedBytes);
        expect(session.call("LRANGE", "k", 0, -1)).toEqual(["a", "b", "c"]);
      });
    }

    test("a restored list is packed", () => {
      const packedBytes = bytesAfter("RPUSH k a b c");
      const payload = Buffer.from(String(session.call("DUMP", "k")), "latin1");
      expect(session.call("RESTORE", "k", 0, payload, "REPLACE")).toBe("OK");
      expect(session.call("MEMORY", "USAGE", "k")).toBe(packedBytes);
    });
  });
}
