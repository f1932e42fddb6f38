/**
 * A model of one slot that moves between durable shards by the real rules of `src/cluster/durable/moves.ts`.
 *
 * `shard.ts` shows that a shard's member list behaves like a register, so this model has no voters or members:
 * - Only the leader of the highest term can store a list or commit data. A replaced leader may go on making a list and
 *   sending its outdated keys.
 * - A new leader starts from the last stored list, or from any later one.
 * - A leader may act on any list of another shard, however old, that is not older than what the author of its own list
 *   knew. It may or may not have noticed that the voters have stored that list.
 *
 * A migration is reduced to its last moment: the source has paused its writes, and the target has committed the keys.
 * Each end of the job may then stop at any time. Keys are deleted as early as `deletionOf` allows it for a shard that
 * has no other slots, which is the worst case. An operator never abandons a shard.
 */
import { type Holding, holdingText } from "../../../src/cluster/durable/holding.ts";
import {
  type Intent,
  moveRules,
  nextHolding,
  type ShardRecord,
} from "../../../src/cluster/durable/moves.ts";
import { compareMembers } from "../../../src/cluster/durable/status.ts";
import type { Model, Step } from "./explore.ts";

const slot = "0-0";
const noKeys = 0;

interface Order {
  readonly term: number;
  readonly version: number;
}

interface List extends Order {
  readonly holding: Holding;
  readonly isStored: boolean;
  /** For each shard, the latest list that everybody who has this list must know. */
  readonly known: readonly Order[];
}

interface Leader {
  readonly term: number;
  /** The number of confirmed writes that its keys of the slot include, or `noKeys`. */
  readonly keys: number;
  /** Its end of a migration. A source's writes are paused while it has one. */
  readonly intent: Intent | undefined;
}

interface Shard {
  /** Every list that has been made, in ascending order. */
  readonly lists: readonly List[];
  /** The leader of each term from 1 on. All but the last have been replaced. */
  readonly leaders: readonly Leader[];
  /** The keys with which the next leader would start. */
  readonly committedKeys: number;
}

/** How often each event may still happen, in all shards together. */
export interface Budget {
  readonly migrations: number;
  readonly elections: number;
  readonly writes: number;
  /** New lists that change only the members. */
  readonly changes: number;
}

export interface State {
  readonly shards: readonly Shard[];
  readonly confirmedCount: number;
  readonly left: Budget;
}

/** These break a rule outside of `moveRules`. The test plants the other shortcuts by replacing its methods. */
export type Shortcut =
  | "the slot changes its owner before the target has committed its keys"
  | "the source offers to a later leader of the target";

/** A leader, with its shard's number and its own latest list. */
interface Actor extends Leader {
  readonly shard: number;
  readonly list: List;
  readonly isCurrent: boolean;
}

/** A list that a leader can make next, and the list of another shard that makes it do so. */
interface Decision {
  readonly holding: Holding;
  readonly seen: ShardRecord;
}

type Steps = Iterable<Step<State>>;

export class HandOverModel implements Model<State> {
  readonly start: State;

  /** Shard 0 has the slot at first, with one confirmed write. */
  constructor(
    shardCount: number,
    left: Budget,
    private readonly shortcut?: Shortcut,
  ) {
    const first = { term: 1, version: 1 };
    const known = Array.from({ length: shardCount }, () => first);
    const shards = known.map((_, shard) => {
      const holding = { slots: shard === 0 ? slot : "" };
      const keys = shard === 0 ? 1 : noKeys;
      return {
        lists: [{ ...first, holding, isStored: true, known }],
        leaders: [{ term: 1, keys, intent: undefined }],
        committedKeys: keys,
      };
    });
    this.start = { shards, confirmedCount: 1, left };
  }

  keyOf({ shards, confirmedCount, left }: State): string {
    let key = `${confirmedCount} ${Object.values(left)}`;
    for (const { lists, leaders, committedKeys } of shards) {
      key += `|${committedKeys}`;
      for (const { keys, intent } of leaders)
        key += ` ${keys}${intent ? `${intent.role}${intent.peer}.${intent.peerTerm}` : ""}`;
      for (const list of lists) {
        const known = list.known.map(orderText);
        key += `;${orderText(list)} ${holdingText(list.holding)} ${+list.isStored} ${known}`;
      }
    }
    return key;
  }

  isFaulty(state: State): boolean {
    return hasLostWrite(state) || servingLeaders(state).length > 1 || isStuck(state);
  }

  *steps(state: State): Steps {
    for (const actor of actorsOf(state)) {
      for (const step of this.stepsOf(state, actor))
        yield { event: `${nameOf(actor)} ${step.event}`, state: withDeletions(step.state) };
    }
  }

