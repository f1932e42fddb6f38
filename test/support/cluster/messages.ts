/** Bus messages for tests: a plain one, and random ones of every type. */

import * as fc from "fast-check";
import type { PublishBody } from "../../../src/cluster/bus/message.ts";
import {
  type BusMessage,
  type GossipEntry,
  type MessageBody,
  MessageFlag,
  MessageType,
  type MessageTypeName,
} from "../../../src/cluster/bus/message.ts";
import { PublicationRun, readPublications } from "../../../src/cluster/bus/publications.ts";
import { SLOT_BITMAP_BYTES } from "../../../src/cluster/slots/slot-bitmap.ts";
import { between, int64, listOf, noise, weighted } from "../run/property.ts";

export const TYPES = Object.keys(MessageType) as MessageTypeName[];

export function plainMessage(body: MessageBody): BusMessage {
  return {
    sender: "0123456789abcdef0123456789abcdef01234567",
    currentEpoch: 7,
    configEpoch: 5,
    replicationOffset: 1234,
    slots: new Uint8Array(SLOT_BITMAP_BYTES),
    primaryId: "",
    myIp: "",
    port: 7000,
    plainPort: 0,
    busPort: 17_000,
    flags: 1,
    state: "ok",
    messageFlags: 0,
    body,
  };
}

const nodeId = noise(20, 20).map((bytes) => bytes.toHex());
const slots = noise(SLOT_BITMAP_BYTES, SLOT_BITMAP_BYTES);
const epoch = int64.map((value) => Number(BigInt.asUintN(53, value)));
const word = fc.nat(0xffff_ffff);
const port = fc.nat(65_535);
const flags = fc.nat(1023);
const ip = fc.constantFrom(
  "",
  "10.0.0.1",
  "255.255.255.255",
  "2001:db8::1",
  "fe80::1%eth0",
  "1".repeat(45),
);

const gossipEntry: fc.Arbitrary<GossipEntry> = fc.record({
  nodeId,
  pingSentSeconds: word,
  pongReceivedMs: fc.nat(0xffff_ffff * 1000 + 999),
  ip,
  port,
  busPort: port,
  flags,
  plainPort: port,
});

const padded = fc.nat(5).chain((words) => noise(8 * words, 8 * words));
const unknown = fc.record({ type: between(8, 1007), payload: padded });
const allExtensions = fc.record(
  {
    hostname: between(1, 250).map((from) => "a.very-long.host".repeat(16).slice(from)),
    clientIpv4: fc.constant("198.51.100.7"),
    clientIpv6: fc.constant("2001:db8::7"),
    clientPort: between(1, 65_535),
    clientTlsPort: between(1, 65_535),
    forgotten: fc.tuple(fc.record({ nodeId, seconds: fc.constant(60) })),
    unknown: listOf(unknown, 2, 1),
  },
  { requiredKeys: [] },
);
const extensions = weighted([1, fc.constant({})], [4, allExtensions]);

const type = <const T extends MessageTypeName[]>(...names: T) =>
  fc.constantFrom<T[number]>(...names);

/** The weights are the numbers of types. */
const bodies: fc.Arbitrary<MessageBody> = weighted(
  [
    3,
    fc.record({ type: type("ping", "pong", "meet"), gossip: listOf(gossipEntry, 4), extensions }),
  ],
  [1, fc.record({ type: type("fail"), nodeId })],
  [
    2,
    fc
      .record({ type: type("publish", "publishShard"), channel: noise(19), message: noise(199) })
      .map((it) => runOf(it.type, [it.channel, it.message])),
  ],
  [3, fc.record({ type: type("failoverAuthRequest", "failoverAuthAck", "mfStart") })],
  [1, fc.record({ type: type("update"), nodeId, configEpoch: epoch, slots })],
  [
    1,
    fc.record({
      type: type("module"),
      moduleId: fc.bigInt(0n, 2n ** 64n - 1n),
      moduleType: fc.nat(255),
      payload: noise(49),
    }),
  ],
);

export const messages: fc.Arbitrary<BusMessage> = fc
  .record({
    sender: nodeId,
    currentEpoch: epoch,
    configEpoch: epoch,
    replicationOffset: epoch,
    slots,
    primaryId: fc.oneof(fc.constant(""), nodeId),
    myIp: ip,
    port,
    plainPort: port,
    busPort: port,
    flags,
    state: fc.constantFrom("ok", "fail"),
    messageFlags: fc.nat(3),
    body: bodies,
  })
  .map((message) => {
    const { body, messageFlags } = message;
    const isExtended = "extensions" in body && Object.keys(body.extensions).length > 0;
    return { ...message, messageFlags: messageFlags | (isExtended ? MessageFlag.extensions : 0) };
  });

/** Returns a run of published messages, each with its channel. */
export function runOf(type: PublishBody["type"], ...pairs: (Uint8Array | string)[][]): PublishBody {
  const run = new PublicationRun();
  for (const pair of pairs) {
    const [channel, message] = pair.map((part) => Buffer.from(part));
    run.add(Buffer.concat([channel, message]), 0, channel.length, channel.length, message.length);
  }
  return run.take(type);
}

/** Returns the channels and messages of a run. */
export function textsIn(body: PublishBody): string[][] {
  const pairs: string[][] = [];
  readPublications(body, (bytes, channelAt, _channelLength, at, length) => {
    const text = (start: number, end: number) =>
      new TextDecoder().decode(bytes.subarray(start, end));
    pairs.push([text(channelAt, at), text(at, at + length)]);
  });
  return pairs;
}
