/**
 * A node of a site that can stop in order. The server's own `StartFiles` judges its files and keeps their record in
 * nodes.conf. It is called at the same moments as in `src/node/cluster/cluster.ts`.
 */
import type { ClusterEffect } from "../../../src/cluster/effects.ts";
import type { ClusterConfig } from "../../../src/cluster/file/nodes-conf.ts";
import type { ClusterOptions } from "../../../src/cluster/options.ts";
import { StartFiles } from "../../../src/node/cluster/start-files.ts";
import type { NodeModules } from "../../../src/node/modules.ts";
import { recordVariables } from "../../../src/persistence/file-record.ts";
import { damageOf, type FileFacts, isLoss, type Worth } from "../../../src/persistence/recovery.ts";
import { SimNode, type World } from "../sim-node.ts";
import { RecoveryData, RefusedStart } from "./data.ts";

/** A deliberately wrong variant of the rules. `judge` applies the right ones. */
export type WrongRule = (log: FileFacts["log"], judge: StartFiles["judge"]) => Worth;

export interface RecoveryWorld extends World {
  /** The case of `judgeFiles` that applied at each load. */
  readonly cases: string[];
  readonly wrongRule: WrongRule | undefined;
}

export class RecoveryNode extends SimNode {
  declare readonly data: RecoveryData;
  startFiles!: StartFiles;
  /** Set by an effect. As in the server, the core gets the event after the remaining effects. */
  private mustRecordHistory = false;

  constructor(
    name: string,
    private readonly shard: RecoveryWorld,
    options: Partial<ClusterOptions>,
  ) {
    const machine = { name, ip: "127.0.0.1", isOff: false, siteId: "site" };
    super(name, shard.nodes.length, shard, options, machine);
  }

  protected override newDataset(world: World): RecoveryData {
    return new RecoveryData(this, world);
  }

  get modules(): NodeModules {
    const { values } = this.data;
    const settings = { appendonly: true, "cluster-durable": this.options.isDurable };
    return {
      configuration: { get: (name: keyof typeof settings) => settings[name] },
      log: { warning: (line: string) => this.shard.note(`${this.name} ${line}`) },
      clock: { nowMs: () => this.clockMs },
      engine: {
        get isEmpty() {
          return values.size === 0;
        },
      },
    } as unknown as NodeModules;
  }

  /** The node stays down if it refuses damaged files. */
  override start(): void {
    try {
      super.start();
    } catch (error) {
      if (!(error instanceof RefusedStart && this.data.mayBeDamaged)) throw error;
      this.shard.note(`${this.name} does not start: ${error.message}`);
      if (this.startFiles.worth.kind === "forgetful") this.countCase();
      this.endProcess(true);
    }
  }

  protected override startCore(loaded: ClusterConfig | null): void {
    const { queries } = this.core;
    const startFiles = new StartFiles(this.modules, loaded, {
      files: this.data.files,
      isInSite: true,
      queries,
      save: (when) => this.save(queries.config(), when === "now"),
    });
    const { wrongRule } = this.shard;
    if (wrongRule !== undefined) {
      const judge = startFiles.judge.bind(startFiles);
      startFiles.judge = (log) => {
        startFiles.worth = wrongRule(log, judge);
        return startFiles.worth;
      };
    }
    this.startFiles = startFiles;
    super.startCore(loaded);
    this.handle({ kind: "site", voterIds: null, isUnfit: false });
    this.handle({ kind: "durablePlan", plan: { membersMin: 3 } });
  }

  onDataLoaded(): void {
    const { isRestored, worth } = this.startFiles;
    // A new node has no log either, but that is no recovery.
    if (this.core.queries.config().nodes.length > 1) this.countCase();
    if (isRestored) {
      this.historyBeforeStart = "";
      this.handle({ kind: "dataRestored" });
    }
    const slotsWithKeys = [...this.data.values.keys()];
    this.handle({
      kind: "dataLoaded",
      slotsWithKeys,
      hasLostData: isLoss(worth.kind),
      damage: damageOf(worth),
    });
  }

  private countCase(): void {
    const { caseName, point } = this.startFiles.worth;
    this.shard.cases.push(caseName);
    this.shard.note(`${this.name} judges its files: ${caseName}, offset ${point?.offset}`);
  }

  revertNodesFile(file: SimNode["disk"]): void {
    this.disk = file;
    this.shard.invariants.forget(this.id);
  }

  shutDown(): void {
    if (!this.up) return;
    this.shard.note(`${this.name} SHUTDOWN`);
    const { appendOnly } = this.data;
    if (this.data.up) {
      appendOnly.syncAtShutdown(true);
      this.startFiles.onStopped(!appendOnly.isCurrent);
    }
    this.handle({ kind: "shutdown" });
    this.endProcess(true);
  }

  protected override tick(): void {
    super.tick();
    if (this.serves(100)) this.data.appendOnly.renewSuspectFiles();
  }

  protected override save(config: ClusterConfig, durable: boolean): void {
    super.save({ ...config, fileVariables: recordVariables(this.startFiles.record) }, durable);
  }

  override onHistoryShared(replid: string): void {
    this.data.appendOnly.markHistory();
    this.handle({ kind: "historyShared", replid, offset: this.data.facts.offset });
  }

  protected override perform(effects: readonly ClusterEffect[]): void {
    super.perform(effects);
    if (!this.mustRecordHistory) return;
    this.mustRecordHistory = false;
    const { replid } = this.data;
    if (replid !== undefined && this.owns(100)) this.onHistoryShared(replid);
  }

  protected override performOne(effect: ClusterEffect): void {
    super.performOne(effect);
    if (effect.kind === "becomePrimary") {
      this.mustRecordHistory = true;
      // A node with an old nodes.conf resumes its role without an election. Its data is checked when it serves.
      const { hadOldFile, isReturning } = this.core.queries;
      if (hadOldFile && isReturning) this.promoted = false;
    }
    if (effect.kind !== "stateChanged" || effect.state !== "ok") return;
    this.startFiles.endDoubt();
    if (this.core.queries.replicaCount > 0) this.mustRecordHistory = true;
  }
}
