import { expect, test } from "bun:test";
import { StagingNames } from "../../../src/backup/large/staging.ts";
import { scanPrimaries } from "../../../src/uplink-daemon/discovery.ts";

test("a scan leaves out the values that a restore is still building", async () => {
  const items = ["readings", new StagingNames().of("readings")].map((text) => ({ text }));
  const call = async () => ({ text: "", items: [{ text: "0" }, { items }] });
  const site = { primaries: [{ open: () => undefined, connection: { call } }] };
  const found: string[] = [];
  await scanPrimaries(site as never, "*", "stream", (keys) => found.push(...keys));
  expect(found).toEqual(["readings"]);
});
