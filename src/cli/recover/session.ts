/**
 * The main loop of `atoll recover`. It collects the state, asks the planner and performs one action, until the planner
 * returns a final health verdict or an instruction for the operator. It stores nothing, so an interrupted run can
 * simply be repeated.
 */
import { unreachable } from "../../base/assert.ts";
import { messageOf } from "../../base/attempt.ts";
import { absenceTimeouts } from "../../keeper/limits.ts";
import {
  CHOOSE_COPY,
  forRemainder,
  INSTEAD_OF_ALONE,
  KEEP_VERSION,
  notesFor,
  RUN_AGAIN,
  TRY_LATER,
} from "./advice.ts";
import { aloneProblem, isSmall, refusedBox } from "./boxes.ts";
import { isNamed, keptNamesProblem } from "./copies.ts";
import { breachOf, type Consent, keepStep, type Plan, planOf } from "./plan.ts";
import { differenceLines, lossLines, stepLines, stepText, verdictLine } from "./report.ts";
import { type Difference, nodeNames, type Situation } from "./situation.ts";
import { rivalsOf, type Step, stakesOf } from "./steps.ts";

export interface SessionOptions {
  readonly isDryRun: boolean;
  readonly isConfirmed: boolean;
  readonly keep: string | undefined;
}

export interface SessionModules {
  /** Rejects with an instruction if there is nobody to ask. */
  poll(): Promise<Situation>;
  perform(step: Step, situation: Situation): Promise<void>;
  /** Undefined without a terminal. */
  readonly ask: ((question: string) => Promise<string>) | undefined;
  print(text: string): void;
  showProgress(text: string): void;
  sleep(ms: number): Promise<void>;
  nowMs(): number;
}

const exitCodes = { healthy: 0, down: 1, "at-risk": 2 } as const;

const POLL_MS = 500;
/** A wait for one thing ends after `absenceTimeouts` node timeouts, but not before this time. */
const WAIT_MS_MIN = 60_000;
/** A series of waits for different things ends after this many times as long. */
const WAITS_MAX = 10;
/** A box may refuse a step until it has heard of the previous one. */
const FAILURES_MAX = 10;

/** An exit code, or undefined if the run continues. */
type Outcome = number | undefined;

function waitLimitMs({ nodeTimeoutMs }: Situation): number {
  return Math.max(WAIT_MS_MIN, absenceTimeouts * nodeTimeoutMs);
}

export class RecoverySession {
  private keep: string | undefined;
  private keptNames: readonly string[] = [];
  private consent: Consent | undefined;
  private readonly performed = new Map<string, Step>();
  private readonly shownNotes = new Set<string>();
  private failureCount = 0;
  private shownVerdict = "";
  private waiting: { reason: string; sinceMs: number; readonly firstMs: number } | undefined;

  constructor(
    private readonly options: SessionOptions,
    private readonly modules: SessionModules,
  ) {
    this.keep = options.keep;
  }

  /** Returns the exit code. */
  async run(): Promise<number> {
    let situation = await this.modules.poll();
    this.showVerdict(situation);
    this.checkChoice(situation);
    for (;;) {
      const plan = planOf(situation, {
        keep: this.keep,
        keptNames: this.keptNames,
        consent: this.consent,
        performed: [...this.performed.values()],
      });
      const outcome = await this.follow(plan, situation);
      if (outcome !== undefined) return outcome;
      situation = await this.pollAgain(situation);
    }
  }

  /** A node may stall for a moment, especially after a step. That must not end a run that is half finished. */
  private async pollAgain(last: Situation): Promise<Situation> {
    const endMs = this.modules.nowMs() + waitLimitMs(last);
    for (;;) {
      try {
        return await this.modules.poll();
      } catch (error) {
        if (this.modules.nowMs() > endMs) throw new Error(`${messageOf(error)}\n${RUN_AGAIN}`);
        this.modules.showProgress("Waiting: the node or the box has stopped answering");
        await this.modules.sleep(POLL_MS);
      }
    }
  }

  private async follow(plan: Plan, situation: Situation): Promise<Outcome> {
    switch (plan.kind) {
      case "healthy":
        return this.end(situation);
      case "wait":
        return this.wait(situation, plan.reason, plan.instruction);
      case "instruct":
        if (plan.later.length > 0) this.announce(situation, lossLines(situation, plan.later));
        return this.end(situation, plan.instruction);
      case "choose":
        return this.choose(situation, plan.difference);
      case "chooseCopy":
        return this.chooseCopy(situation, plan.steps);
      case "act":
        return this.consent
          ? this.act(situation, plan.steps, this.consent)
          : this.confirm(situation, plan.steps);
      default:
        return unreachable(plan);
    }
  }

  private checkChoice(situation: Situation): void {
    const { site } = situation;
    // The plan then advises an upgrade, whatever was chosen.
    if (refusedBox(site) !== undefined) return;
    // An interrupted run may have made the site small already.
    const obstacle = site?.wantsAlone && !isSmall(site) && aloneProblem(site);
    if (obstacle)
      throw new Error(`--alone is not possible, because ${obstacle}.\n${INSTEAD_OF_ALONE}`);
    if (this.keep === undefined) return;
    if (situation.health.level === "down") {
      this.keptNames = this.keep.split(",");
      this.keep = undefined;
      const problem = keptNamesProblem(situation, this.keptNames);
      if (problem !== undefined) throw new Error(problem);
      return;
    }
    if (keepStep(situation, this.keep) === undefined)
      throw new Error(
        `${this.keep} is not one of the copies that differ; atoll recover without --keep lists them`,
      );
  }

