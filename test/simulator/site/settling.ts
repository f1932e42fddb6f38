/**
 * The state that a site must reach once all faults have ended, and the actions of the simulated operator when the
 * keeper's status asks for help.
 */
import { SLOT_COUNT } from "../../../src/base/redis/hash-slot.ts";
import { absenceTimeouts, slotTolerance } from "../../../src/keeper/limits.ts";
import { sizeOf } from "../../../src/keeper/shape.ts";
import type { BoxRecord } from "../../../src/keeper/site.ts";
import { watchedSlots } from "../dataset.ts";
import { firstPort } from "../sim-node.ts";
import type { Write } from "../writes.ts";
import type { SimBox } from "./box.ts";
import type { BoxNode } from "./node.ts";
import { copiesOf, demand } from "./rules.ts";
import { nodeTimeoutMs } from "./world.ts";

export const settlingMaxMs = 90_000;
/** Longer than any wait of the keeper. */
export const longQuietMs = (absenceTimeouts + 4) * nodeTimeoutMs;

export const running = (boxes: readonly SimBox[]): SimBox[] =>
  boxes.filter(({ keeper }) => keeper !== undefined);

export function isHealthy(boxes: readonly SimBox[]): boolean {
  const members = running(boxes);
  const keepers = members.map(({ keeper }) => keeper!);
  return (
    keepers.every(
      ({ outlook, record }) =>
        outlook.state === (record?.site.shape.replicas === 0 ? "idle" : "healthy"),
    ) && keepers.every((keeper) => keeper.lines().length === members.length)
  );
}

/** Waits until all running boxes say that the site is healthy, and checks that it is, and stays so. */
export function settle(boxes: readonly SimBox[], quietMs: number, act = (): void => {}): void {
  const { world } = boxes[0] as SimBox;
  const { rules } = world;
  // The outlook is a round old.
  let sinceMs = world.nowMs;
  world.until("the site is healthy", settlingMaxMs, () => {
    if (isHealthy(boxes)) return world.nowMs - sinceMs >= world.nodeTimeoutMs / 2;
    sinceMs = world.nowMs;
    act();
    return false;
  });
  checkLayout(running(boxes));
  const { stepCount } = rules;
  const nodes = running(boxes).flatMap((box) => box.nodes);
  world.until("each node knows the others, and no more", 2 * nodeTimeoutMs, () =>
    nodes.every(
      ({ state }) => state.nodes.size === nodes.length && nodes.every(({ id }) => state.find(id)),
    ),
  );
  world.run(quietMs);
  demand(rules.stepCount === stepCount, () => "a healthy site takes a step");
}

function checkLayout(boxes: readonly SimBox[]): void {
  const { record, world } = boxes[0] as SimBox;
  const check = (isKept: boolean, breach: string): void =>
    demand(isKept, () => `the site is called healthy, but ${breach}\n${world.describe()}`);
  const size = sizeOf(
    (record as BoxRecord).site.shape,
    boxes.map(({ settings }) => settings),
  );
  const nodes = boxes.flatMap((box) => box.nodes);
  const primaries = nodes.filter(({ slotCount }) => slotCount > 0);
  check(primaries.length === size.shards, `it has ${primaries.length} shards`);
  const share = SLOT_COUNT / size.shards;
  for (const primary of primaries) {
    const { name, slotCount, id } = primary;
    const isEven = Math.abs(slotCount - share) <= (share * 2 * slotTolerance) / 100;
    check(isEven, `${name} has ${slotCount} slots`);
    check(copiesOf(primary).size === size.replicas + 1, `${name} has not its replicas`);
    const followers = nodes.filter(({ primaryId }) => primaryId === id);
    check(followers.length === size.replicas, `${name} has spare replicas`);
  }
  for (const { name, up, state } of nodes) check(up && state.state === "ok", `${name} is not ok`);
  const hosts = boxes.filter(({ settings }) => !settings.isWitness);
  const spread = (counts: (node: BoxNode) => boolean): number => {
    const numbers = hosts.map((box) => box.nodes.filter(counts).length);
    return Math.max(...numbers) - Math.min(...numbers);
  };
  check(spread(({ slotCount }) => slotCount > 0) <= 1, "the primaries are not spread");
  check(spread(({ isEmptyPrimary }) => !isEmptyPrimary) <= 1, "the copies are not spread");
  // A box runs its nodes on its first ports, so an empty one must stay if a later one has work.
  for (const { name, nodes: own } of hosts) {
    const last = own.find(({ port }) => port === firstPort + own.length - 1);
    check(own.length <= size.nodesPerHost || !last?.isEmptyPrimary, `${name} has a spare node`);
  }
}

/** Returns the last write of each watched slot. */
export function lastWrites(boxes: readonly SimBox[]): (Write | undefined)[] {
  const nodes = boxes.flatMap((box) => box.nodes);
  return watchedSlots.map((slot) => nodes.find((node) => node.owns(slot))?.data.values.get(slot));
}

/** Checks that the site still has these writes. */
export function checkKept(boxes: readonly SimBox[], writes: readonly (Write | undefined)[]): void {
  for (const [i, last] of lastWrites(boxes).entries()) {
    let write = last;
    while (write !== undefined && write !== writes[i]) write = write.previous ?? undefined;
    demand(write === writes[i], () => `slot ${watchedSlots[i]} has lost its keys`);
  }
}
