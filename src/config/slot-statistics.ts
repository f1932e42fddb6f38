/** The value of `cluster-slot-stats-enabled`: `yes` or `no`, or, as in Redis 8, a list of what to measure. */
import { array, enum as choice } from "zod/mini";
import { type Directive, failure, lazily, type Parsed, success } from "./directive.ts";

const measures = ["cpu", "net", "mem"] as const;
export type SlotMeasure = (typeof measures)[number];
const choices: readonly string[] = ["no", "yes", ...measures];

export function slotMeasures(): Directive<readonly SlotMeasure[]> {
  const format = (list: readonly SlotMeasure[]): string =>
    list.length === measures.length ? "yes" : list.join(" ") || "no";
  return {
    kind: "slot-measures",
    flags: {},
    initial: [],
    schema: lazily(() => array(choice(measures))),
    multiple: true,
    parse(words): Parsed<readonly SlotMeasure[]> {
      const given = words.map((word) => word.toLowerCase());
      if (given.length === 0 || !given.every((word) => choices.includes(word))) {
        return failure({ code: "not-one-of", choices });
      }
      return success(
        measures.filter((measure) => given.includes(measure) || given.includes("yes")),
      );
    },
    format,
    read: (list) => list,
    rewrite: (list) => [{ text: format(list), forced: list.length > 0 }],
  };
}
