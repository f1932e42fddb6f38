/** Decodes all files of a backup as the restore will, and notes what each primary would get. It changes nothing. */

import { latin1 } from "../base/bytes/bytes.ts";
import { keyHashSlot } from "../base/redis/hash-slot.ts";
import { functionDump } from "../engine/function-dump.ts";
import { SlotMap } from "../remote/slot-map.ts";
import { CommandOutput } from "./large/command-output.ts";
import { seriesSplitter } from "./large/series.ts";
import { WHOLE_BYTES_MAX } from "./large/splitter.ts";
import { renewalOf, StagingNames, type Words } from "./large/staging.ts";
import { type BackupPart, bytesStep } from "./plain-files.ts";
import type { BackupKey, BackupReader, LargeKey, PartFacts } from "./reader.ts";
import { closingOf, isWanted, sharesOf } from "./restore-keys.ts";
import { type LargeLoad, Load, type RestoreRules, sum } from "./restore-load.ts";
import { COMMAND_COPIES } from "./restore-memory.ts";
import type { SeriesRuleCheck } from "./restore-series.ts";
import { abilitiesOf, allowsAll } from "./restore-session.ts";
import type { Shard } from "./shards.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

export interface Rehearsal {
  /** One for each shard. */
  readonly loads: Load[];
  /** The number of keys that are left out because they have expired, whether or not they match the pattern. */
  readonly expired: number;
}

/** `reconnect` returns the same shards, whose connections may have been closed as idle. */
export async function rehearse(
  tool: BackupTool,
  reader: BackupReader,
  parts: readonly BackupPart[],
  shards: readonly Shard[],
  rules: RestoreRules,
  series: SeriesRuleCheck,
  reconnect: () => Promise<Shard[]>,
): Promise<Rehearsal> {
  const { isWary, pattern } = rules;
  const loads = new Map(shards.map((shard) => [shard, new Load(rules)]));
  const { sources, expired, foreign, otherSeries } = measure(tool, reader, parts, loads);
  for (const [index, shard] of (await reconnect()).entries()) {
    const load = loads.get(shards[index]!)!;
    const hasLargeSeries = load.large.some(({ key }) => key.splitter === seriesSplitter);
    load.abilities = await abilitiesOf(tool, shard, hasLargeSeries);
  }
  const count = tool.begin("Assigning", sum(sources.map(({ keys }) => keys)), "keys");
  const needs = new Map<LargeLoad, Words[]>();
  for (const load of loads.values())
    for (const each of load.large)
      needs.set(each, rehearseLarge(reader, each, load, series, count));
  for (const [index, { node }] of needs.size > 0 ? (await reconnect()).entries() : []) {
    const load = loads.get(shards[index]!)!;
    for (const each of load.large.splice(0)) {
      if (await allowsAll(tool, node, needs.get(each)!)) {
        load.large.push(each);
        count(1);
      } else reader.keepWhole(each.key);
    }
    load.large.sort((one, other) => other.workBytes - one.workBytes);
  }
  // These are only read for their rules.
  for (const each of otherSeries) rehearseLarge(reader, each, new Load(rules), series, count);
  count(otherSeries.length);
  for (const part of parts) {
    for (const shares of sharesOf(reader, part, shards)) {
      for (const [shard, load] of loads)
        for (const key of shares.get(shard) ?? []) {
          series.add(key);
          if (!isWanted(key, pattern)) continue;
          load.addSample(key);
          load.longestPayload = Math.max(load.longestPayload, key.payload.length);
        }
      count(sum([...shares.values()].map(({ length }) => length)));
    }
  }
  // A primary gets the libraries of the nodes that had its slots. That with the most has the last word.
  for (const [{ node }, load] of pattern === undefined ? loads : []) {
    load.libraries = sources
      .map(({ slots, libraries }) => ({ libraries, shared: slots.intersection(node.slots).size }))
      .filter(({ shared }) => shared > 0)
      .sort((left, right) => left.shared - right.shared)
      .flatMap(({ libraries }) => libraries);
    if (isWary && load.libraries.length > 0) load.trial = trialOf(reader, load.libraries);
  }
  if (foreign > 0)
    tool.say("warning", `Left out ${foreign} keys of slots that belonged to other nodes.`);
  if (expired > 0)
    tool.say(
      "warning",
      `Left out ${expired} keys that have expired. The server's clock shows ${new Date(reader.nowMs).toISOString()}.`,
    );
  return { loads: [...loads.values()], expired };
}