  private *stepsOf(state: State, actor: Actor): Steps {
    const { list, isCurrent, intent } = actor;
    if (list.isStored) {
      yield* this.moveSteps(state, actor);
      yield* this.migrations(state, actor);
    }
    if (intent !== undefined)
      yield { event: "ends its job", state: withLeader(state, actor, { intent: undefined }) };
    if (!isCurrent) return;
    if (!list.isStored) yield { event: "has its list stored", state: withStored(state, actor) };
    else if (state.left.changes > 0) {
      const changed = withNextList(spend(state, "changes"), actor, list.holding, list.known);
      yield { event: "changes its members", state: changed };
    }
    if (state.left.writes > 0 && intent?.role !== "source" && serves(state, actor)) {
      const confirmedCount = state.confirmedCount + 1;
      const written = withKeys(spend(state, "writes"), actor, confirmedCount);
      yield { event: "confirms a write", state: { ...written, confirmedCount } };
    }
    if (state.left.elections > 0) yield* elections(spend(state, "elections"), actor);
  }

  /** The counterpart of `advanceMove`. */
  private *moveSteps(state: State, actor: Actor): Steps {
    const trustsAnyLeader = this.shortcut === "the source offers to a later leader of the target";
    for (const { holding, seen } of decisionsOf(state, actor, trustsAnyLeader)) {
      const { term, version } = seen.list;
      const known = actor.list.known.with(seen.shard, { term, version });
      const usesIntent = holding.move !== undefined && holding.move.stage !== "given";
      const before = usesIntent ? withLeader(state, actor, { intent: undefined }) : state;
      yield {
        event: `lists "${holdingText(holding)}", seeing list ${orderText(seen.list)} of shard ${seen.shard}`,
        state: withNextList(before, actor, holding, known),
      };
    }
  }

  /** A new migration ends the target's earlier one, and replaces its keys. */
  private *migrations(state: State, source: Actor): Steps {
    const isReady = ({ list }: Actor): boolean => list.isStored && list.holding.move === undefined;
    if (state.left.migrations === 0 || source.intent !== undefined) return;
    if (!isReady(source) || source.list.holding.slots !== slot) return;
    const skipsCommit =
      this.shortcut === "the slot changes its owner before the target has committed its keys";
    for (const target of currentLeaders(state)) {
      if (target.shard === source.shard || !isReady(target)) continue;
      if (target.list.holding.slots === slot) continue;
      let next = spend(state, "migrations");
      next = withLeader(next, source, { intent: intentOf("source", target) });
      next = withLeader(next, target, { intent: intentOf("target", source), keys: source.keys });
      if (!skipsCommit) next = withKeys(next, target, source.keys);
      yield { event: `pauses, and sends its keys to ${nameOf(target)}`, state: next };
    }
  }
}

// Invariants.

/** Returns true if no shard has the last confirmed write, or if a leader serves the slot without it. */
export function hasLostWrite(state: State): boolean {
  const isComplete = ({ keys }: Actor): boolean => keys === state.confirmedCount;
  return !currentLeaders(state).some(isComplete) || !servingLeaders(state).every(isComplete);
}

/** Returns the leaders that may confirm a write to the slot, now or as soon as their migration has ended. */
export function servingLeaders(state: State): Actor[] {
  return currentLeaders(state).filter((actor) => serves(state, actor));
}

/**
 * Returns true if the leaders know everything and have nothing left to do, yet a move is undecided or the slot has no
 * owner. Each step adds to the state, so there are no cycles, and every run that is not stuck finishes its moves.
 */
export function isStuck(state: State): boolean {
  const leaders = currentLeaders(state);
  if (leaders.some(({ list }) => !list.isStored)) return false;
  const records = leaders.map(({ shard, list }) => recordOf(shard, list, true));
  const hasWork = leaders.some(({ shard, intent }) =>
    nextHolding(records[shard], records.toSpliced(shard, 1), intent),
  );
  const holdings = leaders.map(({ list }) => list.holding);
  const isOwned = holdings.some(({ slots }) => slots === slot);
  return !hasWork && (!isOwned || holdings.some(({ move }) => move !== undefined));
}

// What a leader may do.

/** A target serves as soon as it sees `given`. The model does not rely on the commit waiting for a new holding. */
function serves(state: State, actor: Actor): boolean {
  const { holding } = actor.list;
  const { lists } = state.shards[actor.shard];
  if (!lists.some(({ term, isStored }) => term === actor.term && isStored)) return false;
  if (moveRules.pausesWrites(holding)) return false;
  return holding.slots === slot || outcomesOf(state, actor).includes(slot);
}

/** Returns the slots that a leader which awaits a move can end up with, by what it may know now. */
function outcomesOf(state: State, actor: Actor): string[] {
  if (actor.list.holding.move?.stage !== "awaited") return [];
  return decisionsOf(state, actor).map(({ holding }) => holding.slots);
}

/**
 * Returns each holding that a leader can choose next. Every rule looks at one other shard, so one view is varied at a
 * time. Of the views with the same result only the oldest is kept, because it allows all that the newer ones do.
 */
