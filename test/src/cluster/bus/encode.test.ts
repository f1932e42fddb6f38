/** Recorded and random messages of the bus are the same after encoding and decoding. */
import { describe, expect, test } from "bun:test";
import { encodeMessage } from "../../../../src/cluster/bus/encode.ts";
import { decoded, fixtures } from "../../../support/cluster/decoded.ts";
import { messages, TYPES } from "../../../support/cluster/messages.ts";
import { forAll } from "../../../support/property.ts";

describe("messages of redis-server 7.0.15", () => {
  test("include every type except module", () => {
    const heard = new Set([...fixtures.values()].map((bytes) => decoded(bytes).body.type));
    expect(TYPES.filter((type) => !heard.has(type))).toEqual(["module"]);
  });

  for (const [name, bytes] of fixtures) {
    test(`${name} decodes and encodes to the same ${bytes.length} bytes`, () => {
      const message = decoded(bytes);
      expect(encodeMessage(message)).toEqual(bytes);
    });
  }
});

test("messages of every type are equal after encoding and decoding", () => {
  const seen = new Set<string>();
  forAll(2000, messages, (message) => {
    seen.add(message.body.type);
    expect(decoded(encodeMessage(message))).toEqual(message);
  });
  expect(seen).toEqual(new Set(TYPES));
});
