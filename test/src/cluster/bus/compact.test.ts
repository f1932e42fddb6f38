import { expect, test } from "bun:test";
import { Prng } from "../../../../src/base/prng.ts";
import { compact, expand, expandedBytesMax } from "../../../../src/cluster/bus/compact.ts";
import { encodeMessage } from "../../../../src/cluster/bus/encode.ts";
import { HEADER_BYTES } from "../../../../src/cluster/bus/layout.ts";
import { LinkDecoder } from "../../../../src/cluster/bus/link-decoder.ts";
import { BusLink } from "../../../../src/io/net/bus-link.ts";
import { plainMessage } from "../../../support/cluster/messages.ts";
import { testSeed } from "../../../support/run/seed.ts";

const message = plainMessage({ type: "mfStart" });
const full = encodeMessage(message);

function bytesWithRuns(length: number, runLengthMax: number, random = new Prng(testSeed)) {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at += 1 + random.below(runLengthMax))
    bytes.fill(random.below(256), at, at + runLengthMax);
  new DataView(bytes.buffer).setUint32(4, length);
  return bytes;
}

/** Returns a link whose seal only records the frames. */
function sealedLink() {
  const link = new BusLink(1);
  let sent: Uint8Array;
  link.seal = {
    sealInto: (frame) => {
      sent = frame.slice();
      return 0;
    },
  };
  link.becomeReady();
  const send = () => {
    link.send(full);
    return sent;
  };
  return { send, receive: (frame) => link.decoder.decode([frame], expect.unreachable) };
}

test.each([1, 3, 5, 300])("bytes with runs of up to %d return unchanged", (runLengthMax) => {
  const random = new Prng(testSeed);
  for (let round = 0; round < 30; round++) {
    const length = round === 0 ? expandedBytesMax : HEADER_BYTES + random.below(1000);
    const bytes = bytesWithRuns(length, runLengthMax, random);
    expect(expand(compact(bytes))).toEqual(bytes);
  }
});

test("a frame that is cut, or expands too far, is skipped with a reason", () => {
  const frame = compact(full);
  const bad = [compact(bytesWithRuns(expandedBytesMax + 1, 300))];
  for (let length = 4; length < frame.length; length++) bad.push(frame.subarray(0, length));
  const reasons = [];
  const decoded = new LinkDecoder().decode([...bad, frame], (reason) => reasons.push(reason));
  expect(decoded).toEqual([message]);
  expect(reasons).toEqual(bad.map(() => "a compact message is malformed or too long"));
});

test("after one full message, both ends of a link send compact ones", () => {
  const one = sealedLink();
  const other = sealedLink();
  expect(one.send()).toHaveLength(HEADER_BYTES);
  expect(other.receive(one.send())).toEqual([message]);
  expect(one.receive(other.send())).toEqual([message]);
  for (const link of [one, other]) expect(link.send().length).toBeLessThan(HEADER_BYTES / 10);
});

test("a node that makes no offer keeps getting full messages", () => {
  const link = sealedLink();
  link.receive(full);
  expect(link.send()).toHaveLength(HEADER_BYTES);
});
