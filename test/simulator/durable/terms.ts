/**
 * Tests the durable core in an adversarial cluster: any node may consider itself the primary, and any other may believe
 * it. Status messages and acknowledgements arrive late, twice or never. Time is not simulated, so each seed covers many
 * terms.
 */
import { Prng } from "../../../src/base/prng.ts";
import { DurableCore } from "../../../src/cluster/durable/core.ts";
import { usualPlan } from "../../../src/cluster/durable/members.ts";
import { type LeaderStream, rules } from "../../../src/cluster/durable/rules.ts";
import { newHardState, noPosition, type Position } from "../../../src/cluster/durable/status.ts";
import { BrokenInvariant } from "../checks.ts";
import type { SeedResult } from "../random.ts";

interface Shortcut {
  readonly rules?: Partial<typeof rules>;
  readonly forgetsOffset?: true;
  readonly skipsSync?: true;
  readonly servesEarly?: true;
}

/** Shortcuts that lose a write only where the voters are not the members. */
export const siteShortcuts: Readonly<Record<string, Shortcut>> = {
  "electing a copy for which no member vouches": { rules: { overlapOf: () => 0 } },
  "dropping a member before the voters have stored that": {
    rules: { countedLists: (_, latest) => [latest] },
  },
  "not waiting for a new member before the voters have stored it": {
    rules: { countedLists: (stored) => [stored] },
  },
  "counting a new member before it has caught up": { rules: { mayChangeMembers: () => true } },
};

export const shortcuts: Readonly<Record<string, Shortcut>> = {
  "a voter that does not compare": { rules: { isUpToDate: () => true } },
  "offsets without terms": { rules: { compare: (left, right) => left.offset - right.offset } },
  "offset 0 after a change of primary": { forgetsOffset: true },
  "acknowledging after a vote": {
    rules: { acknowledged: ({ term, offset }, _, stream) => (term === stream ? offset : -1) },
  },
  "taking the term early": { rules: { reached: (_, { term }, offset) => ({ term, offset }) } },
  "no sync": { skipsSync: true },
  "serving before the majority has the data": { servesEarly: true },
  "changing members without the data": { rules: { mayChangeMembers: () => true } },
};

/** An offset counts writes here. */
interface Files {
  readonly writes: readonly number[];
  readonly position: Position;
}

const noFiles: Files = { writes: [], position: noPosition };

class Copy {
  core: DurableCore;
  writes: number[] = [];
  files = noFiles;
  /** Itself, if it takes itself for the primary. */
  primary: Copy | undefined;
  /** It outlives the stream for a while, as during a script. */
  link: { leader: DurableCore; stream: LeaderStream; writes: readonly number[] } | undefined;
  keepsLink = false;
  /** How many writes it gets in a round. */
  pace = 99;
  isResumable = false;
  missed: readonly Copy[] = [];
  plan = usualPlan;
  isStalled = false;

  constructor(id: string) {
    this.core = new DurableCore(id, newHardState);
    this.core.onLoaded(noPosition);
  }

  step(): void {
    const { core, primary } = this;
    core.step({
      isPrimary: primary === this,
      primaryId: primary === this ? "" : (primary?.core.id ?? ""),
      offset: this.writes.length,
      isLoading: false,
      wantsToLeave: false,
      isPatient: false,
      plan: this.plan,
      isStalled: this.isStalled,
      recentOffset: 0,
      isDown: (id) => !core.peers.has(id) || this.missed.some((copy) => copy.core.id === id),
    });
  }

  restart(id = this.core.id, hardState = this.core.hardState): void {
    this.core = new DurableCore(id, hardState);
    this.core.onLoaded(this.files.position);
    this.writes = [...this.files.writes];
    this.link = undefined;
    this.isResumable = false;
    this.step();
  }
}

class World {
  readonly lines: string[] = [];
  private readonly copies: Copy[];
  /** The most that a client has seen, by a confirmation or a read, and the last term in which one has seen anything. */
  private seen: readonly number[] = [];
  private seenTerm = 0;
  private lastWrite = 0;
  private lostDisks = 0;
  private readonly late: (() => void)[] = [];
  /** The share of the steps and messages that fail. */
  private faults = 0;
  private writeShare = 0;

