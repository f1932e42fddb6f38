import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { concat } from "../../../../src/base/bytes/bytes.ts";
import { encodeMessage } from "../../../../src/cluster/bus/encode.ts";
import { BusFramer, busMessageBytesMax } from "../../../../src/cluster/bus/framer.ts";
import { messages, plainMessage, runOf } from "../../../support/cluster/messages.ts";
import {
  between,
  forAll,
  noise,
  sampleOf,
  stepsOf,
  weighted,
} from "../../../support/run/property.ts";

/** Returns the frames as hex digests, so that thousands compare fast, and the reason why the link must be closed. */
function outcome(framer: BusFramer, chunks: readonly Uint8Array[]): string[] {
  const seen: string[] = [];
  for (const chunk of chunks) {
    // The socket reuses a chunk's memory after `push` has returned.
    const lent = chunk.slice();
    const { frames, reason } = framer.push(lent);
    for (const frame of frames) seen.push(digest(frame));
    lent.fill(0xee);
    if (reason !== undefined) return [...seen, reason];
  }
  return seen;
}

function digest(bytes: Uint8Array): string {
  return `${bytes.length}:${Bun.hash(bytes)}`;
}

/** Returns the first bytes of a message with this length. */
function prefix(length: number): Uint8Array {
  const bytes = Uint8Array.of(0x52, 0x43, 0x6d, 0x62, 0, 0, 0, 0);
  new DataView(bytes.buffer).setUint32(4, length);
  return bytes;
}

describe("a stream that arrives in pieces", async () => {
  const three = (await sampleOf(messages, 3)).map((message) => encodeMessage(message));
  const stream = concat(three);
  const whole = three.map(digest);

  test("cut into two at every byte", () => {
    for (let cut = 0; cut <= stream.length; cut++) {
      const parts = [stream.subarray(0, cut), stream.subarray(cut)];
      expect(outcome(new BusFramer(), parts), `cut at ${cut}`).toEqual(whole);
    }
  });

  test("one byte at a time", () => {
    const parts = Array.from(stream, (byte) => Uint8Array.of(byte));
    expect(outcome(new BusFramer(), parts)).toEqual(whole);
  });

  test("random pieces, messages of all sizes", async () => {
    const frames = weighted(
      [9, messages.map((message) => encodeMessage(message))],
      [1, fc.nat(100_000).map(publish)],
    );
    const pieces = fc.oneof(...[4, 40, 3000, 70_000].map((most) => between(1, most)));
    await forAll(60, fc.tuple(stepsOf(frames, 12), stepsOf(pieces, 100)), ([sent, lengths]) => {
      let rest = concat(sent);
      const parts = lengths.map((length) => {
        const part = rest.subarray(0, length);
        rest = rest.subarray(length);
        return part;
      });
      expect(outcome(new BusFramer(), [...parts, rest])).toEqual(sent.map(digest));
    });
  });
});

describe("links that must be closed", () => {
  const good = encodeMessage(plainMessage({ type: "mfStart" }));

  test("a wrong signature, detected at the eighth byte", () => {
    const framer = new BusFramer();
    expect(framer.push(new TextEncoder().encode("GET / H"))).toEqual({ frames: [] });
    expect(framer.push(new TextEncoder().encode("T"))).toEqual({
      frames: [],
      reason: "no RCmb signature",
    });
  });

  test("a length below that of the header or above the limit", () => {
    expect(outcome(new BusFramer(), [prefix(2255)])[0]).toContain("below the header's");
    expect(outcome(new BusFramer(), [prefix(0)])[0]).toContain("below the header's");
    expect(outcome(new BusFramer(), [prefix(busMessageBytesMax + 1)])[0]).toContain("is above");
    expect(outcome(new BusFramer(), [prefix(0xffff_ffff)])[0]).toContain("is above");
    expect(outcome(new BusFramer(), [prefix(busMessageBytesMax)])).toEqual([]);
    expect(outcome(new BusFramer(3000), [prefix(3001)])[0]).toContain("is above 3000");
  });

  test("messages before invalid bytes are still returned, however the stream is cut", () => {
    const stream = concat([good, good, new Uint8Array(20)]);
    for (let cut = 0; cut <= stream.length; cut++) {
      const parts = [stream.subarray(0, cut), stream.subarray(cut)];
      const seen = outcome(new BusFramer(), parts);
      expect(seen, `cut at ${cut}`).toEqual([digest(good), digest(good), "no RCmb signature"]);
    }
  });
});

describe("memory", () => {
  test("an announced length does not allocate memory", () => {
    const framer = new BusFramer();
    framer.push(prefix(busMessageBytesMax));
    expect(framer.bufferBytes).toBeLessThanOrEqual(4096);
    framer.push(new Uint8Array(100_000));
    expect(framer.bufferBytes).toBeLessThan(250_000);
  });

  test("the buffer of a large message is freed when it is complete", () => {
    const framer = new BusFramer();
    const large = publish(5_000_000);
    const parts: Uint8Array[] = [];
    for (let at = 0; at < large.length; at += 65_536) parts.push(large.subarray(at, at + 65_536));
    expect(outcome(framer, parts)).toEqual([digest(large)]);
    expect(framer.bufferBytes).toBe(0);
  });

  test("garbage never uses more memory than its own length", async () => {
    const announced = fc
      .tuple(fc.nat(9999), noise(4999))
      .map(([length, rest]) => concat([prefix(length), rest]));
    await forAll(200, stepsOf(weighted([4, noise(4999)], [1, announced]), 20), (chunks) => {
      const framer = new BusFramer();
      let arrived = 0;
      for (const chunk of chunks) {
        arrived += chunk.length;
        if (framer.push(chunk).reason !== undefined) break;
        expect(framer.bufferBytes).toBeLessThanOrEqual(2 * arrived + 4096);
      }
    });
  });
});

function publish(length: number): Uint8Array {
  const message = new Uint8Array(length).fill(length & 0xff);
  return encodeMessage(plainMessage(runOf("publish", [Uint8Array.of(1), message])));
}
