/**
 * Gives the jobs `start-now`, `skip` and `remove` access to the site and the centre. Unlike the running uplink, it does
 * not retry: each failure is thrown as an error for the user.
 */

import { messageOf } from "../../../base/attempt.ts";
import { keyHashSlot } from "../../../base/redis/hash-slot.ts";
import { counted } from "../../../base/text/format.ts";
import { globMatch } from "../../../base/text/glob.ts";
import type { Cause, CauseCode } from "../../../health/cause.ts";
import { sentenceOf, shownKey } from "../../../health/uplink-text.ts";
import type { Reply } from "../../../resp/reply.ts";
import { readKey } from "../../../uplink/jump.ts";
import { centreRefusal, siteRefusal } from "../../../uplink/refusals.ts";
import { SeriesSource } from "../../../uplink/series.ts";
import type { KeyState, SiteSteps, Source } from "../../../uplink/source.ts";
import { isClockKey } from "../../../uplink/status.ts";
import { StreamSource } from "../../../uplink/stream.ts";
import { scanPrimaries, typeNames } from "../../../uplink-daemon/discovery.ts";
import { openEnds } from "../../../uplink-daemon/ends.ts";
import type { UplinkOptions } from "../../../uplink-daemon/options.ts";
import type { KeyRequest, Servers } from "../../../uplink-daemon/servers.ts";
import { performSteps } from "../../../uplink-daemon/visit.ts";

const namesMax = 1_000_000;
/** The number of keys that are handled concurrently, because the round trip to the centre may be slow. */
const parallelMax = 16;

/**
 * Describes what a job would do, so that the user can confirm it. All strings are byte strings, with one character per
 * byte.
 */
export interface Plan {
  /** One line of output for each affected key. */
  readonly lines: readonly string[];
  readonly summary: string;
  /** Carries out the plan and returns the final message for the user. It is absent if there is nothing to do. */
  perform?(): Promise<string>;
}

export interface SiteKey {
  readonly source: Source;
  readonly keyState: KeyState;
  /** Runs further commands on the same site connection from which `keyState` was read. */
  run<Result>(steps: SiteSteps<Result>): Promise<Result>;
}

/** The error for a request about one key that the site or the centre has refused. */
export class KeyRefusal extends Error {
  constructor(override readonly cause: Cause) {
    super(sentenceOf([cause]));
  }
}

export function hasCause(error: unknown, ...codes: CauseCode[]): boolean {
  return error instanceof KeyRefusal && codes.includes(error.cause.code);
}

export class JobSession {
  readonly site: Servers;
  readonly centre: Servers;
  /** Error messages for failures that did not stop the job from continuing with other keys. */
  readonly problems: string[] = [];

  constructor(readonly options: UplinkOptions) {
    const { site, centre } = openEnds(options, () => undefined);
    this.site = site;
    this.centre = centre;
  }

  async reach(end: "site" | "centre"): Promise<void> {
    const problem = (await this[end].reach()) ?? this.site.slotsRefusal;
    if (problem !== undefined) throw new Error(`the ${end} cannot be used: ${problem}`);
  }

  matches(key: string): boolean {
    return this.options.patterns.some((pattern) => globMatch(pattern, key));
  }

  async scan(end: "site" | "centre", pattern: string, type: string): Promise<string[]> {
    const names = new Set<string>();
    const problem = await scanPrimaries(this[end], pattern, type, (keys) => {
      for (const key of keys) if (names.size <= namesMax) names.add(key);
    });
    if (problem !== undefined) throw new Error(`the ${end} cannot be searched: ${problem}`);
    if (names.size > namesMax)
      throw new Error(
        `the ${end} has more than ${namesMax} keys of type ${type}, which is too many for this command`,
      );
    return [...names].sort();
  }

  /** Returns all streams and time series of the site, including those that match no pattern. */
  async sources(): Promise<Source[]> {
    const { prefix, centreName } = this.options;
    const sources: Source[] = [];
    for (const [type, name] of typeNames) {
      const SourceOfType = type === "stream" ? StreamSource : SeriesSource;
      for (const key of await this.scan("site", "*", name))
        if (!isClockKey(key)) sources.push(new SourceOfType(key, prefix, centreName));
    }
    return sources;
  }

  /** Returns undefined if the key is gone. */
  async read(source: Source): Promise<SiteKey | undefined> {
    const peer = this.site.peerFor(keyHashSlot(source.key))!;
    await peer.open();
    const { connection } = peer;
    const run = async <Result>(steps: SiteSteps<Result>): Promise<Result> => {
      const result = connection && (await performSteps(this.site, peer, connection, steps));
      if (result === undefined) throw new Error("the connection to the site was lost");
      return result;
    };
    const reading = await run(readKey(source));
    if (reading.kind === "refused") throw new KeyRefusal(reading.cause);
    return reading.kind === "keyState" ? { source, keyState: reading.keyState, run } : undefined;
  }

  async call(end: "site" | "centre", key: string, command: KeyRequest): Promise<Reply> {
    const { peer, reply } = await this[end].callFor(key, command);
    if (reply === undefined) throw new Error(`at the ${end}: ${peer.problem}`);
    if (reply.type !== "error") return reply;
    throw new KeyRefusal((end === "site" ? siteRefusal : centreRefusal)(key, reply.text));
  }

  /**
   * Runs `handle` on every item, and returns the results in order, omitting undefined ones. A failure is added to
   * `problems` and does not stop the other items.
   */
  async each<Item, Result>(
    items: readonly Item[],
    nameOf: (item: Item) => string,
    handle: (item: Item) => Promise<Result | undefined>,
  ): Promise<Result[]> {
    const results: Result[] = [];
    for (let from = 0; from < items.length; from += parallelMax) {
      const attempts = items.slice(from, from + parallelMax).map((item) =>
        handle(item).catch((error) => {
          const subject = nameOf(item);
          this.problems.push(
            error instanceof KeyRefusal
              ? sentenceOf([{ ...error.cause, subject }])
              : `${shownKey(subject)}: ${messageOf(error)}`,
          );
          return undefined;
        }),
      );
      for (const result of await Promise.all(attempts))
        if (result !== undefined) results.push(result);
    }
    return results;
  }
}

export function itemsText({ type }: Source, count: number): string {
  return type === "stream" ? counted(count, "entry", "entries") : counted(count, "sample");
}
