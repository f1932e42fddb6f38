/** Which nodes become primaries, and whose replicas the others become. */
import { describe, expect, test } from "bun:test";
import {
  alternateHosts,
  assignReplicas,
  improve,
  rate,
} from "../../../../../src/cli/cluster/members/placement.ts";
import { ManagedNode } from "../../../../../src/remote/managed-node.ts";

describe("plans", () => {
  const nodesOn = (...hosts: string[]): ManagedNode[] =>
    hosts.map((host, index) => {
      const node = new ManagedNode(host, 7000 + index);
      node.id = `id${index}`;
      return node;
    });

  test("primaries and their replicas are on different hosts", () => {
    const nodes = nodesOn("a", "a", "a", "b", "b", "b", "c", "c", "c");
    const ordered = alternateHosts(nodes);
    expect(ordered.map(({ host }) => host).join("")).toBe("abcabcabc");
    const assignments = assignReplicas(ordered.slice(0, 3), ordered.slice(3), 2);
    for (const { replica, primary } of assignments) replica.primaryId = primary.id;
    expect(improve(nodes)).toBe(0);
    const counts = Map.groupBy(assignments, ({ replica }) => replica.primaryId);
    expect([...counts.values()].map(({ length }) => length)).toEqual([2, 2, 2]);
  });

  test("nodes on the host of their primary count most", () => {
    const nodes = nodesOn("a", "a", "a", "b", "b");
    for (const node of nodes.slice(1)) node.primaryId = "id0";
    expect(rate(nodes).score).toBe(20_002);
  });
});
