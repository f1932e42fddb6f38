/**
 * Periodically scans the site for streams and time series that match the uplink's patterns, and reports them to the
 * forwarder.
 */

import { globMatch } from "../base/text/glob.ts";
import { type Cause, cause } from "../health/cause.ts";
import { STAGING_PREFIX } from "../resp/site-instructions.ts";
import { namePart, streamOfCheckpointsKey } from "../uplink/names.ts";
import type { Source } from "../uplink/source.ts";
import { isClockKey } from "../uplink/status.ts";
import type { Peer } from "./peer.ts";
import type { Servers } from "./servers.ts";

export const typeNames = [
  ["stream", "stream"],
  ["series", "TSDB-TYPE"],
] as const;
const keysPerStep = "1000";
/**
 * The pause after a scan grows by this much per SCAN call, so that scanning a large keyspace does not take a larger
 * share of the site's time.
 */
const pauseMsPerStep = 100;
/**
 * A scan remembers at most this many keys that may be part of a forwarding loop, and at most this many prefixes of
 * other sites.
 */
const namesMax = 100_000;

export interface DiscoveryOptions {
  readonly patterns: readonly string[];
  readonly prefix: string;
  readonly intervalMs: number;
  has(key: string, type: Source["type"]): boolean;
  onKey(key: string, type: Source["type"]): void;
  /** Called after each scan that covered the whole site without an error. */
  onSearch(): void;
}

export class Discovery {
  /** True once a scan has covered all primaries. */
  hasPassed = false;
  /** The reason why the last scan missed part of the site, or undefined if it was complete. */
  problem: Cause | undefined;
  /** The patterns that have never matched. */
  readonly unmatched: Set<string>;
  /** Copies of the site's own keys that another uplink has sent back. */
  looped = new Set<string>();
  private extraSteps = 0;

  constructor(
    private readonly site: Servers,
    private readonly options: DiscoveryOptions,
  ) {
    this.unmatched = new Set(options.patterns);
  }

  async run(): Promise<never> {
    for (;;) {
      await this.site.refresh();
      this.extraSteps = 0;
      const error = (await this.search()) ?? this.site.slotsRefusal;
      this.problem = error === undefined ? undefined : cause("site-unsearchable", { error });
      this.hasPassed ||= this.problem === undefined;
      if (this.problem === undefined) this.options.onSearch();
      await Bun.sleep(Math.max(this.options.intervalMs, this.extraSteps * pauseMsPerStep));
    }
  }

  /** Scans the site once and reports new keys. Returns an error message if the scan was incomplete. */
  private async search(): Promise<string | undefined> {
    const { patterns, prefix, has, onKey } = this.options;
    /**
     * New keys whose names contain our own prefix. They may be copies of our data that another uplink has sent back.
     */
    const suspects = new Map<string, Source["type"]>();
    let problem: string | undefined;
    for (const [type, name] of typeNames) {
      const found = await this.scan(patterns.length === 1 ? patterns[0]! : "*", name, (key) => {
        if (has(key, type) || !this.matches(key)) return;
        for (const each of this.unmatched) if (globMatch(each, key)) this.unmatched.delete(each);
        if (!key.includes(prefix)) onKey(key, type);
        else if (suspects.size < namesMax) suspects.set(key, type);
      });
      problem ??= found;
    }
    const senders = new Set<string>();
    if (!this.hasPassed || suspects.keys().some((key) => !this.looped.has(key))) {
      const found = await this.scan(`*${namePart}*`, "hash", (name) => this.onHash(name, senders));
      problem ??= found;
    }
    const looped = new Set<string>();
    for (const [key, type] of suspects) {
      if (this.looped.has(key) || this.isOwnCopy(key, type, senders, suspects)) looped.add(key);
      else onKey(key, type);
    }
    this.looped = looped;
    return problem;
  }

  /**
   * Handles a bookkeeping hash of an uplink that the scan has found. The names of these hashes reveal which prefixes
   * send to this server, and which streams were deleted while this uplink was not running.
   */
  private onHash(name: string, senders: Set<string>): void {
    // A prefix is never empty, but may itself begin with `namePart`.
    const sender = name.substring(0, name.indexOf(namePart, 1));
    if (sender !== "" && senders.size < namesMax) senders.add(sender);
    const stream = streamOfCheckpointsKey(this.options.prefix, name);
    // Report the stream even though it may no longer exist. If it does not, polling it deletes the leftover hash.
    if (stream !== undefined && this.matches(stream)) this.options.onKey(stream, "stream");
  }

  /**
   * Whether the key is a copy of our own data that was sent back to us. Its name then starts with the prefix of an
   * uplink that sends here, and ends with our prefix followed by the name of one of our keys.
   */
  private isOwnCopy(
    key: string,
    type: Source["type"],
    senders: ReadonlySet<string>,
    suspects: ReadonlyMap<string, unknown>,
  ): boolean {
    const { prefix, has } = this.options;
    const sender = senders.values().find((each) => key.startsWith(each));
    if (sender === undefined) return false;
    const start = sender === prefix ? 0 : sender.length;
    for (let at = key.indexOf(prefix, start); at >= 0; at = key.indexOf(prefix, at + 1)) {
      const original = key.slice(at + prefix.length);
      if (has(original, type) || suspects.has(original)) return true;
    }
    return false;
  }

  private matches(key: string): boolean {
    return !isClockKey(key) && this.options.patterns.some((each) => globMatch(each, key));
  }

  private scan(
    pattern: string,
    type: string,
    onKey: (key: string) => void,
  ): Promise<string | undefined> {
    return scanPrimaries(this.site, pattern, type, (keys, isLast) => {
      for (const key of keys) onKey(key);
      if (!isLast) this.extraSteps++;
    });
  }
}

/** Runs SCAN on all primaries of the site or the centre. Returns an error message if any of the scans failed. */
export async function scanPrimaries(
  end: Servers,
  pattern: string,
  type: string,
  onStep: (keys: readonly string[], isLast: boolean) => void,
): Promise<string | undefined> {
  const options = ["MATCH", pattern, "COUNT", keysPerStep, "TYPE", type];
  const scanOne = async (peer: Peer): Promise<string | undefined> => {
    await peer.open();
    const { connection } = peer;
    for (let cursor = "0"; ;) {
      const reply = await connection?.call(["SCAN", cursor, ...options]);
      if (reply === undefined) return peer.problem;
      if (reply.text.startsWith("ERR unknown type")) return undefined;
      const [next, keys] = reply.items;
      if (next === undefined || keys === undefined) return reply.text;
      cursor = next.text;
      // A value that a restore is still building must not be forwarded.
      onStep(
        keys.items.map(({ text }) => text).filter((key) => !key.startsWith(STAGING_PREFIX)),
        cursor === "0",
      );
      if (cursor === "0") return undefined;
    }
  };
  return (await Promise.all(end.primaries.map(scanOne))).find(Boolean);
}
