/**
 * The state machine that checks whether a primary and its replicas hold the same data. Its rules are:
 *
 * 1. The primary puts a digest request (an `Order`) into the replication stream. Each node computes a digest of its
 *    data as of that point in the stream, and answers.
 * 2. A round has a result only if every node that was asked has answered.
 * 3. A difference counts only if a second round also finds one. That round also lists the keys in some differing
 *    buckets.
 * 4. A replica that differs is "outvoted" if more nodes have the primary's version than any other version. Only
 *    outvoted replicas are repaired by a full sync: one per round, and each at most once a day. Nothing else is ever
 *    overwritten.
 * 5. All nodes are told the result, so it survives a failover. A node counts as different until it matches in a later
 *    round, or leaves the shard.
 * 6. If all nodes were compared and they differ, but none was outvoted, the data is "in dispute", and only the operator
 *    can resolve that. A failover or an ordinary full sync may later give the primary's version a majority, but that
 *    does not show that this version is right.
 */
import { assert, unreachable } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import { dayMs } from "../../base/text/duration.ts";
import { bucketsToList, type Digest, differingKeys, type ListedKey } from "./digest.ts";
import type { Answer, Order, Result } from "./messages.ts";
import { Schedule } from "./schedule.ts";

/** What a node remembers across restarts. */
export interface ComparisonRecord {
  /** The wall clock time at which this node was last repaired by a full sync because of a comparison. */
  readonly repairedMs?: number | undefined;
  readonly isDisputed?: boolean | undefined;
}

/** What the core reads about its node. */
export interface ComparisonFacts {
  nodeId(): string;
  isOn(): boolean;
  /** The IDs of all nodes of the shard, including this one and those that have failed. */
  memberIds(): readonly string[];
  /** On a primary, returns the client IDs of the online replicas that support data comparison. */
  partners(): readonly number[];
  /** False while the stream must not grow, as during a manual failover. */
  maySend(): boolean;
  slots(): string;
  keyCount(): number;
  wallMs(): number;
  record(): ComparisonRecord;
}

export type ComparisonEvent =
  | Order
  | Result
  | { readonly kind: "tick" | "request" }
  /** A full synchronization is about to replace this replica's data. */
  | { readonly kind: "replaced" }
  /** This node has finished the digest that the "digest" effect requested, or was too busy to compute it. */
  | { readonly kind: "digested"; readonly roundId: string; readonly digest: Digest | "busy" }
  | { readonly kind: "answer"; readonly clientId: number; readonly answer: Answer };

export type ComparisonEffect =
  | { readonly kind: "stream"; readonly message: Order | Result }
  /**
   * Compute a digest of the data. No write may run between the order's position in the stream and the start of the
   * digest.
   */
  | { readonly kind: "digest"; readonly order: Order }
  | { readonly kind: "answer"; readonly answer: Answer }
  /** Log this result, because the set of differing nodes has changed or a replica is being repaired. */
  | { readonly kind: "report"; readonly result: Result }
  | { readonly kind: "save"; readonly record: ComparisonRecord }
  | { readonly kind: "keepFiles" }
  | { readonly kind: "copy" };

interface Round {
  readonly order: Order;
  readonly isSecond: boolean;
  readonly begunMs: number;
  /** The answers by client ID, undefined while outstanding. The first entry is the primary's own. */
  readonly answers: Map<number, Answer | undefined>;
}

type Vote = Answer & { readonly digest: Digest };

const OWN_CLIENT_ID = -1;
/** The timeout for a round. It is generous because digesting 4 GB takes several minutes on a slow, busy CPU core. */
const ROUND_MS_MAX = 30 * 60_000;
const FAILING_MS_MAX = 2 * dayMs;

export class ComparisonCore {
  last: Result | undefined;
  /**
   * The keys that differ, and whether the function libraries do. Known only on the primary that ran the last
   * comparison.
   */
  keys: readonly ListedKey[] = [];
  doFunctionsDiffer = false;
  /** Why the last attempt had no result. */
  failure: string | undefined;
  private failingSinceMs: number | undefined;
  private readonly schedule = new Schedule();
  private differing: readonly string[] = [];
  private partners: readonly number[] = [];
  private wasOutvoted = false;
  private isRequested = false;
  private round: Round | undefined;
  private answeredRoundId: string | undefined;

  constructor(
    private readonly facts: ComparisonFacts,
    private readonly random: Prng,
  ) {
    // If an unresolved difference was recorded before the restart, report this node as differing until the next result.
    if (facts.record().isDisputed) this.differing = [facts.nodeId()];
  }

