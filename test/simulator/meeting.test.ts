/** CLUSTER MEET while messages are late: in the end both know each other, and a forgotten node stays away. */
import { expect } from "bun:test";
import { formCluster, must } from "./layout.ts";
import { scenario } from "./scenario.ts";
import type { SimNode } from "./sim-node.ts";
import type { Simulation } from "./simulation.ts";

const knows = (node: SimNode, other: SimNode): boolean =>
  node.core.queries.config().nodes.some(({ id }) => id === other.id);

/** B is told to meet A. It gets to know A, but its own answers to A come too late. */
function meetHalfway(simulation: Simulation): [SimNode, SimNode] {
  const a = simulation.add("A");
  const b = simulation.add("B");
  must(b, { kind: "meet", ip: "127.0.0.1", port: String(a.port), busPort: null });
  while (!knows(b, a)) simulation.step();
  simulation.network.blockOneWay(b, a);
  simulation.run(5000);
  expect(knows(a, b)).toBe(false);
  simulation.network.heal();
  return [a, b];
}

scenario("the other node's handshake expires: it gets another MEET", { runs: 6 }, (simulation) => {
  const [a, b] = meetHalfway(simulation);
  simulation.until("A knows B", 5000, () => knows(a, b));
  simulation.run(10_000);
  expect([knows(a, b), knows(b, a)]).toEqual([true, true]);
});

scenario(
  "the same while nobody hears that the connection has ended",
  { runs: 12 },
  (simulation) => {
    const a = simulation.add("A");
    const b = simulation.add("B");
    must(b, { kind: "meet", ip: "127.0.0.1", port: String(a.port), busPort: null });
    const hasConnected = (): boolean =>
      b.core.queries
        .links()
        .some(({ direction, nodeId }) => direction === "from" && nodeId === a.id);
    while (!hasConnected()) simulation.step();
    // A has sent its PING; B's answer is on its way.
    simulation.network.block(a, b);
    simulation.run(5000);
    simulation.network.heal();
    simulation.until("both know each other", 10_000, () => knows(a, b) && knows(b, a));
    simulation.run(10_000);
    expect([knows(a, b), knows(b, a)]).toEqual([true, true]);
  },
);

scenario("a node that was met and forgotten stays away", { runs: 3 }, (simulation) => {
  const [a, b] = meetHalfway(simulation);
  simulation.until("A knows B", 5000, () => knows(a, b));
  simulation.run(10_000);
  must(a, { kind: "forget", nodeId: b.id });
  simulation.run(100_000);
  expect([knows(a, b), knows(b, a)]).toEqual([false, true]);
});

for (const downMs of [5000, 70_000]) {
  const name = `a node that was down for ${downMs} ms has missed a FORGET: it is told`;
  scenario(name, { runs: 1, isQuick: true }, (simulation) => {
    formCluster(simulation, ["A", "B"]);
    const late = simulation.node("D");
    const gone = simulation.node("E");
    late.crash();
    gone.crash();
    must(simulation.node("A"), { kind: "forget", nodeId: gone.id });
    simulation.run(downMs);
    late.start();
    simulation.run(15_000);
    expect(simulation.nodes.filter((node) => knows(node, gone)).map(({ name }) => name)).toEqual([
      gone.name,
    ]);
  });
}

scenario("a forgotten node that is met again stays", { runs: 1, isQuick: true }, (simulation) => {
  formCluster(simulation, ["A"]);
  const a = simulation.node("A");
  const back = simulation.node("D");
  must(a, { kind: "forget", nodeId: back.id });
  simulation.run(1000);
  must(a, { kind: "meet", ip: "127.0.0.1", port: String(back.port), busPort: null });
  simulation.run(70_000);
  expect(simulation.nodes.every((node) => knows(node, back))).toBe(true);
});

scenario(
  "a dead primary is forgotten too early: it is still replaced",
  { runs: 1 },
  (simulation) => {
    formCluster(simulation, ["A", "B"]);
    const [dead, successor, hasty] = [..."ADE"].map((name) => simulation.node(name));
    dead!.crash();
    must(hasty!, { kind: "forget", nodeId: dead!.id });
    simulation.until("D takes over", 5000, () => successor!.core.queries.isPrimary);
    simulation.until("all forget A", 10_000, () =>
      simulation.nodes.every((node) => node === dead || !knows(node, dead!)),
    );
  },
);

scenario(
  "a settled cluster sends fewer pings, and more again after a change",
  { runs: 1, directives: { nodeTimeoutMs: 15_000 } },
  (simulation) => {
    formCluster(simulation, []);
    const node = simulation.node("A");
    const sent = (): number => Number(/ping_sent:(\d+)/.exec(node.core.queries.info())?.[1]);
    const pingsInTenSeconds = (): number => {
      const before = sent();
      simulation.run(10_000);
      return sent() - before;
    };
    simulation.run(20_000);
    expect(pingsInTenSeconds()).toBeLessThan(7);
    node.configure({ announceHostname: "other" });
    expect(pingsInTenSeconds()).toBeGreaterThan(8);
  },
);

scenario("a node that is reset just after a MEET is not met again", { runs: 12 }, (simulation) => {
  const first = simulation.add("A");
  const second = simulation.add("B");
  must(second, { kind: "meet", ip: "127.0.0.1", port: String(first.port), busPort: null });
  simulation.until(
    "they know each other",
    5000,
    () => knows(first, second) && knows(second, first),
  );
  simulation.run(500);
  simulation.network.delayMaxMs = 400;
  must(first, { kind: "reset", hard: true, dbEmpty: true });
  simulation.run(5000);
  expect(knows(first, second)).toBe(false);
});