  constructor(
    private readonly prng: Prng,
    private readonly shortcut: Shortcut,
    private readonly isSite: boolean,
  ) {
    this.copies = [..."ABCDE".slice(0, prng.pick([3, 3, 4, 4, 5]))].map((id) => new Copy(id));
    // The first list needs one plan for all. Afterwards, each node may have any.
    if (isSite) this.tell(this.copies, this.copies.slice(0, prng.pick([1, 3, 3, 5])));
  }

  private tell(copies: readonly Copy[], voters: readonly Copy[]): void {
    const plan = { voterIds: voters.map(({ core }) => core.id), membersMin: 1 };
    for (const copy of copies) copy.plan = plan;
  }

  run(): void {
    const { prng, copies } = this;
    const failures = prng.pick([0.05, 0.3]);
    this.settle(copies[0]!);
    for (let scene = 0; scene < 24; scene++) {
      const primaries = copies.filter((copy) => copy.primary === copy);
      const primary = prng.pick(prng.chance(0.5) && primaries.length > 0 ? primaries : copies);
      const side = copies.filter((copy) => copy === primary || prng.chance(0.65));
      this.faults = prng.pick([0, 0, 0.2, 0.5]);
      this.writeShare = prng.pick([0, 0.3, 0.8]);
      if (prng.chance(0.8)) this.elect(primary, side);
      for (const copy of copies) {
        copy.pace = prng.pick([0, 1, 99, 99]);
        copy.keepsLink = prng.chance(0.15);
        if (!this.isSite) continue;
        copy.isStalled = prng.chance(0.5);
        if (prng.chance(0.1))
          this.tell(
            [copy],
            [primary, ...copies.filter((each) => each !== primary && prng.chance(0.6))],
          );
      }
      for (let round = prng.pick([1, 4, 4]); round > 0; round--) this.round(side, []);
      const fed = copies.filter(() => prng.chance(0.8));
      for (let round = prng.below(4); round >= 0; round--) this.round(side, fed);
      if (prng.chance(failures)) this.fail();
      this.note();
    }
    // With more, the shard may rightly stay down.
    if (this.lostDisks > (this.isSite ? 0 : 1)) return;
    const positionOf = ({ core }: Copy): Position => core.status.position ?? noPosition;
    for (const copy of copies) {
      copy.step();
      // The rest of an old stream could make another node the best one.
      copy.link = undefined;
      copy.primary = undefined;
      copy.step();
    }
    this.settle(copies.toSorted((a, b) => rules.compare(positionOf(b), positionOf(a)))[0]!);
  }

  private note(): void {
    const states = this.copies.map(({ core, writes, primary }) => {
      const { term, members, position } = core.status;
      const place = `${position?.term}:${position?.offset}`;
      return `${core.id}>${primary?.core.id} term ${term} at ${place} [${members.ids}] has ${writes.at(-1)}`;
    });
    this.lines.push(`${states.join(" | ")}; seen ${this.seen.at(-1)}`);
  }

  private settle(primary: Copy): void {
    const { copies, lastWrite } = this;
    this.writeShare = 0.5;
    this.faults = this.late.length = 0;
    for (const copy of copies) {
      copy.pace = 99;
      copy.keepsLink = copy.isStalled = false;
    }
    this.elect(primary, copies);
    for (let round = 0; (this.seen.at(-1) ?? 0) <= lastWrite; round++) {
      if (round === 200) this.note();
      if (round > 200) throw new Error("no write is confirmed although all is well");
      this.round(copies, copies);
    }
  }

  private elect(primary: Copy, side: readonly Copy[]): void {
    for (const copy of side) {
      if (copy === primary || copy.primary === copy) copy.link = undefined;
      // Its followers may still read the old stream.
      if (copy.primary === copy && copy !== primary) copy.writes = [...copy.writes];
      if (this.shortcut.forgetsOffset && copy.primary !== primary && copy !== primary)
        copy.core.position = { ...copy.core.position!, offset: 0 };
      copy.primary = primary;
      copy.missed = this.copies.filter((other) => !side.includes(other));
      copy.step();
    }
  }

