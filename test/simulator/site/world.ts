/** Simulated boxes, their names and addresses, and the network between them. Everything depends only on the seed. */
import { upNodeTimeoutMs } from "../../../src/base/limits.ts";
import { Prng } from "../../../src/base/prng.ts";
import { boxLinkTimes } from "../../../src/box/peers/limits.ts";
import type { Keeper } from "../../../src/keeper/core.ts";
import { Invariants } from "../checks.ts";
import { Network } from "../network.ts";
import { firstPort, type SimNode, type World } from "../sim-node.ts";
import { keptLines, Timeline } from "../timeline.ts";
import { Writes } from "../writes.ts";
import { type Box, BoxNode } from "./node.ts";
import { Rules } from "./rules.ts";

export interface SiteOptions {
  readonly seed: number;
  /** False: messages are encoded, reports go through JSON, and CLUSTER NODES through its parser. */
  readonly isQuick?: boolean;
  /** Breaks each keeper from outside, for tests that must detect a broken one. */
  readonly sabotage?: (keeper: Keeper) => void;
  /** Replaces the usual checks of confirmed writes. */
  readonly writes?: Writes;
  readonly losesUnsynced?: boolean;
  /** In the durable mode, clients also make fresh reads. */
  readonly readsFresh?: boolean;
  readonly usesAllSlots?: boolean;
  /** True for the timing of a real site: the default node timeout, and rounds that begin as soon as there is news. */
  readonly hasRealTiming?: boolean;
}

export const nodeTimeoutMs = 1000;
/** What a right clock says when the simulated time is 0. */
export const trueTimeMs = Date.UTC(2027, 0, 1);

export const nameOfBox = (name: string): string => `${name}:${firstPort}`;

export class SiteWorld extends Timeline {
  readonly prng: Prng;
  readonly network: Network;
  readonly rules = new Rules(this);
  readonly boxes: Box[] = [];
  /** All nodes that there ever were. */
  readonly nodes: BoxNode[] = [];
  /** Probabilities, and a delay. */
  readonly faults = {
    crashBetweenEffects: 0,
    stepFailure: 0,
    heartbeatLoss: 0,
    heartbeatDelayMs: 0,
  };
  /** The memory that the keys of one slot need. */
  slotBytes = 2 ** 16;
  readonly nodeTimeoutMs: number;
  readonly callTimeoutMs: number;
  readonly isQuick: boolean;
  /** Called when a box begins a step. */
  onStep: (box: Box) => void = () => {};
  /** When a process last died, or a disk was lost. */
  lastFaultMs = 0;
  /** With emptied disks any number of writes may be lost; `Rules` knows when. */
  lostMsMax = Number.POSITIVE_INFINITY;
  /** At most one clock is wrong, so all nodes must be told the true time. */
  checksTime = false;
  /** Firewalls in front of box ports, as "caller callee". The nodes still reach each other. */
  private readonly walls = new Set<string>();
  readonly catchUps = { copies: 0, continued: 0, fromFile: 0, rewinds: 0 };
  private readonly clusters = new Map<string | undefined, World & { nodes: SimNode[] }>();
  private addressCount = 0;

  constructor(readonly options: SiteOptions) {
    super();
    this.prng = new Prng(options.seed);
    this.network = new Network(this, this.prng);
    this.isQuick = options.isQuick ?? true;
    this.nodeTimeoutMs = options.hasRealTiming ? upNodeTimeoutMs : nodeTimeoutMs;
    this.callTimeoutMs = Math.min(this.nodeTimeoutMs / 4, boxLinkTimes.answerMs);
  }

  newAddress(): string {
    return `10.0.0.${++this.addressCount}`;
  }

  boxAt(host: string): Box | undefined {
    return this.boxes.find(({ name, ip }) => name === host || ip === host);
  }

  wall(caller: Box, callee: Box): void {
    if (caller !== callee) this.walls.add(`${caller.name} ${callee.name}`);
  }

