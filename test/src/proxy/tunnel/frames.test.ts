import { expect, test } from "bun:test";
import { utf8 } from "../../../../src/base/bytes/bytes.ts";
import { Prng } from "../../../../src/base/prng.ts";
import {
  decodeOpening,
  encodeOpening,
  FrameReader,
  FrameType,
  FrameWriter,
  idMax,
  payloadBytesMax,
  windowBytes,
} from "../../../../src/proxy/tunnel/frames.ts";
import { testSeed } from "../../../support/run/seed.ts";

const written = (writer: FrameWriter) => writer.bytes.slice(0, writer.length);

test("the layout of version 1", () => {
  const writer = new FrameWriter();
  writer.addPayload(FrameType.Data, 0x01020304, utf8("-ab-"), 1, 2);
  writer.add(FrameType.Credit, 1, 0x030201);
  expect([...written(writer)]).toEqual([2, 2, 0, 0, 4, 3, 2, 1, 97, 98, 3, 1, 2, 3, 1, 0, 0, 0]);
  expect([windowBytes, payloadBytesMax]).toEqual([262_144, 32_768]);
});

test("frames are the same wherever the input is cut", () => {
  const random = new Prng(testSeed);
  const writer = new FrameWriter();
  const sent = Array.from({ length: 300 }, () => {
    const id = 1 + random.below(idMax);
    const payload = random.bytes(random.below(1 + random.pick([0, 9, 99, payloadBytesMax])));
    if (payload.length === 0) writer.add(FrameType.End, id);
    else writer.addPayload(FrameType.Data, id, payload, 0, payload.length);
    return { id, payload };
  });
  const reader = new FrameReader();
  const found = [];
  for (let input = written(writer); input.length > 0;) {
    const length = 1 + random.below(random.pick([2, 20, 70_000]));
    reader.push(input.subarray(0, length));
    input = input.subarray(length);
    while (reader.next()) {
      const { id, bytes, offset, value } = reader;
      found.push({ id, payload: bytes.slice(offset, offset + value) });
    }
    if (random.chance(0.5)) reader.compact();
  }
  expect(found).toEqual(sent);
});

test("a payload stays valid while more input arrives", () => {
  const writer = new FrameWriter();
  writer.addPayload(FrameType.Data, 1, utf8("abc"), 0, 3);
  const reader = new FrameReader();
  reader.push(written(writer));
  reader.next();
  const payload = reader.bytes.subarray(reader.offset, reader.offset + reader.value);
  for (let count = 0; count < 100; count++) reader.push(new Uint8Array(1000));
  expect(payload).toEqual(utf8("abc"));
});

test.each([
  [0, 1, 1, "unknown type 0"],
  [13, 0, 0, "unknown type 13"],
  [FrameType.Data, 0, 1, "ID 0"],
  [FrameType.Data, 2 ** 30, 1, "ID 1073741824"],
  [FrameType.End, 2 ** 32 - 1, 0, "ID 4294967295"],
  [FrameType.Ping, 1, 0, "ID 1"],
  [FrameType.Data, 1, 0, "value 0"],
  [FrameType.Open, 1, payloadBytesMax + 1, "value 32769"],
  [FrameType.Credit, 1, windowBytes + 1, "value 262145"],
  [FrameType.End, 1, 1, "value 1"],
])("type %d, ID %d and value %d are refused from the header alone", (type, id, value, fault) => {
  const writer = new FrameWriter();
  writer.add(type, id, value);
  const reader = new FrameReader();
  reader.push(written(writer));
  expect(reader.next()).toBe(false);
  expect(reader.fault).toEndWith(fault);
});

test("an opening keeps every byte of a login, and leaves out what is no address", () => {
  const addresses = { remoteAddress: "[fe80::1%eth0]:5", localAddress: "10.0.0.1:6" };
  for (const login of [undefined, { user: "" }, { user: 'a"\xff', password: "\0\r\n\x80" }]) {
    expect(decodeOpening(encodeOpening({ ...addresses, login }))).toEqual({ ...addresses, login });
  }
  const odd = encodeOpening({ ...addresses, remoteAddress: "a b", login: undefined });
  expect(decodeOpening(odd)?.remoteAddress).toBe("");
});

test.each([
  "[",
  "{}",
  '["a"]',
  '["a","b",1]',
  '["a","b","c",null]',
  '["a user=x","b"]',
  '["a","b\\n"]',
  '["","","","",""]',
])("%s is no opening", (text) => expect(decodeOpening(utf8(text))).toBeUndefined());

test("a client whose replies are taken back does not end in good order", () => {
  const writer = new FrameWriter();
  for (const id of [1, 2]) writer.add(FrameType.End, id);
  writer.removeData(1);
  expect([writer.bytes[0], writer.bytes[8]]).toEqual([FrameType.Gone, FrameType.End]);
});