  private round(side: readonly Copy[], fed: readonly Copy[]): void {
    const { prng, late } = this;
    for (const copy of side) {
      const { id, status } = copy.core;
      for (const other of side) {
        const { core } = other;
        if (other !== copy) this.send(() => core.peers.set(id, status));
      }
    }
    for (const copy of side) copy.step();
    for (const copy of this.copies) {
      if (copy.core.isLeader) this.serve(copy);
      else if (copy.primary !== copy && fed.includes(copy)) this.follow(copy, side);
    }
    if (late.length > 0) late.splice(prng.below(late.length), 1)[0]!();
  }

  private send(deliver: () => void): void {
    if (!this.prng.chance(this.faults)) deliver();
    if (this.prng.chance(this.faults / 4)) this.late.push(deliver);
  }

  private serve(copy: Copy): void {
    const { core, writes } = copy;
    const { term, start } = core.stream!;
    copy.isResumable = true;
    if (this.prng.chance(this.writeShare)) writes.push(++this.lastWrite);
    core.reach({ term, start }, writes.length);
    this.sync(copy);
    const count = Math.max(core.commitOffset, this.shortcut.servesEarly ? start : -1);
    if (count < 0) return;
    const { seen } = this;
    // A primary that was replaced may show old data, but no other.
    const at = (term >= this.seenTerm ? seen.length : Math.min(count, seen.length)) - 1;
    const isLate = term < this.seenTerm && count > seen.length;
    if (writes[at] !== seen[at] || isLate)
      throw new BrokenInvariant(
        `a write is lost: clients saw ${seen}, and ${core.id} shows ${writes}`,
      );
    if (count > seen.length) this.seen = writes.slice(0, count);
    this.seenTerm = Math.max(this.seenTerm, term);
  }

  private follow(copy: Copy, side: readonly Copy[]): void {
    const { core, primary } = copy;
    const { stream } = core;
    if (copy.link?.stream !== stream && !copy.keepsLink) copy.link = undefined;
    const leads = primary?.core.isLeader && primary.core.stream?.term === stream?.term;
    if (copy.link === undefined && stream !== null && leads && side.includes(primary)) {
      const isPrefix = copy.writes.at(-1) === primary.writes[copy.writes.length - 1];
      if (!isPrefix || !copy.isResumable) copy.writes = [...primary.writes];
      copy.isResumable = true;
      copy.link = { leader: primary.core, stream, writes: primary.writes };
    }
    const { link, writes } = copy;
    if (link === undefined) return;
    writes.push(...link.writes.slice(writes.length, writes.length + copy.pace));
    core.reach(link.stream, writes.length);
    this.sync(copy);
    const offset = core.acknowledged(link.stream.term);
    this.send(() => link.leader.onAcknowledged(core.id, link.stream.term, offset));
  }

  private sync(copy: Copy): void {
    if (this.prng.chance(this.faults)) return;
    const position = copy.core.position!;
    const isSkipped = this.shortcut.skipsSync && position.term === copy.files.position.term;
    if (!isSkipped) copy.files = { writes: [...copy.writes], position };
    if (copy.core.onSynced(position)) copy.step();
  }

  private fail(): void {
    const { prng, copies } = this;
    const copy = prng.pick(copies);
    const kind = prng.pick(["one", "one", "one", "all", "all", "files", "disk"]);
    this.lines.push(`--- loss of ${kind}, ${copy.core.id}`);
    if (kind === "files" || kind === "disk") {
      copy.files = noFiles;
      this.lostDisks++;
    }
    const { id, hardState } = copy.core;
    // A new node learns some list as soon as it knows the cluster.
    if (kind === "disk") copy.restart(`${id}'`, { ...newHardState, members: hardState.members });
    else for (const each of kind === "all" ? copies : [copy]) each.restart();
    if (kind === "disk") for (const { core } of copies) core.peers.delete(id);
  }
}

export function runTermsSeed(seed: number, shortcut: Shortcut = {}, isSite = false): SeedResult {
  const world = new World(new Prng(seed), shortcut, isSite);
  const kept = { ...rules };
  let error: unknown;
  Object.assign(rules, shortcut.rules);
  try {
    world.run();
  } catch (thrown) {
    error = thrown;
  }
  Object.assign(rules, kept);
  return { simulation: { transcript: () => world.lines.join("\n") }, simulatedMs: 0, error };
}
