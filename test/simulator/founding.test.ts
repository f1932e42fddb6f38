/** New nodes become a cluster without waiting for random pings. The node timeout is the server's default. */
import { expect } from "bun:test";
import { must } from "./layout.ts";
import { scenario } from "./scenario.ts";
import type { SimNode } from "./sim-node.ts";
import type { Simulation } from "./simulation.ts";

const options = { runs: 3, isQuick: true, directives: { nodeTimeoutMs: 15_000 } };
const shares = [
  ["0", "5460"],
  ["5461", "10922"],
  ["10923", "16383"],
];

function meet(node: SimNode, other: SimNode): void {
  must(node, { kind: "meet", ip: "127.0.0.1", port: String(other.port), busPort: null });
}

const known = ({ core }: SimNode): number => core.queries.config().nodes.length;

function found(simulation: Simulation, waitMs: number): void {
  const nodes = [..."ABCDEF"].map((name) => simulation.add(name));
  for (const node of nodes.slice(1)) meet(node, nodes[0]!);
  simulation.until("all know each other", 700, () => nodes.every((node) => known(node) === 6));
  simulation.run(waitMs);
  for (const [index, bounds] of shares.entries()) {
    must(nodes[index]!, { kind: "addSlotsRange", bounds });
  }
}

const allOk = ({ nodes }: Simulation): boolean =>
  nodes.every(({ core }) => core.queries.state === "ok");

scenario("slots that are taken at once are served after the start delay", options, (simulation) => {
  const startMs = simulation.nowMs;
  found(simulation, 0);
  simulation.until("all are ok", 2500, () => allOk(simulation));
  expect(simulation.nowMs - startMs).toBeLessThan(2300);
});

scenario("slots that are taken later are served at once", options, (simulation) => {
  found(simulation, 3000);
  simulation.until("all are ok", 300, () => allOk(simulation));
});

scenario("a primary without a replica is used as soon as it returns", options, (simulation) => {
  found(simulation, 3000);
  simulation.until("all are ok", 300, () => allOk(simulation));
  simulation.node("A").crash();
  simulation.until("A has failed", 20_000, () => simulation.node("B").core.queries.state !== "ok");
  simulation.node("A").start();
  simulation.until("all are ok", 2500, () => allOk(simulation));
});

scenario("all return at other addresses, and are met there", options, (simulation) => {
  found(simulation, 3000);
  const [a, b, , d] = simulation.nodes as [SimNode, SimNode, SimNode, SimNode];
  must(d, { kind: "replicate", nodeId: a.id, dbEmpty: true });
  simulation.until("D is synchronized", 3000, () => d.data.linkUp);
  simulation.run(2000);
  const { nodes } = simulation;
  const portA = a.port;
  const portB = b.port;
  for (const node of nodes) node.crash();
  for (const node of nodes) node.moveTo(node.port + 200);
  a.moveTo(portB);
  b.moveTo(portA);
  for (const node of nodes) node.start();
  simulation.run(1000);
  for (const node of nodes) for (const other of nodes) if (node !== other) meet(node, other);
  simulation.until("all agree", 8000, () => simulation.agreed() && d.data.linkUp);
  expect(d.replicatingPort).toBe(a.port);
  for (const { core } of nodes) expect(core.queries.nodes(false)).not.toMatch(/noaddr|disconn/);
});
