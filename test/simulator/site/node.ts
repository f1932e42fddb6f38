/** A node of a simulated box: what its box sees of it, and the commands that it takes. */

import type { Death } from "../../../src/base/redis/deaths.ts";
import { NodeFlag } from "../../../src/cluster/bus/message.ts";
import type { AdminCommand } from "../../../src/cluster/events.ts";
import { nodeFlagsText } from "../../../src/cluster/file/node-line.ts";
import { slotRanges } from "../../../src/cluster/slots/slot-bitmap.ts";
import type { ClusterNode, ClusterState } from "../../../src/cluster/state.ts";
import { clausesOf } from "../../../src/health/cause.ts";
import type { Keeper } from "../../../src/keeper/core.ts";
import type { Step } from "../../../src/keeper/effects.ts";
import type { Answer, BoxReport, BoxSettings, OwnNode } from "../../../src/keeper/report.ts";
import type { BoxRecord } from "../../../src/keeper/site.ts";
import { type SiteCeiling, siteCeiling } from "../../../src/node/stats/site-ceiling.ts";
import { type NodeLine, parseClusterNodes, type SlotRange } from "../../../src/resp/node-lines.ts";
import { hasAbsences, type SiteInstructions } from "../../../src/resp/site-instructions.ts";
import type { Machine } from "../network.ts";
import { firstPort, SimNode, type World } from "../sim-node.ts";

/** The memory of a node without data. */
const emptyBytes = 2 ** 20;

const knownRanges = new WeakMap<Uint8Array, SlotRange[]>();
const knownFlags = new Map<number, string[]>();

/** What nodes, rules and the world see of a box. `box.ts` has its process. */
export interface Box extends Machine {
  readonly machine: Machine;
  readonly settings: BoxSettings;
  readonly record: BoxRecord | undefined;
  readonly nodes: readonly BoxNode[];
  readonly keeper: Keeper | undefined;
  readonly step: Step | undefined;
  readonly answers: readonly Answer[];
  readonly hasEnded: boolean;
  readonly clockMs: number;
  readonly wallOffsetMs: number;
  readonly frozenUntilMs: number;
  /** See `Heartbeats`. */
  readonly heartbeats:
    | {
        hear(sender: Box, sentMs: number): void;
        receive(sender: Box, runId: string, wallMs: number, sentMs: number): void;
        wake(reason: string): void;
      }
    | undefined;
  readonly world: { readonly slotBytes: number };
  readonly memoryBytes: number;
  readonly freeBytes: number;
  readonly nodeLimitBytes: number;
  readonly diskTrouble: string | undefined;
  onNews(): void;
  /** Acts on a call, and runs `answer` when it is ready for that. */
  beforeAnswer(caller: BoxReport, answer: () => void): void;
  later(delayMs: number, action: () => void): void;
  removeNode(node: BoxNode): void;
}

export class BoxNode extends SimNode {
  /** Its folder exists no more. */
  isDeleted = false;
  /** It cannot load its files. */
  isDamaged = false;
  /** What its box has told it since its start. */
  private told = "";
  private isKilled = false;
  private ceiling: SiteCeiling | undefined;
  holdBytes = Infinity;
  /** The version of the shared configuration that it has applied. */
  configVersion = "0";
  /** `cluster-keeper-paused`. */
  isKeeperPaused = false;
  /** The number of jobs that move slots from or to it. */
  jobs = 0;
  endImport: (() => void) | undefined;
  /** What it has last written on the page that it shares with its box. */
  changeCount = 0;
  beatMs = 0;
  /** What its box has read on that page after the end of its process. */
  death: Death | undefined;
  private lastInstructions: SiteInstructions | undefined;
  private facts: object | undefined;
  /** The watched slots that had keys when it stopped. */
  private saved = new Set<number>();

  constructor(
    name: string,
    readonly box: Box,
    readonly cluster: World,
    port: number,
  ) {
    const { nodeTimeoutMs, isWitness } = box.settings;
    const options = {
      nodeTimeoutMs,
      isWitness,
      asksForVotes: box.record?.site.shape.shards === 1,
      allowReplicaMigration: false,
      isDurable: box.record?.site.isDurable,
    };
    super(name, port - firstPort, cluster, options, box);
  }

  /** What it knows, or knew when it stopped. */
  get state(): ClusterState {
    return this.core["context"].state;
  }

