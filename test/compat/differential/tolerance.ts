/** Applies the table of `differences.ts` to the steps and replies of a run, and counts how often each entry was used. */
import { type Difference, differences } from "./differences.ts";
import type { Oracle } from "./oracles.ts";
import { calledBy } from "./scripts.ts";
import { command, type Step } from "./step.ts";

type Same = (args: readonly string[], real: Buffer, atoll: Buffer) => boolean;

export class Tolerance {
  readonly uses = new Map<Difference, number>();
  /** Commands that have failed in only one server, or with another code. */
  private readonly otherOutcomes = new Set<string>();
  private readonly entries: readonly Difference[];

  constructor(oracle: Oracle, cluster = false) {
    this.entries = differences.filter(
      ({ from, inCluster }) => from.includes(oracle) && (inCluster ?? cluster) === cluster,
    );
  }

  /** Returns the steps without those after which the servers would be in different states. */
  comparable(steps: readonly Step[]): Step[] {
    const inMulti = new Set<number>();
    const sent = steps.filter((step) => {
      if (step.kind !== "command" && step.kind !== "inline") return true;
      const line = step.kind === "inline" ? `inline ${step.line}` : lineOf(step.args);
      const places = {
        transaction: inMulti.has(step.client),
        script: calledBy(step.args) !== step.args,
      };
      const forbids = ({ unsent, inside }: Difference): boolean | undefined =>
        (inside === undefined || places[inside]) && unsent?.test(line);
      if (this.anyEntry(forbids)) return false;
      if (line === "multi") inMulti.add(step.client);
      else if (/^(?:discard$|reset$|exec|quit)/.test(line)) inMulti.delete(step.client);
      return true;
    });
    let hasOtherHits = false;
    return sent.flatMap((step): Step[] => {
      if (step.kind === "counters" && hasOtherHits) return [{ ...step, hits: false }];
      if (step.kind !== "command") return [step];
      const line = lineOf(step.args);
      hasOtherHits ||= this.anyEntry(({ otherHits }) => otherHits?.test(line));
      const isLast = this.anyEntry(({ last }) => last?.test(line));
      const before = this.entries.flatMap((entry) => entry.before?.(calledBy(step.args)) ?? []);
      const pause: Step[] = isLast ? [{ kind: "sleep", ms: 0 }] : [];
      return [...before.map((args) => command(step.client, ...args)), step, ...pause];
    });
  }

  /** Starts an episode, in which the servers count from zero. */
  reset(): void {
    this.otherOutcomes.clear();
  }

  /** Returns whether the replies are equal, the same by `same`, or differ only as the table says. */
  accepts(args: readonly string[], real: Buffer, atoll: Buffer, same: Same): boolean {
    if (real.equals(atoll) || same(args, real, atoll)) return true;
    const line = lineOf(args);
    const entries = this.entries.filter(({ on }) => on?.test(line));
    let texts = [real, atoll].map((reply) => reply.toString("latin1"));
    for (const entry of entries) {
      const [one = "", other = ""] = texts;
      if (entry.replies?.some(([left, right]) => left.test(one) && right.test(other))) {
        this.count(entry);
        if (codeOf(one) !== codeOf(other)) this.otherOutcomes.add(line.split(" ")[0] ?? "");
        return true;
      }
      const changed = texts.map((text) => entry.rewrite?.(text) ?? text);
      if (changed[0] === one && changed[1] === other) continue;
      this.count(entry);
      texts = changed;
      const [left, right] = texts.map((text) => Buffer.from(text, "latin1")) as [Buffer, Buffer];
      if (left.equals(right) || same(args, left, right)) return true;
    }
    return false;
  }

  /** Returns whether a fact of `readContent` may differ. */
  leavesOut(name: string): boolean {
    return this.anyEntry(({ fact }) => fact?.test(name) === true);
  }

  /** Returns whether a line of INFO may differ, by the table or because of a reply that it has tolerated. */
  leavesOutCounter(line: string): boolean {
    const [, name] = /^cmdstat_([\w-]+)/.exec(line) ?? [];
    const follows =
      name === undefined
        ? /^(?:errorstat|total_error|keyspace)_/.test(line)
        : name === "eval" || this.otherOutcomes.has(name);
    return (follows && this.otherOutcomes.size > 0) || this.leavesOut(line);
  }

  private anyEntry(applies: (entry: Difference) => boolean | undefined): boolean {
    const entry = this.entries.find(applies);
    if (entry !== undefined) this.count(entry);
    return entry !== undefined;
  }

  private count(entry: Difference): void {
    this.uses.set(entry, (this.uses.get(entry) ?? 0) + 1);
  }
}

/** Returns the code of an error, also of one that a script has caught. */
const codeOf = (reply: string): string | undefined =>
  /\b(?:ERR|WRONGTYPE|NOGROUP|ASK|MOVED|CLUSTERDOWN)\b/.exec(reply)?.[0];

/** Returns the command in lower case, with one blank between its arguments. These are cut, and have `_` for blanks. */
export function lineOf(args: readonly string[]): string {
  const word = (arg: string): string => arg.slice(0, 40).replace(/\s/g, "_").toLowerCase();
  return calledBy(args).map(word).join(" ");
}
