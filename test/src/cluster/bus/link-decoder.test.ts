import { expect, test } from "bun:test";
import { encodeMessage } from "../../../../src/cluster/bus/encode.ts";
import { HEADER_BYTES } from "../../../../src/cluster/bus/layout.ts";
import { LinkDecoder } from "../../../../src/cluster/bus/link-decoder.ts";
import { plainMessage, runOf, textsIn } from "../../../support/cluster/messages.ts";

const frame = (text: string, header = {}, type = "publish") =>
  encodeMessage({ ...plainMessage(runOf(type, ["c", text])), ...header });

test("only messages with the same header are joined, and all keep their order and their bytes", () => {
  const decoder = new LinkDecoder();
  decoder.decode([frame("0")], () => {});
  const wrongLength = frame("bad");
  wrongLength[HEADER_BYTES + 3]++;
  const frames = [
    ...[
      frame("1"),
      frame("22"),
      encodeMessage(plainMessage({ type: "mfStart" })),
      frame("3"),
      wrongLength,
    ],
    ...[frame("4", {}, "publishShard"), frame("5", { currentEpoch: 99 }, "publishShard")],
  ].map((bytes) => Buffer.from(bytes));
  const skipped: string[] = [];
  const messages = decoder.decode(frames, (reason) => skipped.push(reason));
  for (const bytes of frames) bytes.fill(0);
  expect(
    messages.map(({ body }) => `${body.type} ${"items" in body ? textsIn(body) : ""}`),
  ).toEqual([
    "publish c,1,c,22",
    "mfStart ",
    "publish c,3",
    "publishShard c,4",
    "publishShard c,5",
  ]);
  expect([messages[0].body.count, messages[4].currentEpoch, skipped.length]).toEqual([2, 99, 1]);
});
