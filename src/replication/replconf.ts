/** Parses the arguments of REPLCONF. Used by `PrimarySide`. */
import { moduleOfGroup } from "../base/redis/built-in-modules.ts";
import { parseDescent } from "../base/redis/lineage.ts";
import { COMPARISON_CAPABILITY } from "./comparison/messages.ts";
import { integerOf } from "./context.ts";
import { parseRangeSum } from "./end-check.ts";
import { LAZY_CAPABILITY } from "./lazy-rules.ts";
import { ANNOUNCED_IP_BYTES_MAX } from "./limits.ts";
import type { ReplicaTraits } from "./replica-link.ts";

export type ReplconfOutcome =
  | { readonly kind: "ok" }
  | { readonly kind: "error"; readonly text: string }
  /**
   * `REPLCONF ACK <offset> [FACK <offset>]`, which gets no reply. An offset that is missing or not a number is null,
   * and is ignored. FACK is the offset up to which the replica's append-only file is on disk (Redis 7.2).
   */
  | {
      readonly kind: "ack";
      readonly offset: number | null;
      readonly fsyncedOffset: number | null;
      readonly lazyTicket?: string | undefined;
    }
  /** REPLCONF GETACK from a client gets no reply. */
  | { readonly kind: "getack" };

const ok: ReplconfOutcome = { kind: "ok" };
const failed = (text: string): ReplconfOutcome => ({ kind: "error", text });

/**
 * Applies pairs of option and value to `traits` in order, as replconfCommand does. If one is invalid, those before it
 * stay applied. Unknown capabilities are ignored; unknown options are an error.
 */
export function applyReplconf(traits: ReplicaTraits, args: readonly string[]): ReplconfOutcome {
  if (args.length % 2 !== 0) return failed("ERR syntax error");
  for (let i = 0; i < args.length; i += 2) {
    const option = args[i] as string;
    if (option.toLowerCase() === "ack") return acknowledgement(args.slice(i + 1));
    const outcome = applyOption(traits, option, args[i + 1] as string);
    if (outcome.kind !== "ok") return outcome;
  }
  return ok;
}

function acknowledgement(args: readonly string[]): ReplconfOutcome {
  const [offset = "", next = "", fsynced = ""] = args;
  const lazyTicket = args.at(-2) === LAZY_CAPABILITY ? args.at(-1) : undefined;
  const fsyncedOffset = next.toLowerCase() === "fack" ? integerOf(fsynced) : null;
  return { kind: "ack", offset: integerOf(offset), fsyncedOffset, lazyTicket };
}

function applyOption(traits: ReplicaTraits, option: string, value: string): ReplconfOutcome {
  switch (option.toLowerCase()) {
    case "listening-port": {
      const port = integerOf(value);
      if (port === null) return failed("ERR value is not an integer or out of range");
      traits.listeningPort = port;
      return ok;
    }
    case "ip-address":
      if (value.length > ANNOUNCED_IP_BYTES_MAX) {
        return failed(
          `ERR REPLCONF ip-address provided by replica instance is too long: ${value.length} bytes`,
        );
      }
      // The address is shown in INFO, where a line break would let a replica add fields.
      if (/[\r\n]/.test(value))
        return failed("ERR REPLCONF ip-address must not contain line breaks");
      traits.announcedIp = value;
      return ok;
    case "capa":
      applyCapability(traits, value.toLowerCase());
      return ok;
    case "version":
      if (!/^\d{1,3}\.\d{1,3}\.\d{1,3}$/.test(value))
        return failed("ERR Unrecognized version format");
      traits.version = value;
      return ok;
    case "durable": {
      const [, nodeId, term] = /^([0-9a-z]{40}):([1-9]\d{0,14})$/.exec(value) ?? [];
      if (nodeId === undefined) return failed("ERR REPLCONF durable needs a node ID and a term");
      traits.member = { nodeId, term: Number(term) };
      return ok;
    }
    case "lineage": {
      const claim = parseDescent(value);
      if (claim === undefined) return failed("ERR REPLCONF lineage needs an offset and ancestors");
      traits.claim = claim;
      return ok;
    }
    case "unverified":
      traits.unverifiedSum = parseRangeSum(value);
      return traits.unverifiedSum
        ? ok
        : failed("ERR REPLCONF unverified needs a range and a checksum");
    case "getack":
      return { kind: "getack" };
    case "rdb-only":
      return applyRdbOnly(traits, value);
    case "rdb-filter-only":
      return applyFilter(traits, value);
    default:
      return failed(`ERR Unrecognized REPLCONF option: ${option}`);
  }
}

function applyCapability(traits: ReplicaTraits, name: string): void {
  const module = moduleOfGroup(name);
  if (module !== undefined) traits.modules.add(module);
  else if (name === "eof") traits.capaEof = true;
  else if (name === "psync2") traits.capaPsync2 = true;
  else if (name === "hidden-samples") traits.keepsHiddenSamples = true;
  else if (name === "lineage") traits.capaLineage = true;
  else if (name === "salvage") traits.capaSalvage = true;
  else if (name === COMPARISON_CAPABILITY) traits.capaComparison = true;
  else if (name === "atoll" || name === "rdb-channel-repl") traits.isLaterRedis = true;
}

function applyRdbOnly(traits: ReplicaTraits, value: string): ReplconfOutcome {
  const flag = integerOf(value);
  if (flag === null) return failed("ERR value is not an integer or out of range");
  if (flag !== 0 && flag !== 1) {
    return failed("ERR value is out of range, value must between 0 and 1");
  }
  traits.rdbOnly = flag === 1;
  return ok;
}

/** Parses the list of contents for the snapshot. An empty list means neither data nor functions. */
function applyFilter(traits: ReplicaTraits, value: string): ReplconfOutcome {
  let withFunctions = false;
  for (const name of value.split(" ").filter((part) => part !== "")) {
    if (name.toLowerCase() !== "functions") {
      return failed(`ERR Unsupported rdb-filter-only option: ${name}`);
    }
    withFunctions = true;
  }
  traits.filter = { withData: false, withFunctions };
  return ok;
}
