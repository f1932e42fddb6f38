/** A search for keys. It scans in small steps, and only until it has as many names as the list wants to show. */
import { messageOf } from "../../../base/attempt.ts";
import {
  keyListBytesMax,
  keyListCountMax,
  keySearchBudget,
  keySearchCountMax,
  keySearchNodesMax,
} from "../../../base/limits.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Words } from "../../protocol.ts";
import type { Pattern } from "./escapes.ts";
import { scanStep } from "./scan.ts";
import { accepted, type Store } from "./store.ts";

export interface SearchOptions {
  readonly pattern: Pattern;
  /** Empty: all. */
  readonly type: string;
  readonly sources: readonly string[];
  /** Is called after each step, and resolves when the next may begin. */
  pause(): Promise<void>;
  onChange(): void;
}

interface Walk {
  readonly target: string;
  cursor: string;
  count: number;
}

const firstCount = 250;
const collator = new Intl.Collator("en", { numeric: true });

/** `user:9` comes before `user:10`. */
export function inNaturalOrder(a: string, b: string): number {
  return collator.compare(a.slice(0, 200), b.slice(0, 200));
}

export class Search {
  /** In the order in which they were found, so that a page keeps its keys. */
  readonly names: string[] = [];
  /** `resting`: it has enough. `stopped`: by the user, the budget or an error. `full`: the list is. */
  state: "running" | "resting" | "stopped" | "done" | "full" = "resting";
  /** About as many keys have been looked at. */
  examinedCount = 0;
  hasSkipped = false;
  error: string | undefined;
  private readonly seen = new Set<string>();
  private readonly walks: Walk[];
  private keptBytes = 0;
  private wantedCount = 0;
  private examinedCountMax = 0;
  private hasBegun = false;
  private loop: Promise<void> | undefined;

  constructor(
    private readonly store: Store,
    private readonly options: SearchOptions,
  ) {
    const sources = options.pattern.exact === undefined ? options.sources : [];
    this.walks = sources.map((target) => ({ target, cursor: "0", count: firstCount }));
  }

  /** Searches, with a new budget, until there are so many names. */
  async fill(wantedCount: number): Promise<void> {
    this.wantedCount = wantedCount;
    if (this.state === "done" || this.state === "full" || this.names.length >= wantedCount) return;
    this.examinedCountMax = this.examinedCount + keySearchBudget;
    this.state = "running";
    this.error = undefined;
    this.options.onChange();
    this.loop ??= this.run();
    return this.loop;
  }

  stop(): void {
    if (this.state === "running") this.state = "stopped";
    this.options.onChange();
  }

  /** Follows a change that the user has made. */
  replace(old: string | undefined, name: string | undefined): void {
    const at = old === undefined ? -1 : this.names.indexOf(old);
    if (at >= 0) this.seen.delete(this.names.splice(at, 1)[0]!);
    if (name !== undefined && !this.seen.has(name)) {
      this.seen.add(name);
      this.names.splice(Math.max(at, 0), 0, name);
    }
    this.options.onChange();
  }

  private async run(): Promise<void> {
    try {
      if (!this.hasBegun) await this.begin();
      while (this.goesOn()) {
        // The nodes take turns. All steps end before an error does, so that no walk is ever taken twice.
        const walks = this.walks.splice(0, keySearchNodesMax);
        const steps = await Promise.allSettled(walks.map((walk) => this.step(walk)));
        for (const step of steps) if (step.status === "rejected") throw step.reason;
        this.options.onChange();
        await this.options.pause();
      }
    } catch (error) {
      this.error = messageOf(error);
      this.state = "stopped";
    }
    this.loop = undefined;
    this.options.onChange();
  }

  private goesOn(): boolean {
    if (this.names.length >= keyListCountMax || this.keptBytes >= keyListBytesMax)
      this.state = "full";
    else if (this.walks.length === 0) this.state = "done";
    else if (this.names.length >= this.wantedCount) this.state = "resting";
    else if (this.examinedCount >= this.examinedCountMax) this.state = "stopped";
    return this.state === "running";
  }

  private async begin(): Promise<void> {
    const { pattern, type } = this.options;
    const replies = await this.store.ask(pattern.names.map((name) => ["TYPE", name]));
    if (pattern.exact === undefined) await this.store.require([["SCAN", "0"]]);
    else accepted(replies[0]!);
    const isWanted = ({ type: form, text }: Reply): boolean =>
      form !== "error" && (type === "" ? text !== "none" : text === type);
    this.keep(pattern.names.filter((_, at) => isWanted(replies[at]!)));
    this.hasBegun = true;
  }

  private async step(walk: Walk): Promise<void> {
    const { pattern, type } = this.options;
    const ask = async (options: Words): Promise<Reply> => {
      const command = ["SCAN", walk.cursor, ...options, ...(type ? ["TYPE", type] : [])];
      return accepted((await this.store.send([command], walk.target))[0]!);
    };
    const step = await scanStep(ask, pattern.glob, walk.count).catch((error) => {
      this.walks.push(walk);
      throw error;
    });
    this.examinedCount += step.count;
    this.hasSkipped ||= step.hasSkipped;
    this.keep(step.words);
    walk.cursor = step.cursor;
    // Steps grow only while they find little, so that replies stay short.
    const factor = step.words.length < firstCount / 2 ? 2 : 1;
    walk.count = Math.min(step.count * factor, keySearchCountMax);
    if (step.cursor !== "0") this.walks.push(walk);
  }

  private keep(names: readonly string[]): void {
    for (const name of names.toSorted(inNaturalOrder)) {
      if (this.seen.has(name) || this.names.length >= keyListCountMax) continue;
      this.seen.add(name);
      this.names.push(name);
      this.keptBytes += name.length;
    }
  }
}
