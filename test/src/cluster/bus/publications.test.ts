import { expect, test } from "bun:test";
import { encodeMessage } from "../../../../src/cluster/bus/encode.ts";
import { plainMessage, runOf } from "../../../support/cluster/messages.ts";

test("a run has the bytes of its single messages, also in memory that was used before", () => {
  const texts = ["one", "", "x".repeat(5000)];
  const run = plainMessage(runOf("publish", ...texts.map((text) => ["c", text])));
  const singles = Buffer.concat(
    texts.map((text) => encodeMessage(plainMessage(runOf("publish", ["c", text])))),
  );
  for (const size of [100, 100_000])
    expect(singles.equals(encodeMessage(run, new Uint8Array(size).fill(7)))).toBe(true);
});
