/** A cluster of simulated machines with a simulated clock. Everything that happens depends only on the seed. */
import { Prng } from "../../src/base/prng.ts";
import type { ClusterOptions } from "../../src/cluster/options.ts";
import { Invariants, viewOf } from "./checks.ts";
import { watchedSlots } from "./dataset.ts";
import { Network } from "./network.ts";
import { type Sabotage, SimNode, type World } from "./sim-node.ts";
import { keptLines, Timeline } from "./timeline.ts";
import { type WriteBounds, Writes } from "./writes.ts";

export interface SimulationOptions {
  readonly seed: number;
  readonly losesUnsynced?: boolean;
  readonly appendOnly?: boolean;
  readonly hasLazyReplicas?: boolean;
  readonly clocksJump?: boolean;
  readonly readsFresh?: boolean;
  readonly isQuick?: boolean;
  readonly sabotage?: Sabotage;
  readonly directives?: Partial<ClusterOptions>;
}

/** The longest time from the decision to replace a primary until its replica has. */
const electionMaxMs = 3000;

/** Replicas that lost their primary for longer than about 20 seconds are not elected. */
const defaultDirectives = {
  nodeTimeoutMs: 2000,
  replicaValidityFactor: 8,
  replicaPingPeriodMs: 1000,
};

function writeBounds(directives: typeof defaultDirectives): WriteBounds {
  const { nodeTimeoutMs, replicaValidityFactor, replicaPingPeriodMs } = directives;
  return {
    // A primary that is cut off is suspected, and suspects the others, only after several node timeouts.
    sideBySideMs: nodeTimeoutMs * 4,
    lostMs: nodeTimeoutMs * (replicaValidityFactor + 1) + replicaPingPeriodMs + electionMaxMs,
  };
}

export class Simulation extends Timeline implements World {
  readonly prng: Prng;
  readonly network: Network;
  readonly invariants: Invariants;
  readonly writes: Writes;
  readonly nodes: SimNode[] = [];
  readonly sabotage: Sabotage;
  readonly seed: number;
  readonly losesUnsynced: boolean;
  readonly appendOnly: boolean;
  readonly preallocates: boolean;
  readonly hasLazyReplicas: boolean;
  readonly clocksJump: boolean;
  readonly readsFresh: boolean;
  readonly isQuick: boolean;
  readonly catchUps = { copies: 0, continued: 0, fromFile: 0, rewinds: 0 };
  crashBetweenEffects = 0;
  onVote: (voter: SimNode) => void = () => {};

  constructor(private readonly options: SimulationOptions) {
    super();
    this.seed = options.seed;
    this.prng = new Prng(options.seed);
    this.network = new Network(this, this.prng);
    this.invariants = new Invariants();
    this.losesUnsynced = options.losesUnsynced ?? false;
    this.appendOnly = options.appendOnly ?? false;
    this.preallocates = [4, 8, 9].includes(options.seed % 13);
    this.hasLazyReplicas = options.hasLazyReplicas ?? false;
    this.clocksJump = options.clocksJump ?? false;
    this.readsFresh = options.readsFresh ?? false;
    this.isQuick = options.isQuick ?? false;
    this.writes = new Writes(
      writeBounds({ ...defaultDirectives, ...options.directives }),
      (name) => this.node(name).lastFailureMs,
    );
    this.sabotage = options.sabotage ?? {};
  }

  /** Adds a machine and starts it, with this nodes.conf if there is one. */
  add(name: string, own: Partial<ClusterOptions> = {}, file: Uint8Array | null = null): SimNode {
    const directives = { ...defaultDirectives, ...this.options.directives, ...own };
    const node = this.newNode(name, directives);
    node.disk = file && (() => file);
    this.nodes.push(node);
    this.network.add(node);
    this.network.add(node.data);
    node.start();
    return node;
  }

  protected newNode(name: string, directives: Partial<ClusterOptions>): SimNode {
    return new SimNode(name, this.nodes.length, this, directives);
  }

  node(name: string): SimNode {
    const node = this.nodes.find((candidate) => candidate.name === name);
    if (node === undefined) throw new Error(`no node ${name}`);
    return node;
  }

  /** Returns the last events, with names instead of node IDs. */
  transcript(linesMax = keptLines): string {
    let text = this.lines.slice(-linesMax).join("\n");
    for (const { id, name } of this.nodes) if (id !== "") text = text.replaceAll(id, name);
    return text;
  }

  /**
   * Returns true when all running nodes agree on owners, epochs and roles, suspect no node, and report the cluster as
   * ok.
   */
  agreed(): boolean {
    const views = new Set<string>();
    for (const { up, core } of this.nodes) {
      if (!up) continue;
      if (core.queries.state !== "ok") return false;
    }
    for (const { up, core } of this.nodes) {
      if (up) views.add(viewOf(core.queries.config()));
      if (views.size > 1) return false;
    }
    const [view = ""] = views;
    return views.size === 1 && !view.includes(" down ");
  }

  /** Ends all faults, and starts all nodes. */
  repair(): void {
    this.network.heal();
    this.network.delayMaxMs = 20;
    this.crashBetweenEffects = 0;
    this.onVote = () => {};
    for (const node of this.nodes) if (!node.up) node.start();
  }

  /** Repairs everything, and waits until all nodes agree. */
  healAndAgree(limitMs = 60_000): void {
    this.repair();
    this.until("all agree", limitMs, () => this.agreed());
    this.run(1000);
    this.until("all still agree", limitMs, () => this.agreed());
    this.checkWrites();
  }

  /** Checks that each slot's owner has all writes ever made, except for the last moments before a change of primary. */
  checkWrites(): void {
    for (const slot of watchedSlots) {
      const owner = this.nodes.find((node) => node.owns(slot));
      this.writes.checkLost(slot, owner?.data.values.get(slot) ?? null);
    }
  }

  describe(): string {
    return this.nodes
      .map(({ name, up, core }) => {
        const state = up ? core.queries.state : "down";
        return `${name} ${state}\n${core.queries.nodes(false)}`;
      })
      .join("");
  }
}
