import { expect, test } from "bun:test";
import { uplinkAmong } from "../../../src/health/uplink.ts";
import { readUplinkInfo } from "../../../src/resp/uplink-info.ts";
import { statusOf } from "../../support/tools/uplink-status.ts";

test("INFO without a known state has no uplink", () => {
  for (const info of ["role:master\r\n", "uplink_state:asleep\r\n"])
    expect(readUplinkInfo(info)).toBeUndefined();
});

test("a node that gets the reports counts before one that does not", () => {
  const stopped = statusOf("stopped");
  const behind = statusOf("behind");
  expect(uplinkAmong([undefined, stopped, behind])).toBe(behind);
  expect(uplinkAmong([undefined, stopped])).toBe(stopped);
  expect(uplinkAmong([undefined])).toBeUndefined();
});