function decisionsOf(state: State, actor: Actor, trustsAnyLeader = false): Decision[] {
  const own = recordOf(actor.shard, actor.list, actor.list.isStored);
  const decisions = new Map<string, Decision>();
  for (const seen of viewsOf(state, actor)) {
    let { intent } = actor;
    // A target has its intent only after a status of the source's leader, which includes a list of that term.
    if (intent?.role === "target" && seen.list.term < intent.peerTerm) intent = undefined;
    if (intent?.role === "source" && trustsAnyLeader)
      intent = { ...intent, peerTerm: seen.list.term };
    const holding = nextHolding(own, [seen], intent);
    if (holding === undefined) continue;
    const text = holdingText(holding);
    if (!decisions.has(text)) decisions.set(text, { holding, seen });
  }
  return [...decisions.values()];
}

function* viewsOf(state: State, { shard: own, list: { holding, known } }: Actor) {
  for (const [shard, { lists }] of state.shards.entries()) {
    if (shard === own || (holding.move !== undefined && holding.move.peer !== shard)) continue;
    for (const list of lists) {
      if (compareMembers(list, known[shard]) < 0) continue;
      yield recordOf(shard, list, false);
      if (list.isStored) yield recordOf(shard, list, true);
    }
  }
}

function* elections(state: State, { shard, term }: Actor): Steps {
  const { lists, leaders, committedKeys } = state.shards[shard];
  const leader = { term: term + 1, keys: committedKeys, intent: undefined };
  for (const base of lists.slice(lists.findLastIndex(({ isStored }) => isStored))) {
    const list = { ...base, term: leader.term, version: base.version + 1, isStored: false };
    yield {
      event: `is replaced by a leader that has list ${orderText(base)}`,
      state: withShard(state, shard, { lists: [...lists, list], leaders: [...leaders, leader] }),
    };
  }
}

function withDeletions(state: State): State {
  let next = state;
  for (const actor of currentLeaders(state)) {
    const { slots, move } = actor.list.holding;
    if (actor.keys === noKeys || slots === slot || actor.intent?.role === "target") continue;
    if (move?.stage !== "awaited" || outcomesOf(state, actor).includes(""))
      next = withKeys(next, actor, noKeys);
  }
  return next;
}

// Reading and changing a state.

function actorsOf(state: State): Actor[] {
  return state.shards.flatMap(({ leaders }, shard) =>
    leaders.map((leader) => actorOf(state, shard, leader)),
  );
}

function currentLeaders(state: State): Actor[] {
  return state.shards.map(({ leaders }, shard) =>
    actorOf(state, shard, leaders[leaders.length - 1]),
  );
}

function actorOf(state: State, shard: number, { term, keys, intent }: Leader): Actor {
  const { lists, leaders } = state.shards[shard];
  const list = lists[lists.findLastIndex((each) => each.term === term)];
  return { term, keys, intent, shard, list, isCurrent: term === leaders.length };
}

const memberIds = ["a member"];

function recordOf(shard: number, { term, version, holding }: List, isStored: boolean): ShardRecord {
  return { shard, list: { term, version, ids: memberIds, holding }, isStored, isAbandoned: false };
}

function intentOf(role: Intent["role"], peer: Actor): Intent {
  return { role, peer: peer.shard, peerTerm: peer.term, slots: slot };
}

function nameOf({ shard, term }: Actor): string {
  return `leader ${term} of shard ${shard}`;
}

function orderText({ term, version }: Order): string {
  return `${term}.${version}`;
}

function spend(state: State, what: keyof Budget): State {
  return { ...state, left: { ...state.left, [what]: state.left[what] - 1 } };
}

function withShard(state: State, shard: number, change: Partial<Shard>): State {
  return { ...state, shards: state.shards.with(shard, { ...state.shards[shard], ...change }) };
}

function withLeader(state: State, { shard, term }: Actor, change: Partial<Leader>): State {
  const { leaders } = state.shards[shard];
  const leader = { ...leaders[term - 1], ...change };
  return withShard(state, shard, { leaders: leaders.with(term - 1, leader) });
}

/** Changes the keys of a current leader, and commits that. */
function withKeys(state: State, actor: Actor, keys: number): State {
  return withShard(withLeader(state, actor, { keys }), actor.shard, { committedKeys: keys });
}

function withStored(state: State, { shard, list }: Actor): State {
  const { lists } = state.shards[shard];
  return withShard(state, shard, { lists: lists.with(-1, { ...list, isStored: true }) });
}

function withNextList(
  state: State,
  { shard, term, list: { version } }: Actor,
  holding: Holding,
  known: readonly Order[],
): State {
  const list = { term, version: version + 1, holding, isStored: false, known };
  const lists = [...state.shards[shard].lists, list].sort(compareMembers);
  return withShard(state, shard, { lists });
}
