import { expect, test } from "bun:test";
import { takeoverOf } from "../../../../src/cli/up/cluster-topology.ts";
import { parseClusterNodes } from "../../../../src/resp/node-lines.ts";

const nodes = parseClusterNodes(
  [
    "a 127.0.0.1:1@11 myself,master - 0 0 1 connected 0-99",
    "b 127.0.0.1:2@12 master,fail? - 0 0 2 connected 100-199",
    "c 127.0.0.1:3@13 master - 0 0 3 connected 200-299",
    "d 127.0.0.1:4@14 slave b 0 0 2 connected",
    "e 127.0.0.1:5@15 master - 0 0 4 connected",
  ].join("\n"),
);

/** Returns which replicas replace the first of these ports when all of them are down. */
function succession(...down: readonly number[]): string {
  const found = takeoverOf(nodes, down[0] ?? 0, (port) => !down.includes(port));
  if (found === undefined) return "nobody";
  const ids = found.replicas.map(({ id }) => id).join(" ");
  return `${ids}, ${found.canElect ? "elected" : "appointed"}`;
}

test("a replica takes over from a primary with slots, by votes when a majority is left", () => {
  expect(succession(2)).toBe("d, elected");
  expect(succession(2, 3)).toBe("d, appointed");
  // Its replica is down too.
  expect(succession(2, 4)).toBe("nobody");
  // A primary without a replica, one without slots, a replica, and an unknown node.
  for (const port of [1, 5, 4, 9]) expect(succession(port)).toBe("nobody");
});

test("replicas that vote elect one of them without help", () => {
  const shard = parseClusterNodes(
    [
      "a 127.0.0.1:1@11 master - 0 0 1 connected 0-16383",
      "b 127.0.0.1:2@12 myself,slave a 0 0 1 connected",
      "c 127.0.0.1:3@13 slave a 0 0 1 connected",
    ].join("\n"),
  );
  expect(takeoverOf(shard, 1, (port) => port > 1, true)?.canElect).toBe(true);
  expect(takeoverOf(shard, 1, (port) => port > 2, true)?.canElect).toBe(false);
  expect(takeoverOf(shard, 1, (port) => port > 1, false)?.canElect).toBe(false);
});
