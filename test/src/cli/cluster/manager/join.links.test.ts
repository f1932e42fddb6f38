/** Tests how the tool explains why the nodes of a new cluster fail to connect to each other. */
import { expect, test } from "bun:test";
import { brokenLinks } from "../../../../../src/cli/cluster/manager/join.ts";
import { ManagedNode } from "../../../../../src/remote/managed-node.ts";
import { parseClusterNodes } from "../../../../../src/resp/node-lines.ts";

test("nodes that others cannot reach are found in the views of the others", () => {
  const nodes = ["a", "b", "c"].map((id, index) => {
    const node = new ManagedNode("h", 7000 + index);
    node.id = id;
    return node;
  });
  const line = (id: string, flags: string): string => `${id} h:1@2 ${flags} - 0 0 1 connected`;
  // The first node has given up the handshake with the last one. The last one knows both.
  const views = [
    [line("a", "myself,master"), line("b", "master")],
    [line("a", "master"), line("b", "myself,master"), line("x", "handshake")],
    [line("a", "master"), line("b", "master"), line("c", "myself,master")],
  ].map((lines, index) => [nodes[index]!, parseClusterNodes(lines.join("\n"))] as const);
  expect([...brokenLinks(new Map(views))]).toEqual([[nodes[2]!, [nodes[0]!, nodes[1]!]]]);
});
