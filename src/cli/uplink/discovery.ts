/** Finds the streams and time series of a site that match, again and again. */
import { globMatch } from "../../base/glob.ts";
import type { Source } from "../../uplink/source.ts";
import type { Peer } from "./peer.ts";
import type { Servers } from "./servers.ts";

const typeNames = [
  ["stream", "stream"],
  ["series", "TSDB-TYPE"],
] as const;
const keysPerStep = "1000";
/** The pause after a pass grows with its steps, so that a large keyspace costs the site no larger share of its time. */
const pauseMsPerStep = 100;

export interface DiscoveryOptions {
  readonly patterns: readonly string[];
  readonly intervalMs: number;
  onKey(key: string, type: Source["type"]): void;
  /** After each pass that has missed nothing. */
  onSearch(): void;
}

export class Discovery {
  /** All primaries were searched once. */
  hasPassed = false;
  /** Why the last pass has missed a part of the site. */
  problem: string | undefined;
  private extraSteps = 0;

  constructor(
    private readonly site: Servers,
    private readonly options: DiscoveryOptions,
  ) {}

  async run(): Promise<never> {
    for (;;) {
      await this.site.refresh();
      this.extraSteps = 0;
      const problems = await Promise.all(this.site.primaries.map((peer) => this.search(peer)));
      this.problem = problems.find(Boolean) ?? this.site.slotsRefusal;
      this.hasPassed ||= this.problem === undefined;
      if (this.problem === undefined) this.options.onSearch();
      await Bun.sleep(Math.max(this.options.intervalMs, this.extraSteps * pauseMsPerStep));
    }
  }

  /** Returns a problem. */
  private async search(peer: Peer): Promise<string | undefined> {
    const { patterns, onKey } = this.options;
    const match = patterns.length === 1 ? ["MATCH", ...patterns] : [];
    await peer.open();
    const { connection } = peer;
    for (const [type, name] of typeNames) {
      for (let cursor = "0"; ; this.extraSteps++) {
        const words = ["SCAN", cursor, ...match, "COUNT", keysPerStep, "TYPE", name];
        const reply = await connection?.call(words);
        if (reply === undefined) return peer.problem;
        if (reply.text.includes("unknown type")) break;
        const [next, keys] = reply.items;
        if (next === undefined || keys === undefined) return reply.text;
        for (const { text } of keys.items) {
          if (match.length > 0 || patterns.some((each) => globMatch(each, text))) onKey(text, type);
        }
        cursor = next.text;
        if (cursor === "0") break;
      }
    }
    return undefined;
  }
}
