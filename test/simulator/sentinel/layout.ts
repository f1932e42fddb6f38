/** Puts servers and sentinels on machines. The machines 1 to 5 have the sentinels; servers are beside them or apart. */
import type { Address } from "../../../src/base/net/address.ts";
import { awaitOrder } from "./checks.ts";
import { firstPort } from "./process.ts";
import { SimSentinel } from "./sentinel.ts";
import { type SimGroup, SimServer } from "./server.ts";
import type { World } from "./world.ts";

/** What is left out depends on the seed. */
export interface Layout {
  readonly sentinels?: number;
  /** Of the groups. */
  readonly names?: readonly string[];
  readonly servers?: number;
  readonly quorum?: number;
  /** No server shares a machine with a sentinel. */
  readonly isApart?: boolean;
}

/** Starts the servers, each group's first as its primary. */
export function startServers(world: World, layout: Layout = {}): void {
  const { prng } = world;
  const sentinelCount = layout.sentinels ?? prng.pick([3, 3, 3, 4, 5]);
  for (let machine = 1; machine <= sentinelCount; machine++)
    world.sentinels.push(new SimSentinel(world, machine));
  const firstMachine = (layout.isApart ?? prng.chance(0.5)) ? 11 : 1;
  const names = layout.names ?? (prng.chance(0.8) ? ["a"] : ["a", "b", "c"].slice(prng.below(2)));
  for (const [index, name] of names.entries()) {
    const group: SimGroup = {
      name,
      port: firstPort + index,
      quorum: layout.quorum ?? prng.pick([1, 2, 2, 2, sentinelCount - 1, sentinelCount]),
      downAfterMs: prng.pick([1000, 1000, 2000]),
      servers: [],
      written: [],
    };
    world.groups.push(group);
    const count = layout.servers ?? prng.pick([2, 3, 3, 4]);
    const canRewrite = prng.chance(0.7);
    for (let i = 0; i < count; i++) {
      const server = new SimServer(world, firstMachine + i, group);
      server.stored = group.servers[0]?.own;
      server.canRewrite = canRewrite;
      server.loadMs = prng.pick([0, 0, 500, 3000]);
      server.priority = prng.pick([100, 100, 100, 10]);
      group.servers.push(server);
      world.servers.push(server);
      server.start();
    }
    group.servers[0]!.write(0);
    group.written.push(0);
  }
  world.run(1000);
}

/** Starts the sentinels, not quite at the same time. `more` gives further lines of a group. */
export function startSentinels(
  world: World,
  monitored: (group: SimGroup, sentinel: SimSentinel) => Address,
  more: (group: SimGroup, sentinel: SimSentinel) => (string | number)[][] = () => [],
): void {
  for (const sentinel of world.sentinels) {
    sentinel.file = world.groups.flatMap((group) => {
      const { host, port } = monitored(group, sentinel);
      return [
        ["monitor", host, port, group.quorum],
        ["down-after-milliseconds", group.downAfterMs],
        ["failover-timeout", world.failoverTimeoutMs],
        ...more(group, sentinel),
      ].map(([kind, ...rest]) => [kind, group.name, ...rest].map(String));
    });
    sentinel.start();
    world.run(world.prng.below(100));
  }
}

/** The usual start. */
export function startInOrder(world: World, layout?: Layout): void {
  startServers(world, layout);
  startSentinels(world, ({ servers }) => servers[0]!.own);
  awaitOrder(world);
}

/** The lines by which a sentinel remembers the others, and the servers but its primary. */
export function knownLines(
  world: World,
  group: SimGroup,
  sentinel: SimSentinel,
  primary: SimServer,
): (string | number)[][] {
  const replicas = group.servers.filter((server) => server !== primary);
  const peers = world.sentinels.filter((peer) => peer !== sentinel);
  return [
    ...replicas.map(({ own }) => ["known-replica", own.host, own.port]),
    ...peers.map(({ own, id }) => ["known-sentinel", own.host, own.port, id]),
  ];
}
