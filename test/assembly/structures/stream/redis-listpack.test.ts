/** A stream's nodes have their own layout in memory. Their listpacks must be those of Redis, byte for byte. */
import { describe, expect, test } from "bun:test";
import { Setting } from "../../../../assembly/settings.ts";
import { encode, sound, startEngines, startVerifyEngine } from "../../../support/engine/harness.ts";
import { signed } from "../../../support/engine/payload.ts";
import { bytes, listpack, text } from "../../../support/engine/rdb-file.ts";
import { open } from "../../../support/engine/streams.ts";
import { entry } from "../../../support/engine/unit-module.ts";
import { seeded } from "../../../support/run/seed.ts";
import { describeWithRedis } from "../../../support/servers/oracle.ts";
import { startServer } from "../../../support/servers/server.ts";

/** On both sides of each limit of an encoding. */
const STEPS = [0n, 0n, 0n, 1n, 61n, 62n, 63n, 127n, 128n, 4096n, 1n << 31n, 1n << 40n];
const SEQUENCES = [0n, 0n, 1n, 128n, 1n << 63n];
const LENGTHS = [0, 1, 63, 64, 122, 123, 125, 126, 4095, 4096, 16_376, 16_377, 16_378, 16_379];

function* commands(random: () => number, count: number): Generator<string[]> {
  const pick = <T>(items: readonly T[]): T => items[random() % items.length] as T;
  const value = (): string => {
    if (random() % 60 === 0) return "v".repeat(pick(LENGTHS));
    return pick(["", "-", "v"]) + String(random() >>> (random() % 32));
  };
  const ids = ["0-1"];
  let ms = 1n;
  let seq = 0n;
  for (let index = 1; index <= count; index++) {
    const step = index === count - 20 ? 1n << 63n : pick(STEPS);
    ms += step;
    seq = step === 0n ? seq + pick([1n, 1n, 2n]) : pick(SEQUENCES);
    ids.push(`${ms}-${seq}`);
    const fields = random() % 5 === 0 ? pick([["a"], ["7", "b"], ["b", "a", "c"]]) : ["a", "b"];
    yield ["XADD", "s", `${ms}-${seq}`, ...fields.flatMap((field) => [field, value()])];
    if (index % 4 === 0) yield ["XDEL", "s", pick(ids)];
    if (index % 10 === 0) yield ["XRANGE", "s", pick(ids), "+", "COUNT", "4"];
    if (index % 10 === 5) yield ["XREVRANGE", "s", pick(ids), "-", "COUNT", "4"];
    if (index % 150 === 0)
      yield ["XTRIM", "s", "MINID", pick(["=", "~"]), ids[index / 5] as string];
    if (index % 100 === 0) yield ["DUMP", "s"];
  }
}

describeWithRedis("nodes of streams compared with redis-server", () => {
  test("replies and payloads, also after RESTORE", async () => {
    const server = await startServer({ real: true });
    const client = await server.connect({ binary: true });
    try {
      await client.call("CONFIG", "SET", "rdbcompression", "no");
      for (const bytesMax of [300, 4096, 0]) {
        await client.call("FLUSHALL");
        await client.call("CONFIG", "SET", "stream-node-max-bytes", String(bytesMax));
        await client.call("CONFIG", "SET", "stream-node-max-entries", "0");
        const all = [...commands(seeded(0x57ea + bytesMax), 400)];
        const replies = await Promise.all(all.map((argv) => client.rawCall(...argv)));
        for (const instance of await startEngines()) {
          const session = open(instance, 0);
          instance.engine.setSetting(Setting.StreamNodeMaxBytes, bytesMax);
          instance.engine.setSetting(Setting.RdbCompression, 0);
          for (const [index, argv] of all.entries()) {
            session.feed(encode(argv));
            expect(session.raw(), `${bytesMax} bytes, step ${index}`).toBe(
              replies[index] as string,
            );
            if (argv[0] !== "DUMP") continue;
            const payload = Buffer.from(session.call("DUMP", "s") as string, "latin1");
            expect(sound(instance)).toBe(true);
            expect(session.call("RESTORE", "s", "0", payload, "REPLACE")).toBe("OK");
          }
        }
      }
    } finally {
      client.close();
      await server.stop();
    }
  });
});

