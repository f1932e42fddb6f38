/** Adapts the steps of an episode to a plain port. */
import { Prng } from "../../../../src/base/prng.ts";
import { calledBy } from "../scripts.ts";
import type { Step } from "../step.ts";
import { lineOf } from "../tolerance.ts";
import { type Unsent, unsent } from "./limits.ts";

/** Their slots are in the first, second and third of three shards. */
const tags = ["b", "c", "t"];

export function withoutUnsent(steps: readonly Step[], cases: readonly Unsent["when"][]): Step[] {
  const lines = unsent.filter(({ when }) => cases.includes(when)).map(({ line }) => line);
  return steps.flatMap((step): Step[] => {
    if (step.kind === "command") {
      const text = lineOf(step.args);
      return lines.some((line) => line.test(text)) ? [] : [step];
    }
    // Each node counts for itself.
    if (step.kind === "counters" && cases.includes("spread")) return [];
    return ["db" in step && cases.includes("oneDatabase") ? { ...step, db: 0 } : step];
  });
}

/**
 * Most keys are generated with the tag `{t}`. By the seed, they all get one shard's tag, so that transactions run; or
 * each data type gets one; or they lose it, and spread over all slots.
 */
export function overShards(seed: number, steps: readonly Step[]): Step[] {
  const random = new Prng(seed);
  const chosen = new Map<string, string>();
  const tagOf = (group: string): string => {
    if (!chosen.has(group)) chosen.set(group, `{${random.pick(tags)}}`);
    return chosen.get(group) as string;
  };
  const layouts = [() => tagOf(""), tagOf, () => tagOf(""), () => "(t)"];
  const layout = layouts[seed % layouts.length] as typeof tagOf;
  const placed = (arg: string): string =>
    arg.replace(/\{t\}(?=([a-z]*))/, (_, type) => layout(type));
  return steps.map((step) => {
    if (step.kind === "dump") return { ...step, key: placed(step.key) };
    return step.kind === "command" ? { ...step, args: declaringKey(step.args).map(placed) } : step;
  });
}

/** A script reaches the owner of the keys that it declares. The generated ones call a command with one key. */
function declaringKey(args: readonly string[]): readonly string[] {
  const called = calledBy(args);
  return called === args ? args : [...args.slice(0, 2), "1", called[1] ?? "", ...called];
}