interface Measured {
  readonly sources: (PartFacts & Pick<BackupPart, "slots">)[];
  /** The numbers of keys that are left out. */
  expired: number;
  foreign: number;
  /** The large time series that do not match the pattern. */
  readonly otherSeries: LargeLoad[];
}

/** Checks the files, and adds each key to the load of its primary. */
function measure(
  tool: BackupTool,
  reader: BackupReader,
  parts: readonly BackupPart[],
  loads: ReadonlyMap<Shard, Load>,
): Measured {
  const result: Measured = { sources: [], expired: 0, foreign: 0, otherSeries: [] };
  const owners = SlotMap.of([...loads], ([{ node }]) => node.slots);
  const names = new StagingNames();
  const largeLoad = (key: LargeKey): LargeLoad => ({
    key,
    stagingName: names.of(key.stored.key),
    workBytes: 0,
    batches: 0,
  });
  const countBytes = bytesStep(tool, "Checking", parts);
  for (const part of parts) {
    const { name, length, slots } = part;
    const before = [...loads.values()].map((load) => ({ load, bytes: load.bytes }));
    let partBytes = 0;
    const facts = reader.check(part, countBytes, (checked) => {
      const { stored, splitter } = checked;
      const slot = keyHashSlot(stored.key);
      const load = slots.has(slot) ? owners.ownerOf(slot)?.[1] : undefined;
      partBytes += checked.bytes;
      if ((stored.expiresMs ?? Infinity) < reader.nowMs) result.expired++;
      else if (load === undefined) result.foreign++;
      else if (isWanted(stored, load.rules.pattern)) {
        load.add(checked, slot);
        if (splitter) load.large.push(largeLoad({ ...checked, splitter, part }));
      } else if (splitter === seriesSplitter)
        result.otherSeries.push(largeLoad({ ...checked, splitter, part }));
    });
    // A single append-only file begins as an RDB file does.
    if (facts.length < length && name.endsWith(".aof"))
      throw new BackupFault(
        `${name} is an append-only file. Start a server with it, and make a backup of that server`,
      );
    for (const { load, bytes } of before) {
      if (load.bytes > bytes)
        load.savedBytes += ((facts.savedBytes ?? Infinity) * (load.bytes - bytes)) / partBytes;
    }
    result.sources.push({ ...facts, slots });
  }
  return result;
}

/** Makes the commands of a large key, and drops them. Returns an example of each. */
function rehearseLarge(
  reader: BackupReader,
  each: LargeLoad,
  load: Load,
  series: SeriesRuleCheck,
  count: (keys: number) => void,
): Words[] {
  const { key: large } = each;
  const { key } = large.stored;
  const name = large.splitter.isSentWhole?.(load.abilities) ? key : each.stagingName;
  const output = new CommandOutput(name);
  const onValue = (value: BackupKey): void => {
    series.add(value);
    load.addSample(value);
  };
  for (const _ of reader.write(large, output, load.abilities, onValue)) {
    output.take();
    each.batches++;
    count(0);
  }
  load.longestCommand = Math.max(load.longestCommand, output.longestCommand);
  load.noteArgument(key, output.longestArgument);
  if (!output.used.has("RESTORE"))
    load.largestWrite = Math.max(load.largestWrite, output.longestCommand);
  each.workBytes = workBytesOf(large, output);
  const examples = [...output.used].map(
    ([command, words]): Words => [
      command,
      name,
      ...Array(Math.min(words, EXAMPLE_WORDS_MAX)).fill("0"),
    ],
  );
  return [...examples, ...(name === key ? [] : renewalOf(name)), ...closingOf(large, output)];
}

function workBytesOf(large: LargeKey, output: CommandOutput): number {
  if (output.longestCommand > WHOLE_BYTES_MAX) return output.longestCommand * COMMAND_COPIES;
  return large.splitter.isCopiedToGrow ? large.bytes : 0;
}

/** No command of a restore needs more arguments to pass the check of their number. */
const EXAMPLE_WORDS_MAX = 8;

export const TRIAL_FUNCTION = "atoll_trial";

/**
 * Returns a payload for FUNCTION RESTORE, which loads all libraries or none. The last two define the same function. So
 * it always fails, and names that function only if the others are good.
 */
function trialOf({ engine }: BackupReader, libraries: readonly string[]): Uint8Array {
  const twins = [1, 2].map(
    (number) =>
      `#!lua name=${TRIAL_FUNCTION}${number}\nredis.register_function('${TRIAL_FUNCTION}', function() end)`,
  );
  const byName = new Map(libraries.map((code) => [/name=["']?(\w+)/i.exec(code)?.[1], code]));
  return functionDump(engine, [...byName.values(), ...twins].map(latin1));
}
