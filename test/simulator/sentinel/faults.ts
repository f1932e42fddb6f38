/** The faults of a random schedule. */
import type { SimSentinel } from "./sentinel.ts";
import type { SimServer } from "./server.ts";
import type { World } from "./world.ts";

const absencesMs = [10, 300, 2000, 6000];

/** The events at which a sentinel may die in a failover. */
export const steps = [
  "+odown",
  "+try-failover",
  "+vote-for-leader",
  "+elected-leader",
  "+selected-slave",
  "+failover-state-wait-promotion",
  "+promoted-slave",
  "+switch-master",
  "+slave-reconf-sent",
  "+slave-reconf-done",
];

/** The next sentinel that reaches this step crashes, at once or when its commands have just arrived. */
export function crashAt(world: World, step: string, awayMs: number): void {
  world.onEvent = (sentinel, channel) => {
    if (channel !== step) return;
    world.onEvent = () => {};
    const crash = (): void => {
      if (world.isRepaired) return;
      sentinel.crash();
      world.after(awayMs, () => sentinel.up || sentinel.start());
    };
    if (world.prng.chance(0.5)) crash();
    else world.after(world.prng.below(30), crash);
  };
}

function somePrimary({ prng, servers }: World): SimServer {
  const primaries = servers.filter(({ up, primary }) => up && primary === undefined);
  return prng.pick(primaries.length > 0 ? primaries : servers);
}

export function restart(world: World, process: SimServer | SimSentinel): void {
  process.crash();
  world.after(world.prng.pick(absencesMs), () => process.up || process.start());
}

const faults: Readonly<Record<string, (world: World) => void>> = {
  "a primary crashes": (world) => somePrimary(world).crash(),
  "a primary restarts": (world) => restart(world, somePrimary(world)),
  "a primary pauses": (world) => somePrimary(world).pause(500 + world.prng.below(6000)),
  "a primary is cut off": (world) => world.network.isolate([somePrimary(world)]),
  "a server restarts": (world) => restart(world, world.prng.pick(world.servers)),
  "a sentinel restarts": (world) => restart(world, world.prng.pick(world.sentinels)),
  "a machine restarts": (world) => {
    const { machineNumber } = world.prng.pick(world.processes);
    for (const process of world.processes)
      if (process.machineNumber === machineNumber) restart(world, process);
  },
  "a process pauses": ({ prng, processes }) => prng.pick(processes).pause(prng.below(6000)),
  "a clock jumps": ({ prng, sentinels }) => {
    prng.pick(sentinels).aheadMs += prng.pick([500, 1800, 5000, 3_600_000]);
  },
  "a disk fills up or is cleared": ({ prng, sentinels }) => {
    const sentinel = prng.pick(sentinels);
    sentinel.canSave = !sentinel.canSave;
    sentinel.note(sentinel.canSave ? "can save" : "cannot save");
  },
  "the network splits": (world) => {
    const side = world.processes.filter(() => world.prng.chance(0.3));
    world.note(`apart: ${side.map(({ name }) => name).join(" ")}`);
    world.network.isolate(side);
  },
  "some ways are blocked in one direction": (world) => {
    for (let i = 0; i < 3; i++) {
      const source = world.prng.pick(world.processes);
      const target = world.prng.pick(world.processes);
      world.note(`blocked: ${source.name} to ${target.name}`);
      if (source.name !== target.name) world.network.blockOneWay(source, target);
    }
  },
  "the network is slow and loses packets": ({ network, prng }) => {
    network.loss = prng.pick([0.05, 0.3]);
    network.delayMaxMs = prng.pick([20, 200, 700]);
  },
  "the network heals": ({ network }) => network.heal(),
  "an operator fails over": ({ prng, sentinels, groups }) => {
    prng.pick(sentinels).failOver(prng.pick(groups), prng.chance(0.5));
  },
  "a primary crashes, and a sentinel in the failover": (world) => {
    crashAt(world, world.prng.pick(steps), world.prng.pick(absencesMs));
    somePrimary(world).crash();
  },
};

export function causeFault(world: World): void {
  const [name, cause] = world.prng.pick(Object.entries(faults));
  world.note(`FAULT: ${name}`);
  cause(world);
}