  /** Returns "" if the operator does not choose, or cannot be asked. */
  private async askForNode(): Promise<string> {
    const { ask } = this.modules;
    if (ask === undefined || this.options.isDryRun || this.options.isConfirmed) return "";
    return ask("Which node has the right version? (type its HOST:PORT, or nothing to stop): ");
  }

  private async chooseCopy(situation: Situation, steps: readonly Step[]): Promise<Outcome> {
    this.announce(situation, lossLines(situation, steps));
    const answer = await this.askForNode();
    if (answer === "") return this.end(situation, CHOOSE_COPY);
    const rivals = steps.flatMap(rivalsOf);
    if (!rivals.some((node) => isNamed(situation, node, [answer])))
      throw new Error(`${answer} is not one of the copies ${nodeNames(situation, rivals)}`);
    this.keptNames = [...this.keptNames, answer];
    this.consent = undefined;
    return undefined;
  }

  private async choose(situation: Situation, difference: Difference): Promise<Outcome> {
    this.announce(situation, differenceLines(situation, difference));
    const answer = await this.askForNode();
    if (answer === "") return this.end(situation, KEEP_VERSION);
    this.keep = answer;
    this.consent = undefined;
    this.checkChoice(situation);
    return undefined;
  }

  private async confirm(situation: Situation, steps: readonly Step[]): Promise<Outcome> {
    const { ask } = this.modules;
    const heirs = steps.flatMap((step) => (step.kind === "loseData" ? [step.heir] : []));
    const isHeir = (name: string): boolean =>
      heirs.some((heir) => isNamed(situation, heir, [name]));
    if (heirs.length > 0 && !this.keptNames.every(isHeir))
      throw new Error("a durable shard continues only with its newest copy; leave out --keep");
    this.announce(situation, [...lossLines(situation, steps), ...stepLines(situation, steps)]);
    if (this.options.isDryRun)
      return this.end(situation, "To accept this loss, run this command again without --dry-run.");
    if (!this.options.isConfirmed) {
      if (ask === undefined)
        return this.end(
          situation,
          "To accept this loss, run this command in a terminal, or add --yes.",
        );
      if ((await ask("Give up this data? (type 'yes' to accept): ")) !== "yes")
        return this.end(
          situation,
          "Follow the advice above to recover without losing data, or run this command again.",
        );
    }
    this.consent = { situation, steps };
    this.waiting = undefined;
    return undefined;
  }

  /** Performs only the first step. The next one is planned from a new collection. */
  private async act(
    situation: Situation,
    steps: readonly Step[],
    consent: Consent,
  ): Promise<Outcome> {
    const breach = breachOf(consent, situation, steps);
    if (breach !== undefined) {
      this.modules.print(`Stopped, because ${breach}.`);
      return this.end(situation, RUN_AGAIN);
    }
    const step = steps[0]!;
    const key = stakesOf(step).join();
    if (this.performed.has(key)) {
      const instruction =
        situation.site?.outlook.state === "paused" ? forRemainder(situation) : TRY_LATER;
      return this.wait(situation, "the last step has not taken effect yet", instruction);
    }
    this.modules.print(`Now: ${stepText(situation, step)}`);
    // A repeated run would not know of this step, so the notes cannot wait for the end.
    for (const note of notesFor(steps)) {
      if (!this.shownNotes.has(note)) this.modules.print(note);
      this.shownNotes.add(note);
    }
    try {
      await this.modules.perform(step, situation);
    } catch (error) {
      // Copying all data is too costly to repeat unasked.
      if (++this.failureCount >= FAILURES_MAX || step.kind === "keep")
        throw new Error(`a step has failed: ${messageOf(error)}\n${RUN_AGAIN}`);
      this.modules.print(
        `That step has failed, so the recovery will be planned again: ${messageOf(error)}`,
      );
      await this.modules.sleep(POLL_MS);
      return undefined;
    }
    this.performed.set(key, step);
    this.waiting = undefined;
    this.shownVerdict = "";
    return undefined;
  }

  private async wait(situation: Situation, reason: string, instruction: string): Promise<Outcome> {
    const nowMs = this.modules.nowMs();
    const firstMs = this.waiting?.firstMs ?? nowMs;
    if (this.waiting?.reason !== reason) this.waiting = { reason, sinceMs: nowMs, firstMs };
    const limitMs = waitLimitMs(situation);
    if (nowMs - this.waiting.sinceMs > limitMs || nowMs - firstMs > WAITS_MAX * limitMs) {
      this.modules.print(`Stopped waiting: ${reason}.`);
      return this.end(situation, instruction);
    }
    this.modules.showProgress(`Waiting: ${reason}`);
    await this.modules.sleep(POLL_MS);
    return undefined;
  }

  private announce(situation: Situation, lines: readonly string[]): void {
    this.showVerdict(situation);
    this.modules.print(`${lines.join("\n")}\n\n`);
  }

  private showVerdict(situation: Situation): void {
    const line = verdictLine(situation);
    if (line !== this.shownVerdict) this.modules.print(line);
    this.shownVerdict = line;
  }

  private end(situation: Situation, instruction?: string): number {
    const { print } = this.modules;
    // A step that has failed may still have had an effect.
    if (this.performed.size === 0 && this.failureCount === 0)
      print("This command has changed nothing.");
    this.showVerdict(situation);
    if (instruction !== undefined) print(`What to do: ${instruction}`);
    const { level } = situation.health;
    return exitCodes[level === "healthy" && instruction !== undefined ? "at-risk" : level];
  }
}
