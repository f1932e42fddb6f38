/**
 * SENTINEL DEBUG and SENTINEL SIMULATE-FAILURE, which tests use. Their settings are not saved in the configuration
 * file.
 */
import { bulks, error, ok, type ReplyValue } from "../../base/redis/reply.ts";
import type { Context } from "../context.ts";
import { integerIn } from "../file/settings.ts";
import type { Periods } from "../periods.ts";
import { fieldMap } from "./describe.ts";

const periodNames = new Map<string, keyof Periods>([
  ["INFO-PERIOD", "info"],
  ["PING-PERIOD", "ping"],
  ["ASK-PERIOD", "ask"],
  ["PUBLISH-PERIOD", "publish"],
  ["DEFAULT-DOWN-AFTER", "defaultDownAfter"],
  ["DEFAULT-FAILOVER-TIMEOUT", "defaultFailoverTimeout"],
  ["TILT-TRIGGER", "tiltTrigger"],
  ["TILT-PERIOD", "tiltPeriod"],
  ["SLAVE-RECONF-TIMEOUT", "replicaReconfTimeout"],
  ["MIN-LINK-RECONNECT-PERIOD", "minLinkReconnect"],
  ["ELECTION-TIMEOUT", "electionTimeout"],
  ["SCRIPT-MAX-RUNTIME", "scriptMaxRuntime"],
  ["SCRIPT-RETRY-DELAY", "scriptRetryDelay"],
]);

export function debug({ state: { periods } }: Context, words: readonly string[]): ReplyValue {
  if (words.length === 0)
    return fieldMap(
      Object.fromEntries([...periodNames].map(([name, key]) => [name, periods[key]])),
    );
  const draft = { ...periods };
  for (let at = 0; at < words.length; at += 2) {
    const [option = "", text] = words.slice(at, at + 2);
    const key = periodNames.get(option.toUpperCase());
    if (key === undefined || text === undefined)
      return error(`ERR Unknown option or number of arguments for SENTINEL DEBUG '${option}'`);
    const value = integerIn(text, 1);
    if (value === undefined)
      return error(`ERR Invalid argument '${text}' for SENTINEL DEBUG '${option}'`);
    draft[key] = value;
  }
  Object.assign(periods, draft);
  return ok;
}

const failures = ["crash-after-election", "crash-after-promotion"] as const;

/** The failures that are not named are turned off. */
export function simulateFailure(context: Context, words: readonly string[]): ReplyValue {
  const names = words.map((word) => word.toLowerCase());
  if (names.includes("help")) return bulks(failures);
  if (!names.every((name) => failures.some((failure) => failure === name)))
    return error("ERR Unknown failure simulation specified");
  const { crashes } = context.state;
  crashes.afterElection = names.includes(failures[0]);
  crashes.afterPromotion = names.includes(failures[1]);
  for (const name of new Set(names))
    context.log("warning", `Failure simulation: ${name} will end this sentinel.`);
  return ok;
}
