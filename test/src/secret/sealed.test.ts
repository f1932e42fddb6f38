import { describe, expect, test } from "bun:test";
import { createHmac, hkdfSync } from "node:crypto";
import { concat, latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { SealedLink, type SealOptions } from "../../../src/secret/sealed.ts";
import { Secret } from "../../../src/secret/secret.ts";

const [older, newer, foreign] = ["older", "newer", "foreign"].map((text) => new Secret(text));

function end(role, options: Partial<SealOptions> = {}) {
  return new SealedLink({
    role,
    secrets: [older],
    purpose: "bus",
    recordBytesMax: 50_000,
    ...options,
  });
}

/** Runs the handshake. `change` gets each of its four messages on the way. */
function shake(first = {}, second = {}, change = (bytes, _index) => bytes) {
  const ends = [end("connecting", first), end("listening", second)];
  const faults = [undefined, undefined];
  const sent = [];
  for (let bytes = ends[0].hello; bytes !== undefined;) {
    const to = sent.push(bytes) % 2;
    const received = ends[to].receive(change(bytes, sent.length - 1));
    faults[to] ??= received.fault;
    bytes = received.reply;
  }
  return { connecting: ends[0], listening: ends[1], faults, sent };
}

const flipped = (bytes, at) => Uint8Array.from(bytes, (byte, i) => (i === at ? byte ^ 1 : byte));

describe("the handshake", () => {
  test.each([
    [[older], [older], older],
    [[older, newer], [older], older],
    [[older], [older, newer], older],
    [[older, newer], [older, newer], newer],
    [[newer], [older, newer], newer],
    [[older, newer], [newer], newer],
    [[foreign, older], [older, newer], older],
  ])("uses the newest common secret, case %#", (first, second, used) => {
    const { connecting, listening, faults } = shake({ secrets: first }, { secrets: second });
    expect(faults).toEqual([undefined, undefined]);
    expect(connecting.secret).toBe(used);
    expect(listening.secret).toBe(used);
  });

  test.each([
    ["another secret", { secrets: [foreign] }, {}, "wrong-secret"],
    ["another purpose", { purpose: "box" }, {}, "wrong-secret"],
    ["another site", { site: "a" }, { site: "b" }, "other-site"],
    ["a site at one end", { site: "a" }, {}, "other-site"],
    ["another site and secret", { site: "a", secrets: [foreign] }, {}, "wrong-secret"],
  ])("fails at both ends with %s", (_name, first, second, fault) => {
    const { connecting, listening, faults } = shake(first, second);
    expect(faults).toEqual([fault, fault]);
    expect([connecting.secret, listening.secret]).toEqual([undefined, undefined]);
  });

  test("gives a stranger nothing that follows from the secret", () => {
    expect([...shake({ secrets: [foreign] }).sent[3]]).toEqual([1, ...new Uint8Array(32)]);
  });

  test("knows an open link by its first byte, and then accepts nothing", () => {
    const listening = end("listening");
    expect(listening.receive(latin1("R")).fault).toBe("no-secret");
    expect(listening.receive(end("connecting").hello)).toEqual({ records: [] });
  });

  test("opens no link if any byte is altered", () => {
    for (const [index, { length }] of shake().sent.entries()) {
      for (let at = 0; at < length; at++) {
        const { connecting } = shake({}, {}, (bytes, i) =>
          i === index ? flipped(bytes, at) : bytes,
        );
        expect(connecting.secret).toBeUndefined();
      }
    }
  });

  test("cannot be replayed to either side", () => {
    const { sent } = shake();
    expect(end("listening").receive(concat([sent[0], sent[2]])).fault).toBe("wrong-secret");
    expect(end("connecting").receive(concat([sent[1], sent[3]])).fault).toBe("wrong-secret");
  });

  test("cannot be reflected", () => {
    const connecting = end("connecting");
    const offer = connecting.receive(connecting.hello).reply;
    const answer = concat([Uint8Array.of(0), offer.subarray(32, 64)]);
    expect(connecting.receive(answer).fault).toBe("wrong-secret");
  });
});

describe("records", () => {
  const texts = ["first", "", "x".repeat(300), "y".repeat(40_000), "z".repeat(20_000), "last"];

  test.each([1, 3, 37, 1000, 30_000, 100_000])("arrive in chunks of %d bytes", (size) => {
    const { connecting, listening } = shake();
    const stream = concat(texts.map((text) => connecting.seal(latin1(text))));
    const got = [];
    for (let at = 0; at < stream.length; at += size)
      got.push(...listening.receive(stream.subarray(at, at + size)).records.map(latin1Text));
    expect(got).toEqual(texts);
    expect(listening.bufferBytes).toBeLessThan(20_000);
  });

  test("are not delivered if any byte is altered", () => {
    for (let at = 0; at < 4 + 5 + 32; at++) {
      const { connecting, listening } = shake();
      const record = flipped(connecting.seal(latin1("first")), at);
      const received = listening.receive(concat([record, connecting.seal(new Uint8Array(300))]));
      expect(received).toEqual({ records: [], fault: "altered" });
    }
  });

  test.each([
    ["repeated", (own) => [own[0], own[0]], 1],
    ["reordered", (own) => [own[1], own[0]], 0],
    ["left out", (own) => [own[0], own[2]], 1],
    ["cut", (own) => [own[0].subarray(0, 10), own[1]], 0],
    ["reflected", (_own, back) => [back], 0],
    ["from another link", () => [shake().connecting.seal(latin1("a"))], 0],
  ])("end the link if they are %s", (_name, choose, delivered) => {
    const { connecting, listening } = shake();
    const own = ["a", "b", "c"].map((text) => connecting.seal(latin1(text)));
    const received = listening.receive(concat(choose(own, listening.seal(latin1("a")))));
    expect(received.fault).toBe("altered");
    expect(received.records).toHaveLength(delivered);
  });

  test("that are too long are refused by their length", () => {
    const { connecting, listening } = shake();
    const start = connecting.seal(new Uint8Array(50_001)).subarray(0, 4);
    expect(listening.receive(start).fault).toBe("altered");
  });
});

test("the format is the documented one, also towards a later version", () => {
  const hkdf = (key, salt, label) =>
    Buffer.from(hkdfSync("sha256", key, salt, `atoll ${label}`, 32));
  const hmac = (key, ...parts) => createHmac("sha256", key).update(concat(parts)).digest();
  const key = hkdf("older", "", "secret");
  const listening = end("listening", { site: "here" });
  const hello = latin1(`ATsl\x07${"r".repeat(32)}`);
  const other = listening.receive(hello).reply;
  expect(latin1Text(other.subarray(0, 5))).toBe("ATsl\x01");
  const site = hmac("ATsl", latin1("here"));
  const proof = hmac(hkdf(key, "", "proof connecting bus"), hello, other, site);
  const offer = concat([site, new Uint8Array(32), proof]);
  const before = concat([hello, other, offer, Uint8Array.of(0)]);
  const answer = hmac(hkdf(key, "", "proof listening bus"), before);
  expect([...listening.receive(offer).reply]).toEqual([0, ...answer]);
  const recordKey = hkdf(key, concat([before, answer]), "records listening bus");
  const body = latin1("\0\0\0\x02hi");
  for (const count of [0, 1]) {
    const tag = hmac(recordKey, Uint8Array.of(0, 0, 0, 0, 0, 0, 0, count), body);
    expect([...listening.seal(latin1("hi"))]).toEqual([...body, ...tag]);
  }
});
