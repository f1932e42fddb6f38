/**
 * Connects the weekly check of a node's files (`src/persistence/file-check.ts`) with the append-only file and
 * nodes.conf.
 */
import {
  FileCheckCore,
  type FileCheckEffect,
  type FileCheckEvent,
  type FileCheckFacts,
  type Reading,
} from "../../persistence/file-check.ts";
import type { StoredFile } from "../../persistence/file-sum.ts";
import type { FileCheckStatus } from "../../resp/file-check-info.ts";
import type { DataNode } from "../data-node.ts";
import { hasCheckedLog } from "../persistence/aof-directory.ts";
import type { ClusterStore } from "./ports.ts";

export interface FileCheckModules {
  readonly store: ClusterStore;
  readonly readBack: (file: StoredFile) => Promise<Reading>;
}

export class FileCheck {
  readonly core: FileCheckCore;

  constructor(
    private readonly node: DataNode,
    private readonly modules: FileCheckModules,
  ) {
    const { appendOnly, configuration, clock } = node;
    const facts: FileCheckFacts = {
      files: () => {
        const log = appendOnly.isOn ? appendOnly.storedFiles : [];
        const config = modules.store.storedFile;
        return log && config && [...log, config];
      },
      omission: () =>
        appendOnly.isOn || configuration.get("cluster-witness")
          ? undefined
          : "appendonly is off, and the RDB file is not checked",
      isRewriting: () => appendOnly.rewriter.scheduled || appendOnly.rewriter.isRunning,
      wallMs: () => clock.nowMs(),
    };
    this.core = new FileCheckCore(facts, clock.steadyMs());
  }

  get status(): FileCheckStatus {
    const { core } = this;
    const nowMs = this.node.clock.steadyMs();
    return {
      isRunning: core.isRunning,
      isOverdue: core.isOverdue(nowMs),
      isDiskBad: core.isDiskBad(nowMs),
      lastMs: core.lastMs,
      damagedFiles: core.damagedFiles,
      damageCount: core.damageCount,
      lastDamage: core.lastDamage,
      failure: core.failure,
    };
  }

  handle(event: FileCheckEvent): void {
    const { configuration, clock } = this.node;
    if (!hasCheckedLog(configuration)) return;
    for (const effect of this.core.handle(event, clock.steadyMs())) this.perform(effect);
  }

  private perform(effect: FileCheckEffect): void {
    const { node, modules } = this;
    if (effect.kind === "read") {
      const { file } = effect;
      void modules.readBack(file).then((reading) => this.handle({ kind: "read", file, reading }));
    } else if (effect.kind === "log") node.log.warning(effect.text);
    else if (effect.target === "config") modules.store.renew();
    else node.appendOnly.rewriter.scheduled = true;
  }
}
