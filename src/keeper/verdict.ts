/** The rules of the keeper, and their results. */
import type { Step } from "./effects.ts";
import type { Box } from "./survey.ts";

/** A step for the box's nodes, or a change of its record. */
export type Action =
  | Step
  | { readonly kind: "addNode" }
  | { readonly kind: "dismiss"; readonly memberId: string }
  | { readonly kind: "depart" };

export interface Task {
  readonly kind: "task";
  /** The box that has to do it. */
  readonly box: Box;
  readonly action: Action;
  /** An imperative: "make b:7001 a replica of a:7000". */
  readonly text: string;
  /** It is needed only if what is missing stays away. */
  readonly isForAbsence?: boolean;
  /** Clients get errors until it is done, and no election will help them. */
  readonly isUrgent?: boolean;
}

export interface Wait {
  readonly kind: "wait";
  /** What is awaited: "b:7001 synchronizes with a:7000". */
  readonly text: string;
}

/** No step is taken, and there is nothing to say beyond which boxes and nodes are missing. */
export const idle = { kind: "idle" } as const;

export type Verdict = Task | Wait | typeof idle;

export interface Rule<Facts> {
  readonly name: string;
  /** Returns undefined if the rule does not apply. Any verdict, also `idle`, keeps the later rules from being asked. */
  readonly apply: (facts: Facts) => Verdict | undefined;
}

/** A verdict with the name of its rule, by which tests check the order. It has none if no rule applies. */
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

/** Equal for the same task in different rounds. The number of slots to move follows the size of the data. */
export function keyOf({ box, action }: Task): string {
  return JSON.stringify({ ...action, slots: undefined, boxId: box.member.id });
}