  /** All nodes that its site ever had. */
  get peers(): readonly BoxNode[] {
    return this.cluster.nodes as readonly BoxNode[];
  }

  get slotCount(): number {
    return this.state.myself.slotCount;
  }

  get slots(): readonly SlotRange[] {
    return rangesOf(this.state.myself);
  }

  get primaryId(): string | undefined {
    return this.state.myself.primary?.id;
  }

  get isSynchronized(): boolean {
    return this.up && this.data.linkUp && this.data.upstream?.nodeId === this.primaryId;
  }

  get isEmptyPrimary(): boolean {
    return this.state.myself.isPrimary && this.slotCount === 0 && this.data.values.size === 0;
  }

  get usedBytes(): number {
    const { myself } = this.state;
    const held = this.state.heldData === "foreign" ? myself : (myself.primary ?? myself);
    return emptyBytes + held.slotCount * this.box.world.slotBytes;
  }

  get limitBytes(): number {
    return Math.min(this.box.nodeLimitBytes, this.ceiling?.bytes ?? Infinity);
  }

  /** Returns true if it has the keys of this watched slot as its shard's, in memory or on its disk. */
  holds(slot: number): boolean {
    const { myself, owners, heldData } = this.state;
    const isOfShard = owners[slot] === (myself.primary ?? myself) && heldData !== "foreign";
    return (
      !this.isDeleted &&
      !this.isDamaged &&
      isOfShard &&
      (this.up ? this.data.values : this.saved).has(slot)
    );
  }

  override crash(): void {
    if (this.up) this.saved = new Set(this.data.values.keys());
    this.told = "";
    this.death = undefined;
    this.ceiling = undefined;
    super.crash();
  }

  protected override endProcess(isWritten: boolean): void {
    super.endProcess(isWritten || this.isKilled);
  }

  /**
   * Ends only the process. The simulated network drops all that is on its way, so the writes count as unsent, and the
   * file gets them (`src/node/cluster/confirmed-writes.ts`).
   */
  kill(): void {
    if (!this.data.isReplica) this.data.log?.appendOnly.writer?.writeHeld();
    this.isKilled = true;
    this.crash();
    this.isKilled = false;
  }

  /** Every write is confirmed as soon as it is in the stream. */
  get confirmed(): Death | undefined {
    const { historyTag, offset } = this.data.facts;
    if (this.data.isReplica) return undefined;
    return historyTag === undefined ? undefined : { nodeId: this.id, historyTag, offset };
  }

  override serves(slot: number): boolean {
    return this.box.diskTrouble === undefined && super.serves(slot);
  }

  tell(instructions: SiteInstructions): void {
    const { voterIds, isUnfit, limitBytes = Infinity, holdBytes = Infinity } = instructions;
    const { deaths = [], silentNodeIds = [] } = instructions;
    if ([instructions, this.lastInstructions].some(hasAbsences))
      this.handle({ kind: "absences", deaths, silentNodeIds });
    this.lastInstructions = instructions;
    this.followMode(instructions);
    this.holdBytes = holdBytes;
    this.ceiling = siteCeiling({
      plannedBytes: limitBytes,
      usedBytes: this.usedBytes,
      lastBytes: this.primaryId === undefined ? this.ceiling?.bytes : undefined,
      wasKept: this.ceiling?.isKept === true,
    });
    const told = `${voterIds} ${instructions.keepsVoters} ${isUnfit} ${instructions.isSoleVoter} ${instructions.isAlone}`;
    if (told === this.told) return;
    this.told = told;
    this.handle({
      kind: "site",
      voterIds: voterIds ?? null,
      keepsVoters: instructions.keepsVoters,
      isSoleVoter: instructions.isSoleVoter,
      isAlone: instructions.isAlone,
      isUnfit,
    });
  }

  /** When the running node entered the durable mode, which makes it connect to its primary again. */
  switchedMs = Number.NEGATIVE_INFINITY;

  private followMode({ primariesKeepMode, durablePlan: plan, ...told }: SiteInstructions): void {
    if (!this.up || this.isAsleep || this.data.facts.loading) return;
    const isDurable = primariesKeepMode && this.slotCount > 0 ? undefined : told.isDurable;
    if (isDurable && this.core.durable === null && this.jobs === 0) {
      this.configure({ isDurable });
      this.switchedMs = this.cluster.nowMs;
      this.data.followMode();
    }
    if (this.core.durable === null) return;
    if (isDurable === false) {
      this.handle({ kind: "durableEnded" });
      if (this.core.durable === null) this.options = { ...this.options, isDurable };
    } else if (plan !== undefined && !Bun.deepEquals(plan, this.core.durable.plan))
      this.handle({ kind: "durablePlan", plan });
  }

