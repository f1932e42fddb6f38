/**
 * Random schedules for a site's shard of three nodes, usual or durable. In each round, one node or all of them stop, the
 * files of one are damaged or restored (`faults.ts`), and the shard must recover (`rules.ts`).
 */
import type { ClusterOptions } from "../../../src/cluster/options.ts";
import type { DataKind } from "../../../src/node/persistence/data-files.ts";
import { awaitWhole, formDurable, join } from "../durable/schedules.ts";
import { awaitServer, awaitVoters, formShard } from "../one-shard.ts";
import { attempt, type SeedResult } from "../random.ts";
import type { SimNode } from "../sim-node.ts";
import { Simulation } from "../simulation.ts";
import { type Backup, damages, type FileFault, restores, takeBackup } from "./faults.ts";
import { rdbPath } from "./files.ts";
import { RecoveryNode, type RecoveryWorld, type WrongRule } from "./node.ts";
import {
  areCopiesEqual,
  checkNothingDestroyed,
  checkRestoreWon,
  includesAll,
  type Values,
  valuesIn,
} from "./rules.ts";

const rounds = 3;
const recoveryMaxMs = 60_000;
/** The longest time between the stops, or the starts, of two nodes. All of them fit into one node timeout. */
const gapMaxMs = 600;

export function runRecoverySeed(seed: number, wrongRule?: WrongRule): SeedResult {
  const shard = new RecoveryShard(seed, seed % 3 === 0, wrongRule);
  return { ...attempt(shard, () => shard.runRounds()), cases: shard.cases };
}

/** Runs one round for each named fault in a usual site. The primary gets the fault, and then starts twice. */
export function runPrimaryFaults(seed: number, names: readonly string[]): SeedResult {
  const shard = new RecoveryShard(seed, false, undefined);
  const faults = names.map((name) => [...damages, ...restores].find((each) => each.name === name)!);
  return { ...attempt(shard, () => shard.runRounds(faults)), cases: shard.cases };
}

/** Cuts the primary's power as soon as it has rewritten its log. Returns its offset before the rewrite, and that of its files. */
export function runCrashAfterRewrite(seed: number): { before: number; loaded: number } {
  const shard = new RecoveryShard(seed, false, undefined);
  formShard(shard, 2);
  shard.run(2000);
  const primary = awaitServer(shard, recoveryMaxMs) as RecoveryNode;
  const before = primary.data.facts.offset;
  shard.rewriteLog(primary);
  primary.crash();
  shard.run(1);
  primary.start();
  shard.until("the files are loaded", recoveryMaxMs, () => primary.data.up);
  return { before, loaded: primary.startFiles.worth.point?.offset ?? 0 };
}

class RecoveryShard extends Simulation implements RecoveryWorld {
  declare readonly nodes: RecoveryNode[];
  readonly cases: string[] = [];
  private readonly backups: Backup[] = [];

  constructor(
    seed: number,
    private readonly isDurable: boolean,
    readonly wrongRule: WrongRule | undefined,
  ) {
    const directives = { isDurable, asksForVotes: true };
    super({ seed, directives, appendOnly: true, losesUnsynced: true, isQuick: true });
  }

  protected override newNode(name: string, directives: Partial<ClusterOptions>): RecoveryNode {
    return new RecoveryNode(name, this, directives);
  }

  runRounds(planned?: readonly FileFault[]): void {
    if (this.isDurable) formDurable(this);
    else formShard(this, 2);
    this.awaitRecovery();
    for (let round = 0; round < (planned?.length ?? rounds); round++) {
      for (const node of this.nodes) {
        this.backups.push(takeBackup(node));
        if (this.prng.chance(0.3)) node.data.appendOnly.rewriter.scheduled = true;
        if (this.prng.chance(0.5)) node.data.files.disk.replaceNow(rdbPath, node.data.image());
      }
      this.run(200 + this.prng.below(2000));
      this.runRound(planned?.[round]);
    }
  }