  isWalled(caller: Box, callee: Box): boolean {
    return this.walls.size > 0 && this.walls.has(`${caller.name} ${callee.name}`);
  }

  noteFault(): void {
    this.lastFaultMs = this.nowMs;
  }

  /** Ends the faults of the network, the steps, the disks and the clocks. */
  heal(): void {
    this.note("--- all is healed");
    this.network.heal();
    this.network.delayMaxMs = 20;
    this.walls.clear();
    for (const box of this.boxes) Object.assign(box, { diskTrouble: undefined, clockErrorMs: 0 });
    this.onStep = () => {};
    this.faults.crashBetweenEffects = 0;
    this.faults.stepFailure = 0;
    this.faults.heartbeatLoss = 0;
    this.faults.heartbeatDelayMs = 0;
  }

  newNode(box: Box, port: number): BoxNode {
    const cluster = this.clusterOf(box.siteId);
    const earlier = this.nodes.filter((node) => node.box.name === box.name);
    const node = new BoxNode(`${box.name}${earlier.length}`, box, cluster, port);
    const old = earlier.findLast((each) => each.box === box && each.port === port);
    for (const host of old ? [old, old.data] : []) this.network.remove(host);
    this.nodes.push(node);
    cluster.nodes.push(node);
    this.network.add(node);
    this.network.add(node.data);
    return node;
  }

  deleteNode(node: BoxNode): void {
    node.isDeleted = true;
    node.cluster.invariants.dropClaims(node.id);
  }

  nodeOf(id: string | undefined): BoxNode | undefined {
    return this.nodes.find((node) => node.id === id);
  }

  /** The nodes of each site have their own epochs and writes. */
  private clusterOf(siteId: string | undefined): World & { nodes: SimNode[] } {
    const world = this;
    const nodes: SimNode[] = [];
    const lastFailureMs = (name: string): number =>
      nodes.find((node) => node.name === name)?.lastFailureMs ?? 0;
    const bounds = {
      sideBySideMs: nodeTimeoutMs * 4 + 2000,
      get lostMs() {
        return world.lostMsMax;
      },
    };
    const cluster = this.clusters.get(siteId) ?? {
      get nowMs() {
        return world.nowMs;
      },
      prng: this.prng,
      network: this.network,
      invariants: new Invariants(),
      writes: this.options.writes ?? new Writes(bounds, lastFailureMs),
      nodes,
      sabotage: {},
      catchUps: this.catchUps,
      appendOnly: true,
      losesUnsynced: this.options.losesUnsynced ?? false,
      readsFresh: this.options.readsFresh,
      usesAllSlots: this.options.usesAllSlots,
      clocksJump: false,
      isQuick: this.isQuick,
      crashBetweenEffects: 0,
      onVote: () => {},
      note: (line: string) => this.note(line),
      after: (delayMs: number, run: () => void) => this.after(delayMs, run),
    };
    this.clusters.set(siteId, cluster);
    return cluster;
  }

  describe(): string {
    const lines = this.boxes.flatMap(
      ({ name, ip, keeper, nodes, record, hasEnded, memoryBytes }) => [
        `${name} ${ip} ${memoryBytes / 2 ** 20} MB ${hasEnded ? "has ended" : JSON.stringify(keeper?.outlook ?? "stopped")}`,
        `  ${JSON.stringify(keeper?.healthAt(0))}`,
        `  members ${record?.site.members.map((each) => `${each.id} ${each.name} ${each.state}`).join(", ")}`,
        ...nodes.map((node) => `  ${node.describe()}`),
      ],
    );
    return this.withNames(lines.join("\n"));
  }

  /** Returns the last events, with names instead of node IDs. */
  transcript(linesMax = keptLines): string {
    return this.withNames(this.lines.slice(-linesMax).join("\n"));
  }

  private withNames(text: string): string {
    const named = this.nodes.reduce((sum, { id, name }) => sum.replaceAll(id, name), text);
    return named.replace(/\b([0-9a-f]{4})[0-9a-f]{28}\b/g, "$1");
  }
}
