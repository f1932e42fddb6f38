/** Turns the engine's status after a failed RDB load into an error message. */
import { LoadStatus } from "../../assembly/abi.ts";
import { latin1Text } from "../base/bytes/bytes.ts";
import { quote } from "../config/quoting.ts";
import type { RdbFault } from "./rdb-file-reader.ts";

export interface LoadFailure {
  readonly ok: false;
  readonly reason: "signature" | "version" | "short" | "memory" | "checksum" | "corrupt";
  /** Text for the log: what is wrong, and where. */
  readonly detail: string;
}

export interface LoadFacts {
  /** The last three digits of the file's signature. */
  readonly version: string;
  /** Number of bytes before the record that could not be read. */
  readonly offset: number;
  readonly fault: RdbFault;
}

/** A server reads the file with its own directives. A restore skips nothing, and fills a cluster or one server. */
const advice = {
  server: {
    howToSkip: "; with 'rdb-load-unknown skip' the file is loaded without such data",
    databases: "databases",
  },
  restore: { howToSkip: "", databases: "cluster-databases" },
  restoreOne: { howToSkip: "", databases: "databases" },
} as const;

/** Returns why an RDB file could not be loaded, in the same words as Redis where it has this error (rdb.c). */
export function loadFailure(
  status: LoadStatus,
  facts: LoadFacts,
  reader: keyof typeof advice = "server",
): LoadFailure {
  const { howToSkip, databases } = advice[reader];
  const fail = (reason: LoadFailure["reason"], detail: string): LoadFailure => ({
    ok: false,
    reason,
    detail,
  });
  const place = placeOf(facts);
  const { detail } = facts.fault;
  switch (status) {
    case LoadStatus.More:
      return fail("short", `Unexpected EOF reading RDB file ${place}`);
    case LoadStatus.BadSignature:
      return fail("signature", "Wrong signature trying to load DB from file");
    case LoadStatus.BadVersion:
      return fail("version", `Can't handle RDB format version ${Number(facts.version)}`);
    case LoadStatus.BadChecksum:
      return fail("checksum", "RDB CRC error");
    // Data that Atoll does not support is an error: it would be missing from the next RDB file.
    case LoadStatus.UnknownType:
      return fail(
        "corrupt",
        `Unknown RDB encoding type ${place}; it cannot be left out, because its length is not known`,
      );
    case LoadStatus.Unsupported:
      return fail("corrupt", `Unknown RDB encoding type ${place}${howToSkip}`);
    case LoadStatus.ModuleData:
      return fail(
        "corrupt",
        "The RDB file contains module data I can't load: " +
          `no matching module type '${moduleName(detail)}' ${place}${howToSkip}`,
      );
    case LoadStatus.BadDocument:
      return fail(
        "corrupt",
        `A JSON document in format ${detail & 1023n} cannot be read ${place}: it must be valid, in format 2, ` +
          `3 or 4, and within 128 levels and 64 MB${howToSkip}`,
      );
    case LoadStatus.BadFilter:
      return fail(
        "corrupt",
        `A Bloom filter in format ${detail & 1023n} cannot be read ${place}: it must be valid, in format 4, ` +
          `and use 64-bit hashes${howToSkip}`,
      );
    case LoadStatus.ModuleAux:
      return fail(
        "corrupt",
        "The RDB file contains AUX module data I can't load: " +
          `no matching module '${moduleName(detail)}' ${place}${howToSkip}`,
      );
    case LoadStatus.NoDatabase:
      return fail(
        "corrupt",
        `The RDB file has keys in database ${detail}, "${databases}" is too low for it ${place}`,
      );
    case LoadStatus.DuplicateKey:
      return fail("corrupt", `RDB has duplicated key ${place}`);
    case LoadStatus.OutOfMemory:
      return fail("memory", `out of memory ${place}`);
    default:
      return fail("corrupt", `${faultOf(facts.fault.type)} ${place}`);
  }
}

/** Says what is wrong with a value of this RDB type. */
export function faultOf(type: number | undefined): string {
  const encoding = type === undefined ? undefined : encodings[type];
  return encoding === undefined
    ? "Invalid or corrupted RDB data"
    : `${encoding} integrity check failed`;
}

/** RDB types (`RdbType` in the engine) whose values are, or contain, one packed string that may be damaged. */
const encodings: Readonly<Record<number, string>> = {
  9: "Zipmap",
  10: "List ziplist",
  11: "Intset",
  12: "Zset ziplist",
  13: "Hash ziplist",
  14: "Quicklist ziplist",
  15: "Stream listpack",
  16: "Hash listpack",
  17: "Zset listpack",
  18: "Quicklist listpack",
  19: "Stream listpack",
  20: "Set listpack",
  21: "Stream listpack",
};

function placeOf({ offset, fault }: LoadFacts): string {
  const key = fault.key.length === 0 ? "" : `key ${quote(latin1Text(fault.key))}, `;
  const type = fault.type === undefined ? "" : `type ${fault.type}, `;
  return `(${key}${type}at byte ${offset})`;
}

/**
 * Decodes a module's identity: nine characters of six bits each, and ten bits for a version (moduleTypeNameByID in
 * Redis's module.c).
 */
function moduleName(identity: bigint): string {
  const characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  let name = "";
  for (let shift = 58n; shift >= 10n; shift -= 6n) {
    name += characters[Number((identity >> shift) & 63n)];
  }
  return name;
}
