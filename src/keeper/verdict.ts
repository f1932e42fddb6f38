/**
 * The types and helpers for the keeper's rules in `decide.ts` and `cover.ts`. A rule's result, its `Verdict`, is a
 * task, a reason to wait, or `idle`.
 */
import type { Step } from "./effects.ts";
import type { Box } from "./survey.ts";

/** What a task does: either a `Step` on the box's nodes, or a change to the box's stored record. */
export type Action =
  | Step
  | { readonly kind: "addNode" }
  | { readonly kind: "dismiss"; readonly memberId: string }
  | { readonly kind: "depart" };

export interface Task {
  readonly kind: "task";
  /** The box that must perform the action. */
  readonly box: Box;
  readonly action: Action;
  /** A description for logs and the status, in the imperative, such as "make b:7001 a replica of a:7000". */
  readonly text: string;
  /**
   * True if the task is needed only in case a missing box or node does not come back. The keeper waits longer before
   * such a task.
   */
  readonly isForAbsence?: boolean;
  /**
   * True if clients get errors until the task is done, and no automatic failover will fix that. Such a task is not
   * delayed.
   */
  readonly isUrgent?: boolean;
}

export interface Wait {
  readonly kind: "wait";
  /** What the keeper is waiting for, such as "b:7001 synchronizes with a:7000". */
  readonly text: string;
}

/** The result of a rule that takes no step, and has nothing to report apart from which boxes and nodes are missing. */
export const idle = { kind: "idle" } as const;

export type Verdict = Task | Wait | typeof idle;

export interface Rule<Facts> {
  readonly name: string;
  /**
   * Returns undefined if the rule does not apply. Any other result, including `idle`, stops the evaluation of later
   * rules.
   */
  readonly apply: (facts: Facts) => Verdict | undefined;
}

/**
 * A result together with the name of the rule that produced it, which tests use to check the order of the rules. `rule`
 * is undefined if no rule applied.
 */
export type Decision = Verdict & { readonly rule?: string };

export function firstOf<Facts>(rules: readonly Rule<Facts>[], facts: Facts): Decision | undefined {
  for (const { name, apply } of rules) {
    const verdict = apply(facts);
    if (verdict !== undefined) return { ...verdict, rule: name };
  }
  return undefined;
}

export function task(box: Box, action: Action, text: string): Task {
  return { kind: "task", box, action, text };
}

export function wait(text: string): Wait {
  return { kind: "wait", text };
}

/**
 * Returns a key that identifies the same task across rounds. It leaves out the slots, because the number of slots to
 * migrate varies with the size of the data.
 */
export function keyOf({ box, action }: Task): string {
  return JSON.stringify({ ...action, slots: undefined, boxId: box.member.id });
}
