/**
 * The memory plan of a site. The limits of the nodes, the placement of copies, the site's health and the checks of
 * `atoll config` all come from it. Boxes only report their memory, and pass the limits on to their nodes.
 *
 * - A box divides its memory equally among its usual number of nodes (`box-memory.ts`).
 * - A shard's limit is the lowest that any box allows which holds a regular copy of it, or is expected to get one. So a
 *   box that is switched off still counts, and can load its copies when it returns.
 * - A box that is too small for a shard gets no copy of it, and does not limit it.
 * - An extra replica lowers no limit. It gives way when its box is almost full, and a primary that grows faster than
 *   the keeper can react holds its writes back meanwhile.
 *
 * A limit may be below the present size of its shard. The primary then keeps its data, and only stops growing
 * (`src/node/stats/site-ceiling.ts`).
 */

import { assert } from "../base/assert.ts";
import { hostBytesKept } from "../base/limits.ts";
import { fitTolerance } from "../base/memory-shares.ts";
import type { ShardInstructions } from "../resp/site-instructions.ts";
import { BoxMemory, type Copy } from "./box-memory.ts";
import { boxesMin } from "./limits.ts";
import { staying } from "./membership.ts";
import type { NodeReport } from "./report.ts";
import { PooledMemory } from "./reshape/pooled-memory.ts";
import { isReshaping } from "./reshape/record.ts";
import { sizeOf, usualNodeCount } from "./shape.ts";
import { type Member, presentShape } from "./site.ts";
import type { Box, BoxNode, Survey } from "./survey.ts";

export interface MemoryPlan {
  /** All members that may hold data, including those that do not answer. */
  readonly boxes: readonly BoxMemory[];
  /** The limits of each shard, by the ID of its primary. */
  readonly shards: ReadonlyMap<string, ShardInstructions>;
  /** True if some limit depends on the present size of the data, and must therefore be renewed in every round. */
  readonly followsData: boolean;
}

export function planMemory(survey: Survey): MemoryPlan {
  const boxes = boxesOf(survey);
  const { replicas } = sizeOf(presentShape(survey.site), staying(survey));
  const copies = boxes.flatMap((box) => box.copies);
  const sizes = new Map(copies.map(({ shardId, bytes }) => [shardId, bytes]));
  const shards = new Map(sizes.keys().map((id) => [id, limitsOf(id, sizes, boxes, 1 + replicas)]));
  const followsData =
    isReshaping(survey.site) ||
    copies.some(({ isExtra }) => isExtra) ||
    boxes.some(({ isOverbooked }) => isOverbooked);
  return { boxes, shards, followsData };
}

export function memoryOf({ boxes }: MemoryPlan, { member }: Box): BoxMemory {
  const found = boxes.find((box) => box.member === member);
  assert(found !== undefined, "the plan covers every box that is not a witness");
  return found;
}

export function shardIdOf({ id, primaryId }: NodeReport): string {
  return primaryId ?? id;
}

/**
 * Returns the size of a node's data. A full node is slightly above the plan's limit, which must not make its box seem
 * too small. But `maxmemory` may have been lowered to far below the data.
 */
export function heldBytes({ usedBytes, limitBytes, site }: NodeReport): number {
  return limitBytes === site.configuredBytes ? usedBytes : Math.min(usedBytes, limitBytes);
}

function limitsOf(
  shardId: string,
  sizes: ReadonlyMap<string, number>,
  boxes: readonly BoxMemory[],
  wantedCount: number,
): ShardInstructions {
  const shardBytes = sizes.get(shardId) ?? 0;
  const regular = boxes.flatMap(({ copies }) => copies).filter(({ isExtra }) => !isExtra);
  const lacksCopy = (id: string): boolean =>
    regular.filter((copy) => copy.shardId === id).length < wantedCount;
  const otherSizesOn = (box: BoxMemory): number[] =>
    [...sizes].flatMap(([id, bytes]) =>
      id !== shardId && (box.holds(id) || (lacksCopy(id) && box.mayGet(bytes))) ? bytes : [],
    );
  const held = boxes.flatMap((box) =>
    box.copies.filter((copy) => copy.shardId === shardId).map((copy) => ({ box, copy })),
  );
  const present = held
    .filter(({ copy }) => !copy.isExtra)
    .map(({ box, copy }) => ({ box, bytes: box.limitFor(copy) }));
  const expected = boxes
    .filter((box) => !box.holds(shardId) && box.mayGet(shardBytes))
    .map((box) => ({ box, bytes: box.limitOnceFilled(shardBytes, otherSizesOn(box)) }))
    .sort((left, right) => right.bytes - left.bytes)
    .slice(0, Math.max(0, wantedCount - present.length));
  const bounds = [...present, ...expected];
  const limitBytes = Math.max(1, Math.min(...bounds.map(({ bytes }) => bytes)));
  const holdBytes = Math.min(...held.map(({ box, copy }) => box.limitBesideExtras(copy)));
  if (limitBytes === Infinity) return {};
  const limiting = bounds.filter(({ bytes }) => bytes <= limitBytes * fitTolerance);
  // Other boxes show these names too, so a port can be left out only if it is the same on all.
  const hasOnePort = boxes.every(({ shown, member }) => shown !== member.name);
  return {
    limitBytes: Math.floor(limitBytes),
    emptyLimitBytes: Math.max(
      1,
      Math.floor(Math.min(...bounds.map(({ box }) => box.limitOnceFilled(0, [])))),
    ),
    limitingBoxes: limiting.map(({ box }) => (hasOnePort ? box.shown : box.member.name)).sort(),
    holdBytes: holdBytes < limitBytes ? Math.max(1, Math.floor(holdBytes)) : undefined,
  };
}

