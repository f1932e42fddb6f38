/** Decodes recorded, patched and damaged messages of the bus. */

import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { Prng } from "../../../../src/base/prng.ts";
import { decodeMessage } from "../../../../src/cluster/bus/decode.ts";
import { encodeMessage } from "../../../../src/cluster/bus/encode.ts";
import { GOSSIP_BYTES, HEADER_BYTES, Header } from "../../../../src/cluster/bus/layout.ts";
import { isPing, NodeFlag } from "../../../../src/cluster/bus/message.ts";
import { slotRangesText } from "../../../../src/cluster/slots/slot-bitmap.ts";
import { decoded, fixtures } from "../../../support/cluster/decoded.ts";
import { messages, plainMessage, TYPES } from "../../../support/cluster/messages.ts";
import { effort } from "../../../support/run/effort.ts";
import { between, forAll, listOf, stepsOf, weighted } from "../../../support/run/property.ts";

function reason(bytes: Uint8Array): string {
  const result = decodeMessage(bytes);
  return "reason" in result ? result.reason : "decoded";
}

function fixture(name: string): Uint8Array {
  const bytes = fixtures.get(name);
  if (bytes === undefined) throw new Error(`no fixture ${name}`);
  return bytes.slice();
}

describe("messages of redis-server 7.0.15", () => {
  test("a ping's header, gossip and hostname", () => {
    const message = decoded(fixture("ping"));
    expect(message).toMatchObject({ currentEpoch: 3, configEpoch: 1, primaryId: "", myIp: "" });
    expect(message.flags).toBe(NodeFlag.primary | NodeFlag.myself);
    expect(message.busPort).toBe(message.port + 10_000);
    expect(slotRangesText(message.slots)).toBe("700-799");
    if (!isPing(message.body)) throw new Error("not a ping");
    expect(message.body.extensions).toEqual({ hostname: "reef.atoll.example" });
    expect(message.body.gossip.length).toBe(3);
    for (const entry of message.body.gossip) {
      expect(entry).toMatchObject({ ip: "127.0.0.1", plainPort: 0, busPort: entry.port + 10_000 });
    }
  });

  test("a ping contains gossip about a failed node", () => {
    const { body } = decoded(fixture("pingOfFailed"));
    if (!isPing(body)) throw new Error("not a ping");
    expect(body.gossip.some(({ flags }) => (flags & NodeFlag.fail) !== 0)).toBe(true);
  });
});

describe("what is refused", () => {
  const ping = fixture("ping");
  const patched = (at: number, ...values: number[]): Uint8Array => {
    const bytes = ping.slice();
    bytes.set(values, at);
    return bytes;
  };

  test("shorter than the header, or than announced, or longer", () => {
    expect(reason(ping.subarray(0, 2255))).toBe(
      "a message of 2255 bytes is shorter than the header",
    );
    expect(reason(ping.subarray(0, 2300))).toStartWith("a length field of");
    expect(reason(new Uint8Array([...ping, 0]))).toStartWith("a length field of");
    expect(reason(new Uint8Array(0))).toBe("a message of 0 bytes is shorter than the header");
  });

  test("another signature, version or type", () => {
    expect(reason(patched(0, 0x72))).toBe("no RCmb signature");
    expect(reason(patched(8, 0, 0))).toBe("bus protocol version 0");
    expect(reason(patched(8, 0, 2))).toBe("bus protocol version 2");
    expect(reason(patched(12, 0, 11))).toBe("unknown message type 11");
    expect(reason(patched(12, 1, 0))).toBe("unknown message type 256");
  });

  test("a gossip count that does not fit the length", () => {
    expect(reason(patched(14, 0, 2))).toStartWith("ping: ");
    expect(reason(patched(14, 0, 4))).toStartWith("ping: ");
    expect(reason(patched(14, 255, 255))).toStartWith("ping: ");
  });

  test("extensions: counted wrong, unpadded, empty, beyond the end", () => {
    const extension = HEADER_BYTES + 3 * GOSSIP_BYTES;
    expect(reason(patched(Header.extensions.offset, 0, 0))).toStartWith("ping: ");
    expect(reason(patched(Header.extensions.offset, 0, 2))).toStartWith("ping: ");
    expect(reason(patched(extension, 0, 0, 0, 31))).toBe(
      "ping: an extension of 31 bytes is not padded",
    );
    expect(reason(patched(extension, 0, 0, 0, 0))).toBe(
      "ping: an extension of 0 bytes is too short",
    );
    expect(reason(patched(extension, 0, 0, 0, 40))).toStartWith("ping: ");
    expect(reason(patched(extension, 255, 255, 255, 248))).toStartWith("ping: ");
    // Without the flag, the extension makes the message too long.
    expect(reason(patched(Header.messageFlags.offset, 0))).toStartWith("ping: ");
    expect(reason(patched(extension + 8, 0x0a))).toBe("ping: a hostname with invalid characters");
  });

  test("names that would do damage in nodes.conf", () => {
    expect(reason(patched(Header.sender.offset + 3, 0x0a))).toBe("ping: a malformed node id");
    expect(reason(patched(Header.sender.offset, 0))).toBe("ping: a malformed node id");
    expect(reason(patched(Header.primaryId.offset, 0x61))).toBe("ping: a malformed node id");
    expect(reason(patched(Header.myIp.offset, 0x31, 0x20))).toBe("ping: a malformed address");
    expect(reason(patched(HEADER_BYTES + 48, 0x2c))).toBe("ping: a malformed address");
    const endless = new Array(46).fill(0x31);
    expect(reason(patched(Header.myIp.offset, ...endless))).toBe("ping: a malformed address");
  });

  test("numbers above the safe integers", () => {
    expect(reason(patched(16, 0, 0x20))).toBe("ping: an epoch or offset of 2^53 or more");
    expect(decoded(patched(16, 0, 0x1f)).currentEpoch).toBeLessThan(2 ** 53);
  });

  test("bodies whose length does not fit their type", () => {
    for (const name of [
      "fail",
      "publish",
      "publishShard",
      "failoverAuthAck",
      "update",
      "mfStart",
    ]) {
      for (const change of [-8, -1, 1, 8]) {
        const original = fixture(name);
        const bytes = new Uint8Array(original.length + change);
        bytes.set(original.subarray(0, bytes.length));
        new DataView(bytes.buffer).setUint32(4, bytes.length);
        expect(reason(bytes)).not.toBe("decoded");
      }
    }
    const publish = fixture("publish");
    publish.set([255, 255, 255, 255, 255, 255, 255, 255], HEADER_BYTES);
    expect(reason(publish)).toStartWith("publish: ");
  });
});