  get isRunning(): boolean {
    return this.isRequested || this.round !== undefined;
  }

  /** The nodes whose data differed from their primary's when they were last compared. */
  get differingIds(): readonly string[] {
    if (this.differing.length === 0 || !this.facts.isOn()) return [];
    const members = this.facts.memberIds();
    return members.length < 2 ? [] : this.differing.filter((id) => members.includes(id));
  }

  /** True if this replica differed from the prevailing version in the last round, and has not had a full sync since. */
  get isOutvoted(): boolean {
    return this.wasOutvoted && this.facts.isOn();
  }

  isOverdue(nowMs: number): boolean {
    return nowMs - (this.failingSinceMs ?? nowMs) > FAILING_MS_MAX;
  }

  handle(event: ComparisonEvent, nowMs: number): ComparisonEffect[] {
    switch (event.kind) {
      case "tick":
        return this.onTick(nowMs);
      case "request":
        this.isRequested = true;
        return [];
      case "replaced":
        return this.onReplaced();
      case "order":
        if (this.facts.isOn()) return [{ kind: "digest", order: event }];
        return this.onDigested(event.roundId, "off");
      case "digested":
        return this.onDigested(event.roundId, event.digest);
      case "answer":
        this.onAnswer(event.clientId, event.answer);
        return [];
      case "result":
        return this.onResult(event);
      default:
        return unreachable(event);
    }
  }

  /**
   * Starts and advances rounds. Only ticks write to the replication stream, because other events may arrive in the
   * middle of a transaction.
   */
  private onTick(nowMs: number): ComparisonEffect[] {
    const { facts, round, schedule } = this;
    const partners = facts.isOn() ? facts.partners() : [];
    if (partners.some((id) => !this.partners.includes(id))) schedule.planSoon(nowMs);
    this.partners = partners;
    if (partners.length === 0) {
      if (this.isRunning) this.fail("no connected replica supports data comparison", nowMs);
      this.isRequested = false;
      this.failingSinceMs = undefined;
      return [];
    }
    if (round !== undefined) return this.continueRound(round, nowMs);
    if (!(this.isRequested || schedule.isDue(nowMs)) || !facts.maySend()) return [];
    this.isRequested = false;
    schedule.onBegun(nowMs);
    return this.begin(undefined, nowMs);
  }

  private begin(listedBuckets: readonly number[] | undefined, nowMs: number): ComparisonEffect[] {
    const order: Order = {
      kind: "order",
      roundId: this.random.hex(16),
      timeMs: this.facts.wallMs(),
      listedBuckets: listedBuckets ?? [],
      slots: this.facts.slots(),
    };
    const answers = new Map([OWN_CLIENT_ID, ...this.partners].map((id) => [id, undefined]));
    this.round = { order, isSecond: listedBuckets !== undefined, begunMs: nowMs, answers };
    return [
      { kind: "stream", message: order },
      { kind: "digest", order },
    ];
  }

  private continueRound(round: Round, nowMs: number): ComparisonEffect[] {
    const answers = [...round.answers.values()];
    if ([...round.answers.keys()].some((id) => id !== OWN_CLIENT_ID && !this.partners.includes(id)))
      return this.fail("a replica has disconnected", nowMs);
    if (answers.some((answer) => answer?.digest === "busy"))
      return this.fail("a node was saving or moving data, or was short of memory", nowMs);
    if (nowMs - round.begunMs > ROUND_MS_MAX)
      return this.fail("a node has not answered in time", nowMs);
    if (answers.includes(undefined) || !this.facts.maySend()) return [];

    const votes = answers.filter((answer): answer is Vote => typeof answer?.digest === "object");
    assert(votes[0] === round.answers.get(OWN_CLIENT_ID), "the primary's version comes first");
    const digests = votes.map(({ digest }) => digest);
    const groups = [...Map.groupBy(votes, ({ digest }) => digest.functions + digest.sums).values()];
    if (groups.length > 1 && !round.isSecond)
      return this.begin(bucketsToList(digests, this.facts.keyCount()), nowMs);

    const versions = groups.map((group) => group.map(({ nodeId }) => nodeId));
    const repaired = votes.find((vote) => vote.acceptsCopy && isOutvoted(versions, vote.nodeId));
    const { roundId, timeMs } = round.order;
    const result: Result = {
      kind: "result",
      roundId,
      timeMs,
      versions,
      repairedId: repaired?.nodeId,
    };
    const effects = this.onResult(result);
    this.keys = differingKeys(digests);
    this.doFunctionsDiffer = new Set(digests.map(({ functions }) => functions)).size > 1;
    if (groups.length > 1) this.schedule.planSoon(nowMs);
    return [{ kind: "stream", message: result }, ...effects];
  }