function boxesOf(survey: Survey): BoxMemory[] {
  const usualCount = usualNodeCount(survey.site);
  const finalCount = sizeOf(presentShape(survey.site), staying(survey)).nodesPerHost;
  const plannedCount = Math.max(usualCount, finalCount);
  const isPooled = isReshaping(survey.site);
  const regularCount = isPooled ? Infinity : Math.max(plannedCount, earlierCount(survey));
  const configuredOf = ({ report }: Box): number =>
    Math.max(0, ...report.nodes.map(({ site }) => site.configuredBytes ?? 0));
  const hosts = survey.boxes.filter(({ member }) => !member.isWitness);
  const running = hosts.filter(({ report }) => report.nodes.length > 0);
  // A box whose nodes do not answer probably has the `maxmemory` that all others have.
  const commonBytes = running.length === 0 ? 0 : Math.min(...running.map(configuredOf));
  const answering = hosts.map((box) => ({
    ...box,
    copies: copiesOn(survey, box, regularCount),
    idleBytes: idleBytesOn(survey, box, plannedCount),
    configuredBytes: running.includes(box) ? configuredOf(box) : commonBytes,
  }));
  const silent = survey.awaited
    .filter(({ member }) => !member.isWitness)
    .map((box) => ({ ...box, report: undefined, copies: [], configuredBytes: commonBytes }));
  return [...answering, ...silent].map((box) => {
    const facts = { ...box, usualCount, plannedCount };
    if (!isPooled) return new BoxMemory(facts);
    const recorded = recordedCopies(survey, box.member);
    const unseen = recorded
      .filter((copy) => box.copies.every((it) => it.shardId !== copy.shardId))
      .slice(0, box.report?.absent.length);
    return new PooledMemory({ ...facts, copies: [...box.copies, ...unseen] });
  });
}

/** Returns the copies that a box has recorded during a change of shape. Their primaries stand in for its nodes. */
function recordedCopies({ owners }: Survey, { heldSlots = [] }: Member): Copy[] {
  return owners
    .filter(({ slots }) =>
      slots.some(({ first, last }) => heldSlots.some((slot) => first <= slot && slot <= last)),
    )
    .map((node) => ({ node, shardId: node.id, bytes: heldBytes(node), isExtra: false }));
}

/** A change of shape may leave idle nodes below a copy. The box's reserve covers one of them, as in any site. */
function idleBytesOn({ site }: Survey, { report }: Box, plannedCount: number): number {
  if (site.reshaping?.stage !== "done") return 0;
  const holders = report.nodes.filter(({ slots, primaryId }) => slots.length > 0 || primaryId);
  const neededCount = Math.max(0, ...holders.map(({ port }) => port - report.port + 1));
  return Math.max(0, neededCount - Math.max(plannedCount, holders.length) - 1) * hostBytesKept;
}

/** Returns the copies on a box, beginning with the one that the site would miss least. */
function copiesOn(survey: Survey, box: Box, regularCount: number): Copy[] {
  const isHolder = ({ id, slots, primaryId }: BoxNode): boolean =>
    slots.length > 0 || primaryId !== undefined || survey.followersOf(id).length > 0;
  // The number of other current copies of a replica's shard. Without any, the node must keep its data. That also
  // holds if the primary's disk fails or the copies differ, because the replica may then be the only sound one.
  const otherCopies = (node: BoxNode): number => {
    const primary = survey.nodes.find(({ id }) => id === node.primaryId);
    if (primary === undefined || primary.box.report.diskTrouble || primary.comparison?.differs)
      return 0;
    const others = survey.followersOf(primary.id).filter((each) => each !== node);
    return 1 + others.filter(({ isSynchronized }) => isSynchronized).length;
  };
  const holders = survey.nodes
    .filter((node) => node.box === box && isHolder(node))
    .sort((left, right) => otherCopies(right) - otherCopies(left) || right.port - left.port);
  const extraCount = holders.length - regularCount;
  return holders.map((node, at) => {
    const shardId = shardIdOf(node);
    const primary = survey.nodes.find(({ id }) => id === shardId);
    const isExtra = at < extraCount && otherCopies(node) > 0;
    // Pooled limits follow the data, so a replica that is still empty must not set the size of a shard without a
    // primary.
    const copies = isReshaping(survey.site) ? survey.followersOf(shardId) : [node];
    const bytes = primary ? heldBytes(primary) : Math.max(...copies.map(heldBytes));
    return { node, shardId, bytes, isExtra };
  });
}

/**
 * Returns how many copies a box may still hold from before the site has grown. With a fixed number of shards, a new box
 * lowers the usual number before it has taken any copy over. That must not turn the only replica of a shard into an
 * extra one. While a box with copies is missing, those beyond the usual number stand in for it.
 */
function earlierCount({ site, awaited }: Survey): number {
  const hasStandIns = awaited.some(({ member }) => !member.isWitness && !member.isEmpty);
  // A site that began on one box has got its further shards only with three.
  const seats = site.seats.length > 1 ? site.seats : Array(boxesMin).fill({ isWitness: false });
  return hasStandIns ? 0 : sizeOf(presentShape(site), seats).nodesPerHost;
}
