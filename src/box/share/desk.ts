/**
 * Answers the requests on a box's control socket to show or change the site's shared configuration. The reply to a
 * change waits until the keeper has confirmed or refused it.
 */

import { resolve } from "node:path";
import { backupDefaults } from "../../keeper/backup-plan.ts";
import type { Keeper } from "../../keeper/core.ts";
import type { KeeperEffect } from "../../keeper/effects.ts";
import type { ConfigChange, EditEnd } from "../../keeper/shared-config.ts";
import { versionName } from "../../keeper/shared-state.ts";
import type { ShareReply, ShareRequest } from "../../resp/site-instructions.ts";
import { countBackups } from "../backups.ts";
import { defaultLines } from "../node-config.ts";
import type { BoxOptions } from "../options.ts";
import type { OwnSettings } from "../settings.ts";
import { linesOf } from "./config.ts";
import type { RunningBox } from "./node-dangers.ts";
import { reportedSettings, type SiteOverview } from "./overview.ts";
import { answerShare } from "./requests.ts";

interface DeskModules {
  readOwn(): OwnSettings;
  /** Performs the effects, and starts a round of the keeper. */
  begin(effects: readonly KeeperEffect[]): void;
  /** Starts a round of the keeper, and resolves when it has ended. */
  runRound(): Promise<void>;
  log(text: string): void;
}

export class ShareDesk {
  private readonly waiting = new Map<string, (problem: string | undefined) => void>();

  constructor(
    private readonly keeper: Keeper,
    private readonly modules: DeskModules,
  ) {}

  async answer(request: ShareRequest): Promise<ShareReply> {
    const { keeper, modules } = this;
    if (keeper.record === undefined)
      return { refusal: "this box has not joined a site yet", lines: [], warnings: [] };
    const { values, userNames } = modules.readOwn();
    const siteId = keeper.record.site.id;
    let isEdit = false;
    const edit = (change: ConfigChange): Promise<string | undefined> => {
      isEdit = true;
      return this.edit(change);
    };
    const reply = await answerShare(request, {
      text: keeper.shared.text,
      usersOfBoxes: () => [userNames, ...keeper.usersOfMembers],
      isDurable: this.keeper.record?.site.isDurable === true,
      ownDirectives: Object.keys(values),
      runningBoxes: () => this.runningBoxes(),
      refreshBoxes: () => this.refreshBoxes(),
      countBackups: (settings) => countBackups(settings, siteId),
      edit,
    });
    if (reply.refusal !== undefined) return reply;
    if (isEdit) for (const line of reply.lines) modules.log(`Configuration: ${line}`);
    return { ...reply, warnings: [...reply.warnings, ...this.gaps(isEdit)] };
  }

  /**
   * Returns what this box knows about the settings of the whole site. Returns undefined until it has joined a site and
   * has called the other boxes once.
   */
  overview(options: BoxOptions): SiteOverview | undefined {
    const { record, shared } = this.keeper;
    const boxes = this.keeper.memberLines();
    if (record === undefined || boxes.length === 0) return undefined;
    const { site } = record;
    return {
      siteId: site.id,
      text: shared.text,
      version: versionName(shared.version),
      defaults: [...defaultLines(site), ...linesOf(backupDefaults(site))].join("\n"),
      boxes,
      nextSettings: reportedSettings(this.modules.readOwn(), options),
      ownHost: options.bind ?? "127.0.0.1",
      secretFile: resolve(options.secretFile),
    };
  }

  onEnded({ id, problem }: EditEnd): void {
    this.waiting.get(id)?.(problem);
    this.waiting.delete(id);
  }

  /**
   * Another box answers with the figures of its last poll, which can be one period old. A resting box polls only when a
   * call wakes it after that period, and may finish too late for its answer. So this takes two rounds.
   */
  private async refreshBoxes(): Promise<void> {
    for (let round = 0; round < 2; round++) {
      await Bun.sleep(this.keeper.rest.periodMs);
      await this.modules.runRound();
    }
  }

  private runningBoxes(): RunningBox[] {
    const lines = this.keeper.memberLines();
    return this.keeper.memory.boxes.map(({ member, shown, totalBytes, shareBytes }) => ({
      nodes: [],
      ...lines.find(({ name }) => name === member.name),
      shown,
      shareBytes: totalBytes === Infinity ? Infinity : shareBytes,
    }));
  }

  private edit(change: ConfigChange): Promise<string | undefined> {
    const begun = this.keeper.edit(change, performance.now());
    if ("refusal" in begun) return Promise.resolve(begun.refusal);
    this.modules.begin(begun.effects);
    return new Promise((resolve) => this.waiting.set(begun.id, resolve));
  }

  /**
   * Returns a warning for each box that is unreachable or, after an edit, whose nodes have not applied the new
   * configuration.
   */
  private gaps(isEdit: boolean): string[] {
    const version = versionName(this.keeper.shared.version);
    return this.keeper.memberLines().flatMap(({ name, silence, nodes }) => {
      if (silence !== undefined)
        return (
          `${name} ${silence}, and ` +
          `${isEdit ? "gets the change when it returns" : "may have a newer configuration"}`
        );
      if (!isEdit) return [];
      if (nodes.some(({ site }) => site.configVersion !== version))
        return `the nodes of ${name} do not have the change yet`;
      const odd = new Set(nodes.flatMap(({ site }) => site.oddSettings ?? []));
      return odd.size === 0
        ? []
        : `nodes of ${name} still have different values for ${[...odd].join(", ")}`;
    });
  }
}