  enterSite(isSoleVoter: boolean): void {
    this.handle({ kind: "site", voterIds: null, isUnfit: false, isSoleVoter });
  }

  get hasInstructions(): boolean {
    return this.told !== "";
  }

  /** A cron round, as far as it concerns the box. */
  beat(): void {
    if (this.up && !this.isAsleep) this.poll();
  }

  poll(): OwnNode {
    const seen = this.figures();
    const facts = { ...seen, offset: 0, usedBytes: 0, limitBytes: 0, hasKeys: false };
    if (!Bun.deepEquals(facts, this.facts)) this.changeCount++;
    this.facts = facts;
    this.beatMs = this.cluster.nowMs;
    return seen;
  }

  private figures(): OwnNode {
    const view = this.cluster.isQuick
      ? this.state.nodeList.map(lineOf)
      : parseClusterNodes(this.core.queries.nodes(false));
    return {
      port: this.port,
      isOk: this.state.state === "ok",
      isSynchronized: this.isSynchronized,
      hasKeys: this.data.values.size > 0,
      isMoving: this.jobs > 0,
      usedBytes: this.usedBytes,
      limitBytes: this.limitBytes,
      evicts: false,
      isPaused: this.isKeeperPaused,
      offset: this.data.facts.offset,
      site: {
        ...this.core.queries.siteFacts,
        configVersion: this.configVersion,
        configuredBytes: Number.isFinite(this.box.nodeLimitBytes) ? this.box.nodeLimitBytes : 0,
        refusal: this.box.diskTrouble
          ? "disk"
          : this.core.queries.hasLostMajority
            ? "majority"
            : undefined,
      },
      durable: this.durableFacts,
      view,
    };
  }

  get durableFacts() {
    const { durable, queries } = this.core;
    if (durable === null) return undefined;
    const { core, service } = durable;
    const causes = [queries.durableTrouble ?? []].flat();
    return {
      state: service,
      term: core.hardState.term,
      memberIds: queries.durableMemberIds,
      currentIds: core.holders(0),
      causes,
      trouble: clausesOf(causes),
      waitUs: 0,
    };
  }

  describe(): string {
    const { state, primaryId } = this;
    const role =
      primaryId === undefined
        ? `${this.slotCount} slots`
        : `replica of ${primaryId}, ${this.isSynchronized ? "synchronized" : state.heldData}`;
    const known = state.nodeList.map(({ id, isFailed }) => (isFailed ? `${id}!` : id));
    return `${this.name} :${this.port} ${this.up ? state.state : "down"}, ${role}, ${Math.round(this.usedBytes / 2 ** 20)} of ${Math.round(this.limitBytes / 2 ** 20)} MB; knows ${known.join(" ")}`;
  }

  /** Returns the error, if there is one. */
  order(command: AdminCommand): string | undefined {
    const reply = this.admin(command);
    return reply.kind === "error" ? reply.text : undefined;
  }
}

function rangesOf({ slots, slotCount }: ClusterNode): SlotRange[] {
  if (slotCount === 0) return [];
  // A bitmap never changes.
  const ranges =
    knownRanges.get(slots) ?? slotRanges(slots).map(([first, last]) => ({ first, last }));
  knownRanges.set(slots, ranges);
  return ranges;
}

/** Returns what the parser makes of the node's line in CLUSTER NODES, without the text in between. */
function lineOf(node: ClusterNode): NodeLine {
  const flags = knownFlags.get(node.flags) ?? nodeFlagsText(node.flags).split(",");
  knownFlags.set(node.flags, flags);
  return {
    id: node.id,
    host: node.ip,
    port: node.port,
    busPort: node.busPort,
    flags,
    isPrimary: node.isPrimary,
    primaryId: node.primary?.id,
    epoch: (node.primary ?? node).configEpoch,
    isConnected: node.link !== null || node.is(NodeFlag.myself),
    slots: rangesOf(node),
    openSlots: [],
  };
}
