/** The result of the keeper's look at the site. */
import type { Step } from "./effects.ts";
import type { Box } from "./survey.ts";

/** A step for the box's nodes, or a change of its record. */
export type Action =
  | Step
  | { readonly kind: "addNode" }
  | { readonly kind: "dismiss"; readonly memberId: string }
  | { readonly kind: "depart" };

export interface Task {
  /** The box that has to do it. */
  readonly box: Box;
  readonly action: Action;
  /** An imperative: "make b:7001 a replica of a:7000". */
  readonly text: string;
  /** It is needed only if what is missing stays away. */
  readonly isForAbsence?: boolean;
}

/** What is awaited, or a task. Undefined: nothing is to be done. */
export type Verdict = string | Task | undefined;

/** Equal for the same task in different rounds. The number of slots to move follows the size of the data. */
export function keyOf({ box, action }: Task): string {
  return JSON.stringify({ ...action, slots: undefined, boxId: box.member.id });
}

export function megabytes(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MB`;
}