/** Returns the payload of a stream with one listpack, whose key is 5-0. */
function payloadOf(...elements: (string | number)[]): Uint8Array {
  const key = Buffer.alloc(16);
  key[7] = 5;
  return signed(bytes(15, 1, text(key), text(listpack(...elements)), 1, 9, 0, 0));
}

for (const instance of await startEngines()) {
  describe(`listpacks of streams (${instance.name})`, () => {
    test("identifiers that descend and entries without fields are kept", () => {
      const session = open(instance);
      const payload = payloadOf(2, 0, 1, "f", 0, ...[2, 4, 7, "v", 4], ...[0, 1, 0, 0, 4]);
      expect(session.call("RESTORE", "s", "0", payload)).toBe("OK");
      const entries = [
        ["9-7", ["f", "v"]],
        ["6-0", []],
      ];
      expect(session.call("XRANGE", "s", "-", "+")).toEqual(entries);
      expect(session.call("XREVRANGE", "s", "+", "-")).toEqual(entries.toReversed());
      expect(sound(instance)).toBe(true);
    });

    test("wrong counts, flags and ends are refused", () => {
      const session = open(instance);
      const one = [2, 0, 0, "v", 4];
      for (const elements of [
        [0, 0, 1, "f", 0],
        [2, 0, 1, "f", 0, ...one],
        [1, 0, 1, "f", 0, ...one, ...one],
        [0, 1, 1, "f", 0, ...one],
        [1, 0, 100, "f", 0, ...one],
        [1, 0, 1, "f", 1, ...one],
        [1, 0, 1, "f", 0, 6, 0, 0, "v", 4],
        [1, 0, 1, "f", 0, 2, "x", 0, "v", 4],
        [1, 0, 1, "f", 0, 2, 0, 0, "v", 5],
        [1, 0, 1, "f", 0, 0, 0, 0, 100, "f", "v", 6],
      ]) {
        expect(session.call("RESTORE", "s", "0", payloadOf(...elements)), `${elements}`).toEqual({
          error: "ERR Bad data format",
        });
      }
      expect(sound(instance)).toBe(true);
    });

    test("an entry takes little more than its values", () => {
      const session = open(instance);
      const used = entry(instance.build, "usedMemory");
      const usedAfter = (count: number): number => {
        for (let i = 0; i < count; i++) session.call("XADD", "s", "*", "at", "hall", "t", "21.5");
        return used();
      };
      const before = usedAfter(100);
      expect((usedAfter(2000) - before) / 2000).toBeLessThan(15);
    });
  });
}

test("without memory for a copy, a large node is written uncompressed", async () => {
  const instance = await startVerifyEngine();
  const session = open(instance);
  const value = "v".repeat(70_000);
  session.call("XADD", "s", "1-0", "f", value);
  const limitChecks = entry(instance.build, "limitMemoryChecks");
  const payloads = [0, 1, 2, 3, 4, -1].flatMap((checks) => {
    limitChecks(checks);
    const reply = session.call("DUMP", "s");
    return typeof reply === "string" ? [Buffer.from(reply, "latin1")] : [];
  });
  expect(payloads[0]?.length).toBeGreaterThan(value.length);
  expect(payloads.at(-1)?.length).toBeLessThan(value.length / 10);
  for (const payload of payloads) {
    expect(session.call("RESTORE", "t", "0", payload, "REPLACE")).toBe("OK");
    expect(session.call("XRANGE", "t", "-", "+")).toEqual([["1-0", ["f", value]]]);
  }
});
