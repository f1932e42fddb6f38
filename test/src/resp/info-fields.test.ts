import { expect, test } from "bun:test";
import { infoNumber, infoText } from "../../../src/resp/info-fields.ts";

const info =
  "used_memory_rss:9\r\nused_memory:5\r\nrole:master\r\nlag:-1\r\ndb0:keys=3,expires=1\r\n";

test("a field is found by its whole name", () => {
  const names = ["used_memory", "lag", "db0:keys", "memory", "role"];
  expect(names.map((name) => infoNumber(info, name))).toEqual([5, -1, 3, undefined, undefined]);
  expect([infoText(info, "role"), infoText(info, "used")]).toEqual(["master", undefined]);
});