test("decoded messages share no memory with the bytes", async () => {
  await forAll(
    200,
    messages.map((message) => encodeMessage(message)),
    (bytes) => {
      const lent = bytes.slice();
      const message = decoded(lent);
      lent.fill(0xff);
      expect(message).toEqual(decoded(bytes));
    },
  );
});

const fields = [0, 16, 40, 2128, 2168, 2210, 2246, HEADER_BYTES, HEADER_BYTES, HEADER_BYTES];
const inField = fc
  .tuple(fc.constantFrom(...fields), fc.oneof(fc.nat(1), fc.nat(15), fc.nat(119)))
  .map(([field, offset]) => field + offset);
const newByte = fc.tuple(weighted([4, inField], [1, fc.nat()]), fc.oneof(fc.nat(8), fc.nat(255)));
const newType = fc.tuple(fc.constant(13), fc.nat(TYPES.length));

interface Damage {
  readonly longerBy: number;
  readonly isLengthAnnounced: boolean;
  readonly changes: readonly (readonly [at: number, byte: number])[];
}

/** Changes the length, the type, or bytes: mostly in the fields that matter. */
const damage: fc.Arbitrary<Damage> = fc.record({
  longerBy: weighted([7, fc.constant(0)], [3, between(-120, 119)]),
  isLengthAnnounced: fc.nat(9).map((tenth) => tenth < 9),
  changes: listOf(weighted([7, newByte], [1, newType]), 4),
});

function damaged(
  original: Uint8Array,
  { longerBy, isLengthAnnounced, changes }: Damage,
): Uint8Array {
  const bytes = new Uint8Array(original.length + longerBy);
  bytes.set(original.subarray(0, bytes.length));
  if (isLengthAnnounced) new DataView(bytes.buffer).setUint32(4, bytes.length);
  for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
  return bytes;
}

test("mutated messages never throw, and those that decode encode to the same bytes", async () => {
  let accepted = 0;
  await forAll(
    2000,
    fc.tuple(
      messages.map((message) => encodeMessage(message)),
      stepsOf(damage, 10),
    ),
    ([original, damages]) => {
      for (const bytes of damages.map((each) => damaged(original, each))) {
        // The message lies between other bytes, so that a read out of bounds would find them.
        const wide = new Uint8Array(bytes.length + 64).fill(0x5a);
        wide.set(bytes, 32);
        const result = decodeMessage(wide.subarray(32, 32 + bytes.length));
        if ("reason" in result) expect(result.reason).not.toBe("");
        else {
          accepted++;
          expect(decoded(encodeMessage(result.message))).toEqual(result.message);
        }
      }
    },
  );
  expect(accepted).toBeGreaterThan(effort(250, 1000));
});

test("the secret of Redis 8 is not taken for Valkey's client address, whose number it has", () => {
  for (const payload of [new Prng(1).bytes(40), new Uint8Array(40).fill(0x61)]) {
    const body = {
      type: "ping",
      gossip: [],
      extensions: { unknown: [{ type: 4, payload }] },
    } as const;
    expect(decoded(encodeMessage(plainMessage(body))).body).toEqual(body);
  }
});
