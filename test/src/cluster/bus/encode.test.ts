/** Recorded messages of the bus are the same after encoding and decoding. */
import { describe, expect, test } from "bun:test";
import { encodeMessage } from "../../../../src/cluster/bus/encode.ts";
import { decoded, fixtures } from "../../../support/cluster/decoded.ts";
import { TYPES } from "../../../support/cluster/messages.ts";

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
