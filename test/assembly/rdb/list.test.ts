/** Payloads of lists: what DUMP writes, and what RESTORE accepts and refuses. */
import { describe, expect, test } from "bun:test";
import { type Reply, Session, sound, startEngines } from "../../support/engine/harness.ts";
import { limit, listElements } from "../../support/engine/lists.ts";
import { damagedPayloads, signed } from "../../support/engine/payload.ts";
import { effort } from "../../support/run/effort.ts";
import { forAll, sampleOf, stepsOf } from "../../support/run/property.ts";

/** Number of damaged payloads per build. */
const rounds = Number(process.env["ATOLL_COUNT"] ?? effort(4000, 10_000));

for (const instance of await startEngines()) {
  const session = new Session(instance);

  describe(`payloads of lists (${instance.name})`, () => {
    test("damaged payloads are refused or give a valid list", async () => {
      session.call("flushall");
      limit(instance, 3, 50);
      const sources = [...oldPayloads];
      for (const elements of await sampleOf(stepsOf(listElements, 8), 6)) {
        session.call("rpush", "d", ...elements);
        sources.push(Buffer.from(session.call("dump", "d") as string, "latin1"));
      }
      let taken = 0;
      await forAll(
        rounds,
        damagedPayloads(sources.map((source) => source.subarray(0, -10))),
        (payload) => {
          if (session.call("restore", "r", 0, payload, "replace") !== "OK") return;
          expect((session.call("lrange", "r", 0, -1) as Reply[]).length).toBeGreaterThan(0);
          if (++taken % 200 === 0) expect(sound(instance)).toBe(true);
        },
      );
      expect(taken).toBeGreaterThan(rounds / 40);
      session.call("flushall");
      limit(instance, -2);
      expect(sound(instance)).toBe(true);
    }, 600_000);

    test("loads the formats of earlier versions", () => {
      for (const payload of oldPayloads) {
        session.call("del", "old");
        const sealed = signed(payload.subarray(0, -10));
        expect(session.call("restore", "old", 0, sealed)).toBe("OK");
        expect(session.call("lrange", "old", 0, -1)).toEqual(oldElements);
      }
      session.call("flushall");
    });
  });
}

const oldElements = ["a", "7", "-5", "70000", "1", "-8388608", "1234567890123", "z".repeat(64)];

/** Returns the elements as a ziplist. */
function ziplist(): Buffer {
  const encoded = [
    Buffer.from([1, 97]),
    Buffer.from([0xf8]),
    Buffer.from([0xfe, 0xfb]),
    Buffer.from([0xf0, 0x70, 0x11, 0x01]),
    Buffer.from([0xf2]),
    Buffer.from([0xf0, 0, 0, 0x80]),
    Buffer.concat([Buffer.from([0xe0]), Buffer.from(new BigInt64Array([1234567890123n]).buffer)]),
    Buffer.concat([Buffer.from([0x40, 64]), Buffer.from("z".repeat(64))]),
  ];
  const entries: Buffer[] = [];
  let previous = 0;
  let tail = 10;
  for (const [at, data] of encoded.entries()) {
    if (at > 0) tail += previous;
    const whole: Buffer = Buffer.concat([Buffer.from([previous]), data]);
    entries.push(whole);
    previous = whole.length;
  }
  const head = Buffer.alloc(10);
  const body = Buffer.concat(entries);
  head.writeUInt32LE(body.length + 11, 0);
  head.writeUInt32LE(tail, 4);
  head.writeUInt16LE(encoded.length, 8);
  return Buffer.concat([head, body, Buffer.from([255])]);
}

function rdbString(bytes: Buffer): Buffer {
  const long = bytes.length > 63;
  const head = long ? [0x40 | (bytes.length >> 8), bytes.length & 255] : [bytes.length];
  return Buffer.concat([Buffer.from(head), bytes]);
}

const footer = Buffer.alloc(10);
/** Types 1 (elements), 10 (a ziplist) and 14 (several ziplists). The footer is still empty. */
const oldPayloads = [
  Buffer.concat([
    Buffer.from([1, oldElements.length]),
    ...oldElements.map((element) => rdbString(Buffer.from(element))),
    footer,
  ]),
  Buffer.concat([Buffer.from([10]), rdbString(ziplist()), footer]),
  Buffer.concat([Buffer.from([14, 1]), rdbString(ziplist()), footer]),
];
