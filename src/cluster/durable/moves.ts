/**
 * The rules by which slots move between the durable shards of a site, and why a move loses no committed write.
 *
 * Each shard's member list records its slots, and a leader serves no others. The voters store the lists of all shards,
 * so a move survives the loss of either leader. It takes these changes of the two lists:
 *
 *   source                                       target
 *   pauses its writes, and sends the last ones   commits them
 *                                                `awaited`: it keeps the keys, and refuses FLUSHALL
 *   `offered`: no leader confirms a write
 *   `given`: the slots have left it
 *                                                adds the slots to its own
 *   forgets the move
 *
 * The move is decided once the voters have stored `offered`. Only the source decides, so it never waits for a target
 * that has failed. It can offer only with the very next list after the one that `awaited` names, so any other list in
 * that place is a refusal.
 *
 * A node sends all the lists that it knows in one message, and saves them in one file. So whoever knows a step also
 * knows the steps before it. `test/simulator/model` explores these rules completely within small bounds.
 */
import { unitedSlots, withoutSlots } from "../slots/slot-bitmap.ts";
import { bitmapOf, type Holding, type Move, type Slots, slotsIn } from "./holding.ts";
import { compareMembers, holdingOf, type Members } from "./status.ts";

/** What a node knows about a shard. */
export interface ShardRecord {
  readonly shard: number;
  /** The latest list that it has seen. */
  readonly list: Members;
  /** True if it has seen that a majority of the voters has stored that list. */
  readonly isStored: boolean;
  /** True if an operator has given up all copies of the shard. */
  readonly isAbandoned: boolean;
}

/** A migration that has run within the present term, and whose last writes the target has committed. */
export interface Intent {
  readonly role: "source" | "target";
  readonly peer: number;
  /** The term that the node at the other end leads. A source that has been replaced may have sent outdated keys. */
  readonly peerTerm: number;
  readonly slots: Slots;
}

export type Outcome = "given" | "refused" | "open";

/** The rules are methods of an object, so that the model can replace each one and show that it is necessary. */
export const moveRules = {
  /** Rule 1: the source offers only what the voters know the target to await. Any later leader then keeps the keys. */
  asksFor(target: ShardRecord, source: ShardRecord): Move | undefined {
    const { move } = holdingOf(target.list);
    const isAsked = move?.stage === "awaited" && move.peer === source.shard;
    return isAsked && target.isStored && compareMembers(move, source.list) === 0 ? move : undefined;
  },

  /**
   * Rule 2: the target takes the slots only after `given`. It gives the keys up only when the voters have stored a
   * later list of the source without the move, because a list that they have not stored can still be replaced.
   */
  outcomeOf(awaited: Move, source: ShardRecord | undefined, target: number): Outcome {
    if (source === undefined) return "open";
    const { move } = holdingOf(source.list);
    // Two targets can await the same slots from the same list, if the first migration has failed.
    const isNamed = move?.peer === target && isSameMove(move, awaited) && move.stage !== "awaited";
    if (isNamed && move.stage === "given") return "given";
    if (!isNamed && source.isStored && compareMembers(source.list, awaited) > 0) return "refused";
    // The target's keys are then the only ones that are left.
    return source.isAbandoned ? "given" : "open";
  },

  /** Rule 3: the source forgets a move only when no leader of the target can still need to hear of it. */
  mayForget(given: Move, target: ShardRecord): boolean {
    return target.isAbandoned || (target.isStored && !awaits(target.list, given));
  },

  /** Rule 4: a shard confirms no write while it offers slots, because the target would lack that write. */
  pausesWrites({ move }: Holding): boolean {
    return move?.stage === "offered";
  },
};

/** Returns true if the target's list has not taken the slots of this move yet. */
export function awaits(target: Members, given: Move): boolean {
  const { move } = holdingOf(target);
  return move?.stage === "awaited" && isSameMove(move, given);
}

function isSameMove(left: Move, right: Move): boolean {
  return compareMembers(left, right) === 0 && left.slots === right.slots;
}

/**
 * Returns the holding for the next list of a leader whose present list the voters have stored, or undefined if it need
 * not make one.
 */
export function nextHolding(
  own: ShardRecord,
  others: readonly ShardRecord[],
  intent: Intent | undefined,
): Holding | undefined {
  const { slots, move } = holdingOf(own.list);
  if (move === undefined) return firstStep(own, others, intent);
  const peer = others.find(({ shard }) => shard === move.peer);
  switch (move.stage) {
    case "offered": {
      const rest = slotsIn(withoutSlots(bitmapOf(slots), bitmapOf(move.slots)));
      return { slots: rest, move: { ...move, stage: "given" } };
    }
    case "given":
      return peer && moveRules.mayForget(move, peer) ? { slots } : undefined;
    case "awaited": {
      const outcome = moveRules.outcomeOf(move, peer, own.shard);
      if (outcome === "open") return undefined;
      if (outcome === "refused") return { slots };
      return { slots: slotsIn(unitedSlots(bitmapOf(slots), bitmapOf(move.slots))) };
    }
  }
}

function firstStep(
  own: ShardRecord,
  others: readonly ShardRecord[],
  intent: Intent | undefined,
): Holding | undefined {
  const holding = holdingOf(own.list);
  for (const target of others) {
    const asked = moveRules.asksFor(target, own);
    if (asked === undefined) continue;
    const isMeant =
      intent?.role === "source" &&
      intent.peer === target.shard &&
      intent.peerTerm === target.list.term &&
      intent.slots === asked.slots;
    // A list with the same holding refuses the move.
    return isMeant
      ? { ...holding, move: { ...asked, stage: "offered", peer: target.shard } }
      : holding;
  }
  const source = intent?.role === "target" && others.find(({ shard }) => shard === intent.peer);
  if (!source) return undefined;
  const order = { term: intent.peerTerm, version: source.list.version };
  return {
    ...holding,
    move: { stage: "awaited", peer: source.shard, ...order, slots: intent.slots },
  };
}
