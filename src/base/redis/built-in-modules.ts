/**
 * Describes the data types that are modules in Redis but built into Atoll. Any of them may be missing on Redis or
 * on Valkey.
 */
import { ValueType } from "../../../assembly/abi.ts";

export interface BuiltInModule {
  /** In MODULE LIST, where libraries look before they use the commands. */
  readonly name: string;
  /** The group of its commands. A replica announces the module by this word. */
  readonly group: string;
  readonly category: string;
  readonly valueType: ValueType;
  /** The reply of TYPE. */
  readonly typeName: string;
  /** A write that shows whether a server has the module. */
  readonly command: string;
  /** For people: the module, and its values. */
  readonly title: string;
  readonly values: string;
  /** The command with which `--bigkeys` measures a key, and its unit. */
  readonly measure: readonly [command: string, unit: string];
  /** The paths in `loadmodule`. The file is never opened. */
  readonly library: RegExp;
  /** The directive that each argument of `loadmodule` sets; null: it has no effect. Without a list, none has. */
  readonly arguments?: Readonly<Record<string, string | null>>;
  /** The module's directives, which are also accepted as arguments under their own names. */
  readonly directives?: RegExp;
}

/** That of the modules of Redis 8.8. */
export const moduleVersion = 80800;

export const builtInModules: readonly BuiltInModule[] = [
  {
    name: "ReJSON",
    group: "json",
    category: "json",
    valueType: ValueType.Json,
    typeName: "ReJSON-RL",
    command: "json.set",
    title: "JSON",
    values: "JSON documents",
    measure: ["JSON.DEBUG MEMORY", "bytes"],
    library: /(?:^|\/)(?:lib)?(?:re|redis)?json\.so$/,
  },
  {
    name: "timeseries",
    group: "timeseries",
    category: "timeseries",
    valueType: ValueType.Series,
    typeName: "TSDB-TYPE",
    command: "ts.create",
    title: "time series",
    values: "time series",
    measure: ["MEMORY USAGE", "bytes"],
    library: /(?:^|\/)(?:lib)?redistimeseries\.so$/,
    arguments: {
      RETENTION_POLICY: "ts-retention-policy",
      COMPACTION_POLICY: "ts-compaction-policy",
      DUPLICATE_POLICY: "ts-duplicate-policy",
      CHUNK_SIZE_BYTES: "ts-chunk-size-bytes",
      ENCODING: "ts-encoding",
      CHUNK_TYPE: "ts-encoding",
      IGNORE_MAX_TIME_DIFF: "ts-ignore-max-time-diff",
      IGNORE_MAX_VAL_DIFF: "ts-ignore-max-val-diff",
      MAX_SAMPLE_PER_CHUNK: null,
      NUM_THREADS: null,
      OSS_GLOBAL_PASSWORD: null,
    },
    directives: /^ts-/i,
  },
  {
    name: "bf",
    group: "bf",
    category: "bloom",
    valueType: ValueType.Bloom,
    typeName: "MBbloom--",
    command: "bf.reserve",
    title: "Bloom",
    values: "Bloom filters",
    measure: ["BF.CARD", "items"],
    library: /(?:^|\/)(?:lib)?(?:re|redis|valkey_)bloom\.so$/,
    arguments: {
      ERROR_RATE: "bf-error-rate",
      INITIAL_SIZE: "bf-initial-size",
      CF_MAX_EXPANSIONS: null,
    },
    directives: /^[bc]f-/i,
  },
];

export function moduleOfGroup(group: string): BuiltInModule | undefined {
  return builtInModules.find((module) => module.group === group);
}

export function moduleOfLibrary(path: string): BuiltInModule | undefined {
  return builtInModules.find(({ library }) => library.test(path));
}
