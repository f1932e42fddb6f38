/** Random messages of the bus are the same after encoding and decoding. */
import { expect, test } from "bun:test";
import { encodeMessage } from "../../../../src/cluster/bus/encode.ts";
import { decoded } from "../../../support/cluster/decoded.ts";
import { messages, TYPES } from "../../../support/cluster/messages.ts";
import { forAll } from "../../../support/run/property.ts";

test("messages of every type are equal after encoding and decoding", async () => {
  const seen = new Set<string>();
  await forAll(2000, messages, (message) => {
    seen.add(message.body.type);
    expect(decoded(encodeMessage(message))).toEqual(message);
  });
  expect(seen).toEqual(new Set(TYPES));
});