  private fail(reason: string, nowMs: number): ComparisonEffect[] {
    this.round = undefined;
    this.failure = reason;
    this.failingSinceMs ??= nowMs;
    this.schedule.planSoon(nowMs);
    return [];
  }

  private onDigested(roundId: string, digest: Answer["digest"]): ComparisonEffect[] {
    const { facts } = this;
    const { repairedMs = Number.NEGATIVE_INFINITY, isDisputed } = facts.record();
    // A recorded repair time far in the future comes from a wrong clock, and must not prevent repairs for years.
    const acceptsCopy = !isDisputed && Math.abs(facts.wallMs() - repairedMs) >= dayMs;
    const answer = { roundId, nodeId: facts.nodeId(), acceptsCopy, digest };
    this.answeredRoundId = roundId;
    if (this.round?.order.roundId === roundId) {
      this.round.answers.set(OWN_CLIENT_ID, answer);
      return [];
    }
    return [{ kind: "answer", answer }];
  }

  private onAnswer(clientId: number, answer: Answer): void {
    const { round, facts } = this;
    if (round?.order.roundId !== answer.roundId || !round.answers.has(clientId)) return;
    // Count one vote per node ID of the shard, even if a clone of a replica's storage card is running in another box.
    const votedIds = [facts.nodeId(), ...[...round.answers.values()].map((each) => each?.nodeId)];
    if (facts.memberIds().includes(answer.nodeId) && !votedIds.includes(answer.nodeId))
      round.answers.set(clientId, answer);
    else round.answers.delete(clientId);
  }

  private onResult(result: Result): ComparisonEffect[] {
    const before = this.differingIds;
    const comparedIds = result.versions.flat();
    // While a difference is unresolved, any node that missed this round, such as a former primary, may hold the other
    // version.
    const suspects = this.facts.record().isDisputed ? this.facts.memberIds() : before;
    const absentIds = suspects.filter((id) => !comparedIds.includes(id));
    this.differing = [...absentIds, ...result.versions.slice(1).flat()].sort();
    this.last = result;
    this.keys = [];
    this.doFunctionsDiffer = false;
    this.round = undefined;
    this.failure = undefined;
    this.failingSinceMs = undefined;
    const isNews = before.join() !== this.differingIds.join() || result.repairedId !== undefined;
    const effects: ComparisonEffect[] = isNews ? [{ kind: "report", result }] : [];
    // Act only on the round that this node answered. A replica that is catching up may read an old result, which says
    // nothing about the data that it has loaded since.
    return result.roundId === this.answeredRoundId ? [...effects, ...this.obey(result)] : effects;
  }

  private obey({ versions, repairedId }: Result): ComparisonEffect[] {
    const { facts } = this;
    const record = facts.record();
    const isUndecided = facts
      .memberIds()
      .every((id) => versions.flat().includes(id) && !isOutvoted(versions, id));
    const isDisputed = this.differingIds.length > 0 && (record.isDisputed || isUndecided);
    this.wasOutvoted = !isDisputed && isOutvoted(versions, facts.nodeId());
    if (isDisputed !== (record.isDisputed ?? false))
      return [{ kind: "save", record: { ...record, isDisputed } }];
    return this.wasOutvoted && repairedId === facts.nodeId() ? [{ kind: "copy" }] : [];
  }

  /**
   * Called before any full sync, whatever its cause. If the nodes differed, the old files are preserved, because they
   * may be the only copy of their version. The last result and any dispute no longer apply to this node and are
   * cleared, so a second full sync does not overwrite the preserved files.
   */
  private onReplaced(): ComparisonEffect[] {
    const { facts } = this;
    const hasOwnVersion =
      facts.record().isDisputed || (this.last !== undefined && this.differing.length > 0);
    const isRepair = this.wasOutvoted && this.last?.repairedId === facts.nodeId();
    this.wasOutvoted = false;
    this.answeredRoundId = undefined;
    this.last = undefined;
    const repairedMs = isRepair ? facts.wallMs() : facts.record().repairedMs;
    return hasOwnVersion ? [{ kind: "keepFiles" }, { kind: "save", record: { repairedMs } }] : [];
  }
}

function isOutvoted([own = [], ...others]: Result["versions"], nodeId: string): boolean {
  return others.every((ids) => ids.length < own.length) && others.flat().includes(nodeId);
}
