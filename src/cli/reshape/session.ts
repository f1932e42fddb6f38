/** The course of `atoll reshape`: it checks, shows the plan, asks, and then watches the keeper do the work. */
import { messageOf } from "../../base/attempt.ts";
import type { BoxState, ControlReply, NoReply } from "../../box/control-socket.ts";
import { healthLines, type Progress } from "../../box/output.ts";
import type { BoxLine, OperatorRequest } from "../../keeper/effects.ts";
import type { ReshapePreview, SiteSize } from "../../keeper/reshape/preview.ts";
import { postponedText, sizeText, WAY_BACK } from "../../keeper/reshape/texts.ts";
import { suggest } from "../../supervisor/texts.ts";
import { INTERRUPTED } from "../up/requests.ts";
import { consequencesOf, type Findings } from "./consequences.ts";
import { planText, progressText, unchangedText } from "./texts.ts";

export interface ReshapeRequest {
  readonly directory: string;
  readonly shards: number | undefined;
  readonly replicas: number | undefined;
  readonly isDryRun: boolean;
  readonly isConfirmed: boolean;
}

export interface ReshapeModules {
  readonly progress: Pick<Progress, "show" | "print" | "clear">;
  askBox(): Promise<ControlReply | NoReply>;
  /** If the box refuses, this prints the reason and returns the exit code. */
  sendRequest(request: OperatorRequest): Promise<ControlReply | number>;
  inspect(boxes: readonly BoxLine[], change: ReshapePreview): Promise<Findings>;
  askUser(question: string): Promise<string>;
  /** Prints an error, and returns the exit code. */
  fail(text: string): number;
  pause(): Promise<void>;
  watchInterrupt(): () => boolean;
}

interface Plan {
  readonly preview: ReshapePreview;
  readonly warnings: readonly string[];
}

const QUESTION = "Reshape the site? (type 'yes' to accept): ";
const NOT_READY = "this box has not joined a site yet";

export class ReshapeSession {
  constructor(
    private readonly request: ReshapeRequest,
    private readonly modules: ReshapeModules,
  ) {}

  /** Returns the exit code. */
  async run(): Promise<number> {
    const { request, modules } = this;
    const first = await modules.askBox();
    if ("state" in first) {
      const { size, reshaping } = first.state;
      if (size === undefined) return modules.fail(NOT_READY);
      // A repeated command only watches, so it also works while a box is missing.
      if (reshaping !== undefined && this.isRequested(reshaping.target)) {
        if (reshaping.isPostponed) return modules.fail(postponedText(reshaping));
        modules.progress.print(`The site is already changing to ${sizeText(reshaping.target)}.`);
        return request.isDryRun ? 0 : this.follow(reshaping.target);
      }
    }
    const plan = await this.check();
    if (typeof plan === "number") return plan;
    const { preview, warnings } = plan;
    if (preview.isUnchanged) {
      modules.progress.print(unchangedText(preview));
      return 0;
    }
    modules.progress.print(planText(preview, warnings));
    if (request.isDryRun) {
      modules.progress.print("This was a dry run. Nothing was changed.");
      return 0;
    }
    const failure = request.isConfirmed ? undefined : await this.confirm(preview);
    if (failure !== undefined) return failure;
    const reply = await this.sendRequest(false);
    if (typeof reply === "number") return reply;
    return this.follow((reply.reshape ?? preview).target);
  }

  private isRequested(size: SiteSize): boolean {
    const { shards = size.shards, replicas = size.replicas } = this.request;
    return isSameSize({ shards, replicas }, size);
  }

  private sendRequest(isTrial: boolean): Promise<ControlReply | number> {
    const { shards, replicas } = this.request;
    return this.modules.sendRequest({ kind: "reshape", shards, replicas, isTrial });
  }

  /** Runs the keeper's checks, and those of the settings and the data. Returns the exit code if one of them fails. */
  private async check(): Promise<Plan | number> {
    const { modules } = this;
    const reply = await this.sendRequest(true);
    if (typeof reply === "number") return reply;
    const { reshape: preview, state } = reply;
    if (preview === undefined) return modules.fail(NOT_READY);
    if (preview.isUnchanged) return { preview, warnings: [] };
    const findings = [consequencesOf(state.boxes, preview)];
    modules.progress.show("checking the stored data");
    try {
      findings.push(await modules.inspect(state.boxes, preview));
    } catch (error) {
      return modules.fail(
        `the stored data could not be checked: ${messageOf(error)}. Nothing was changed; try again`,
      );
    }
    modules.progress.clear();
    const obstacles = findings.flatMap((each) => each.obstacles);
    if (obstacles.length === 0)
      return { preview, warnings: findings.flatMap((each) => each.warnings) };
    const heading = `the site cannot have ${sizeText(preview.target)} yet. Nothing was changed.`;
    return modules.fail([heading, ...obstacles].join("\n"));
  }

  /** Returns the exit code, unless the user accepts the plan and it still holds. */
  private async confirm(shown: ReshapePreview): Promise<number | undefined> {
    const { modules } = this;
    if ((await modules.askUser(QUESTION)).trim() !== "yes")
      return modules.fail("the plan was not confirmed. Nothing was changed");
    // The question may have been open for hours.
    const plan = await this.check();
    if (typeof plan === "number") return plan;
    if (isSameSize(plan.preview.target, shown.target)) return undefined;
    return modules.fail("the site has changed since the plan was made; run this command again");
  }

  /** This waits for as long as the keeper needs, because the user sees each step and can stop watching. */
  private async follow(target: SiteSize): Promise<number> {
    const { modules, request } = this;
    const isInterrupted = modules.watchInterrupt();
    modules.progress.print(`If a step waits for room, delete keys or press Ctrl-C. ${WAY_BACK}.`);
    while (!isInterrupted()) {
      const reply = await modules.askBox();
      if ("state" in reply) {
        const code = this.report(reply.state, target);
        if (code !== undefined) return code;
      } else if (reply.isDown) {
        return modules.fail(
          `${reply.problem}. The change continues when it runs again; repeat this command then to watch it`,
        );
      } else modules.progress.show(reply.problem);
      await modules.pause();
    }
    modules.progress.print(
      `The change continues; ${suggest("status", request.directory)} shows its progress. ${WAY_BACK}.`,
    );
    return INTERRUPTED;
  }

  /** Shows the progress. Returns the exit code when the change has ended. */
  private report(state: BoxState, target: SiteSize): number | undefined {
    const { modules } = this;
    const { phase, size, reshaping } = state;
    if (phase !== "running" || size === undefined) {
      modules.progress.show(`this box is ${phase}`);
      return undefined;
    }
    if (reshaping?.isPostponed) return modules.fail(postponedText(reshaping));
    if (!isSameSize(size, target))
      return modules.fail(`another change has meanwhile set the site to ${sizeText(size)}`);
    if (reshaping !== undefined) {
      modules.progress.show(progressText(reshaping, state.outlook));
      return undefined;
    }
    const lines = [`The site now has ${sizeText(target)}.`, ...healthLines(state.health)];
    modules.progress.print(lines.join("\n"));
    return 0;
  }
}

function isSameSize(one: SiteSize, other: SiteSize): boolean {
  return one.shards === other.shards && one.replicas === other.replicas;
}