  private runRound(planned: FileFault | undefined): void {
    const { prng, nodes } = this;
    const primary = awaitServer(this, recoveryMaxMs) as RecoveryNode;
    const victim = planned || prng.chance(0.5) ? primary : prng.pick(nodes);
    const isRestore = planned ? restores.includes(planned) : prng.chance(0.3);
    const isOrderly = isRestore || (!planned && prng.chance(0.5));
    const stopped = isRestore || prng.chance(0.7) ? nodes : [victim];
    this.inAnyOrder(stopped, (node) => (isOrderly ? node.shutDown() : node.crash()));
    // If the others still run, they may have time for a failover.
    this.run(1 + prng.below(prng.chance(0.5) ? 100 : 5000));

    const changedMs = this.nowMs;
    const faults = isRestore ? restores : damages;
    const { source } = this.changeFiles(victim, planned ? [planned] : faults, isOrderly);
    const mustWin = source !== undefined && victim === primary && !this.isDurable;
    const restored = mustWin ? valuesIn(victim.data.files.read(source), this.writes) : undefined;
    if (mustWin) this.writes.noteRestore();
    const undamaged = nodes.filter((node) => node !== victim).map((node) => this.heldBy(node));

    if (planned || prng.chance(0.3)) this.startBriefly(victim);
    this.inAnyOrder(stopped, (node) => {
      if (!node.up) node.start();
    });
    const check = (server: SimNode): void => {
      if (restored === undefined) checkNothingDestroyed(server, undamaged);
      else checkRestoreWon(server, restored, changedMs);
    };
    check(awaitServer(this, recoveryMaxMs));
    if (!victim.up) this.replace(victim);
    check(this.awaitRecovery());
    victim.data.mayBeDamaged = false;
    victim.data.failingWrite = undefined;
    if (mustWin) this.dropOldHistory(victim, source);
  }

  /**
   * A restore counts offsets from 0 again, and nodes cannot tell that a higher offset from before it is older. So no later
   * fault may take a log back to that time.
   */
  private dropOldHistory(node: RecoveryNode, source: DataKind): void {
    this.backups.length = 0;
    if (source !== "rdb") this.rewriteLog(node);
  }

  rewriteLog({ data }: RecoveryNode): void {
    const { rewriter } = data.appendOnly;
    rewriter.scheduled = true;
    this.until(
      "the log is rewritten",
      recoveryMaxMs,
      () => !rewriter.scheduled && !rewriter.isRunning,
    );
  }

  private heldBy({ up, data }: RecoveryNode): Values {
    return up ? new Map(data.values) : valuesIn(data.files.read("aof"), this.writes);
  }

  private inAnyOrder(nodes: readonly RecoveryNode[], act: (node: RecoveryNode) => void): void {
    const spanMs = this.prng.pick([1, gapMaxMs]);
    for (const node of nodes) this.after(this.prng.below(spanMs), () => act(node));
    this.run(spanMs);
  }

  private changeFiles(
    node: RecoveryNode,
    faults: readonly FileFault[],
    wasShutDown: boolean,
  ): FileFault {
    const { prng } = this;
    const backup = prng.pick(this.backups.filter(({ nodeId }) => nodeId === node.id));
    const held = this.heldBy(node);
    const isAhead = this.nodes.some((other) => !includesAll(this.heldBy(other), held));
    const target = { node, backup, prng, wasShutDown, isAhead };
    const fault = prng.pick(faults.filter(({ isPossible }) => isPossible?.(target) ?? true));
    this.note(`--- ${node.name}: ${fault.name}`);
    fault.apply(target);
    node.data.mayBeDamaged = fault.source === undefined;
    return fault;
  }

  /** The node stops again before it can serve, so its next start must remember what this one has found. */
  private startBriefly(node: RecoveryNode): void {
    node.start();
    this.run(this.prng.below(1000));
    if (this.prng.chance(0.5)) node.shutDown();
    else node.crash();
    this.run(1);
  }

  /** As a box does with a node that refuses its files, once another node serves. */
  private replace(node: RecoveryNode): void {
    this.note(`--- ${node.name} starts as a new, empty node`);
    node.wipe();
    node.start();
    this.until("the new node has the data", recoveryMaxMs, () => {
      const server = this.nodes.find((each) => each.serves(100));
      if (server !== undefined) join(node, server);
      return node.data.linkUp;
    });
  }

  /** As the keeper does. An old nodes.conf can bring a replaced node back. */
  private forgetReplacedNodes(): void {
    const ids = this.nodes.map(({ id }) => id);
    for (const node of this.nodes) {
      for (const { id } of node.core.queries.config().nodes) {
        if (!ids.includes(id)) node.admin({ kind: "forget", nodeId: id });
      }
    }
  }

  /** Waits until all copies are equal and have sound files again, so that the next fault is the only one. */
  private awaitRecovery(): SimNode {
    const { nodes } = this;
    const isRecovered = (node: RecoveryNode): boolean => {
      const { linkUp, appendOnly } = node.data;
      return (linkUp || node.serves(100)) && appendOnly.isCurrent && !appendOnly.isSuspect;
    };
    this.until("the copies are equal", recoveryMaxMs, () => {
      if (!nodes.every(isRecovered)) return false;
      this.forgetReplacedNodes();
      return areCopiesEqual(nodes) && this.agreed();
    });
    if (this.isDurable) return awaitWhole(this);
    awaitVoters(this, nodes.length);
    this.checkWrites();
    return awaitServer(this, recoveryMaxMs);
  }
}
