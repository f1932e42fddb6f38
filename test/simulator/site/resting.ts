/** Faults that strike while all boxes rest. None of them closes a socket, so only the heartbeats can reveal it. */
import { idlePauseMs } from "../../../src/keeper/limits.ts";
import type { SimBox } from "./box.ts";
import { switchOff } from "./faults.ts";
import { demand } from "./rules.ts";
import type { Site } from "./site.ts";

/** Longer than any fault may stay unnoticed. */
const faultMs = 5000;

/** Causes the fault, and returns the test for whether it has been noticed. */
type Fault = (site: Site, box: SimBox, other: SimBox) => () => boolean;

const misses =
  ({ keeper }: SimBox) =>
  () =>
    keeper!.lines().some(({ silence }) => silence);
const worries = (box: SimBox) => () => box.keeper!.outlook.state !== "healthy";

/** With the time that it may take to notice each, in addition to one period of the heartbeats and to the round. */
const faults: readonly (readonly [name: string, extraMs: number, Fault])[] = [
  [
    "loss of power",
    1000,
    (_, box, other) => {
      switchOff(box);
      return misses(other);
    },
  ],
  [
    "a frozen box",
    1000,
    ({ world }, box, other) => {
      box.frozenUntilMs = world.nowMs + faultMs;
      return misses(other);
    },
  ],
  [
    "a link that works one way",
    1000,
    ({ world }, box, other) => {
      world.network.blockOneWay(box, other);
      return misses(other);
    },
  ],
  // Only the other box misses heartbeats, and its own calls succeed. So two rounds are needed.
  [
    "a firewall before one box port",
    1200,
    ({ world }, box, other) => {
      world.wall(box, other);
      return misses(box);
    },
  ],
  [
    "a frozen node",
    1000,
    ({ world }, box) => {
      world.noteFault();
      world.prng.pick(box.nodes).sleep(faultMs);
      return worries(box);
    },
  ],
  [
    "a changed directive",
    1200,
    (_, box, other) => {
      box.nodes[0]!.isKeeperPaused = true;
      return worries(other);
    },
  ],
  [
    "a full disk",
    0,
    (_, box, other) => {
      box.diskTrouble = "has a full disk";
      return worries(other);
    },
  ],
  [
    "a clock that jumps",
    0,
    ({ world }, box) => {
      box.clockErrorMs = world.prng.pick([-1, 1]) * (3000 + world.prng.below(100_000));
      return () => box.keeper!.report().clockTrouble !== undefined;
    },
  ],
  [
    "lost heartbeats",
    0,
    ({ world }) => {
      world.faults.heartbeatLoss = world.prng.pick([0.3, 1]);
      return () => true;
    },
  ],
  [
    "heartbeats that take ever longer",
    0,
    ({ world }) =>
      () => {
        world.faults.heartbeatDelayMs += 30;
        return true;
      },
  ],
];

export const restingFaults = faults.map(([name]) => name);

const isResting = ({ keeper }: SimBox): boolean => keeper?.rest.isResting === true;

export function resting(site: Site): void {
  const { world, members } = site;
  const { prng } = world;
  site.found();
  if (site.layout.shape.replicas === 0) return;
  world.checksTime = true;
  // The simulator's short node timeout would also shorten the period, so most runs use that of a real site.
  const shortMs = members[0]!.keeper!.rest.periodMs;
  const periodMs = prng.pick([shortMs, idlePauseMs, idlePauseMs]);
  const setPeriod = (ms: number): void => {
    for (const { keeper } of members) if (keeper) Object.assign(keeper.rest, { periodMs: ms });
  };
  setPeriod(periodMs);
  world.until("all boxes rest", 30_000, () => members.every(isResting));
  world.run(1000 + prng.below(3000));

  const [name, extraMs, fault] = prng.pick(faults);
  const box = prng.pick(members);
  world.note(`--- ${box.name}: ${name}`);
  const isNoticed = fault(site, box, prng.pick(members.filter((each) => each !== box)));
  const limitMs = periodMs + extraMs + 2 * world.callTimeoutMs;
  let wasNoticed = false;
  for (let passedMs = 50; passedMs <= faultMs; passedMs += 50) {
    world.run(50);
    for (const each of members) each.heartbeats?.checkVerdict();
    wasNoticed = isNoticed() || wasNoticed;
    demand(
      wasNoticed || passedMs < limitMs,
      () => `after ${passedMs} ms nobody has noticed ${name}`,
    );
  }
  for (const node of site.nodes) node.isKeeperPaused = false;
  setPeriod(shortMs);
  world.run(periodMs);
  site.recover();
}
