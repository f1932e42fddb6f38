/** Simulates lazy replicas (`src/replication/lazy-rules.ts`). */
import { expect } from "bun:test";
import { asking, awaitServer, awaitVoters, formShard, runShardSchedule } from "./one-shard.ts";
import { scenario } from "./scenario.ts";
import type { Simulation } from "./simulation.ts";

const options = { ...asking, runs: 20, hasLazyReplicas: true };

function formLazyShard(simulation: Simulation) {
  const [primary, ...replicas] = formShard(simulation, 2);
  awaitVoters(simulation, 3);
  simulation.until("the replicas are lazy", 120_000, () =>
    replicas.every(({ data }) => data.isLazy),
  );
  return { primary, replicas };
}

/** No closed connection wakes the replicas here. */
function cutOffPrimary(simulation: Simulation): void {
  const { primary, replicas } = formLazyShard(simulation);
  const write = primary.data.write(100, simulation.nowMs);
  simulation.run(simulation.network.delayMaxMs + 1);
  simulation.network.isolate([primary]);
  let kept = awaitServer(simulation, 10_000, replicas).data.values.get(100) ?? null;
  while (kept !== null && kept !== write) kept = kept.previous;
  expect(kept?.id).toBe(write.id);
}

scenario(
  "a lazy replica is elected with all writes that reached its machine",
  options,
  cutOffPrimary,
);

scenario(
  "a lazy replica that stands without catching up is caught",
  { ...options, runs: 1, sabotage: { skipsCatchUp: true } },
  (simulation) => {
    expect(() => cutOffPrimary(simulation)).toThrow("unread bytes of its stream");
  },
);

scenario(
  "WAIT wakes replicas that nothing else wakes",
  { ...options, sabotage: { skipsCatchUp: true } },
  (simulation) => {
    const { primary, replicas } = formLazyShard(simulation);
    primary.data.wait(primary.data.write(100, simulation.nowMs));
    const { offset } = primary.data.facts;
    simulation.run(simulation.network.delayMaxMs + 1);
    for (const { data } of replicas) {
      expect(data.isLazy).toBe(false);
      expect(data.facts.offset).toBeGreaterThanOrEqual(offset);
    }
  },
);

scenario("random faults with lazy replicas", { ...options, appendOnly: true }, (simulation) => {
  runShardSchedule(simulation, 2, 1);
});
