import { expect, test } from "bun:test";
import { escapeSeparators, readKeeperInfo } from "../../../src/resp/keeper-info.ts";

const info = (state: string, next: string) =>
  `# Cluster\r\ncluster_keeper_paused:1\r\ncluster_keeper_state:${state}\r\ncluster_keeper_next:${next}\r\n`;

test("a text has no separators in INFO, and is read as it was", () => {
  const next = "[::1]:7000, a=b, 50 %, %3A, %zz";
  expect(escapeSeparators(next)).not.toMatch(/[:=]/);
  expect(readKeeperInfo(info("waiting", escapeSeparators(next)))).toEqual({
    state: "waiting",
    next,
    isPausedHere: true,
  });
});

test("a node without a keeper, or with an unknown state, has no outlook", () => {
  expect(readKeeperInfo("cluster_enabled:1\r\n")).toBeUndefined();
  expect(readKeeperInfo(info("dreaming", ""))).toBeUndefined();
});
