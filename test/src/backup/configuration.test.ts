import { expect, test } from "bun:test";
import {
  isUpToDate,
  packConfiguration,
  unpackConfiguration,
} from "../../../src/backup/configuration.ts";
import { Packer } from "../../../src/backup/format.ts";

const saved = { text: "user app on", omitted: [], local: [], isLocalComplete: true };
const secret = { derive: (_, salt) => Bun.SHA256.hash(salt) };

test("an encrypted configuration opens only with the key of its own backup", () => {
  const packers = [new Packer("a", secret), new Packer("b", secret), new Packer("a", undefined)];
  for (const writer of packers) {
    const manifest = { number: 1, configuration: packConfiguration(writer, saved) };
    expect(unpackConfiguration(writer, manifest)).toEqual(saved);
    for (const reader of packers.filter((each) => each !== writer))
      expect(() => unpackConfiguration(reader, manifest)).toThrow("damaged configuration");
  }
});

test("the configuration does not share its nonce with the first piece", () => {
  const packer = new Packer("a", secret);
  const stored = Buffer.from(packConfiguration(packer, saved), "base64");
  expect(() => packer.unpack(stored, 0, 0)).toThrow();
});

const hz = { name: "hz" };
const rest = { name: "http-rest", value: "no" };

test.each([
  ["a silent box", true, { local: [hz], isLocalComplete: false }],
  ["another order of the boxes", true, { local: [rest, hz] }],
  ["a removed setting", false, { local: [hz] }],
  [
    "a new value beside a silent box",
    false,
    { local: [{ ...rest, value: "yes" }], isLocalComplete: false },
  ],
  ["a new text", false, { text: "" }],
  ["a new line with a credential", false, { omitted: ["user b"] }],
])("after %s, the saved configuration is up to date: %p", (_, expected, change) => {
  const before = { ...saved, local: [hz, rest] };
  expect(isUpToDate(before, { ...before, ...change })).toBe(expected);
});
