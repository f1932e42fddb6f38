/**
 * Defines the settings of a sentinel and of each primary that it monitors, under the names that the configuration file
 * and the SENTINEL commands use.
 */

import { PORT_MAX } from "../../base/net/ip.ts";
import { parseInteger } from "../../base/text/integer.ts";
import type { Context } from "../context.ts";
import { defaultPeriods } from "../periods.ts";
import type { GroupSettings, Settings, State } from "../state.ts";

export interface Setting<Target> {
  /** The value for which the file needs no line. */
  readonly initial: string;
  get(target: Target): string;
  /** Returns the error of the file for a bad value. */
  set(target: Target, text: string, context: Context): string | undefined;
}

type FieldOf<Target, Value> = {
  [Key in keyof Target]: Target[Key] extends Value ? Key : never;
}[keyof Target];

/** Redis keeps quorums and other counts in 32 bits. */
export const countMax = 2 ** 31 - 1;

export function integerIn(
  text: string,
  min: number,
  max = Number.MAX_SAFE_INTEGER,
): number | undefined {
  const value = parseInteger(text);
  return value !== undefined && value >= min && value <= max ? Number(value) : undefined;
}

function numeric<Target>(
  field: FieldOf<Target, number>,
  initial: number,
  [min, max]: readonly [min: number, max?: number],
  outOfRange: string,
): Setting<Target> {
  return {
    initial: String(initial),
    get: (target) => String(target[field]),
    set(target, text) {
      const value = integerIn(text, min, max);
      if (value === undefined)
        return integerIn(text, -Infinity) === undefined
          ? "argument couldn't be parsed into an integer"
          : outOfRange;
      Object.assign(target as object, { [field]: value });
      return undefined;
    },
  };
}

function textual<Target>(
  field: FieldOf<Target, string>,
  check?: (text: string, context: Context) => string | undefined,
): Setting<Target> {
  return {
    initial: "",
    get: (target) => String(target[field]),
    set(target, text, context) {
      const reason = text === "" ? undefined : check?.(text, context);
      if (reason === undefined) Object.assign(target as object, { [field]: text });
      return reason;
    },
  };
}

function yesOrNo(
  field: FieldOf<Settings, boolean>,
  initial: "yes" | "no",
  what: string,
): Setting<Settings> {
  return {
    initial,
    get: (settings) => (settings[field] ? "yes" : "no"),
    set(settings, text) {
      if (!/^(?:yes|no)$/i.test(text)) return `Please specify yes or no for the ${what}.`;
      settings[field] = text.toLowerCase() === "yes";
      return undefined;
    },
  };
}

function script(field: FieldOf<GroupSettings, string>, what: string): Setting<GroupSettings> {
  return textual(field, (path, context) =>
    !path.includes("\0") && context.isExecutable(path)
      ? undefined
      : `${what} script seems non existing or non executable.`,
  );
}

/** In the order of SENTINEL CONFIG GET. */
export const ownSettings = new Map<string, Setting<Settings>>([
  /** Keeps `SENTINEL SET` from changing the paths of scripts, and can be turned off only in the file. */
  ["deny-scripts-reconfig", yesOrNo("denyScriptsReconfig", "yes", "deny-scripts-reconfig options")],
  /** Accepts host names in place of addresses; a name that does not resolve yet does not stop the start. */
  ["resolve-hostnames", yesOrNo("resolveHostnames", "no", "resolve-hostnames option")],
  /** Gives clients host names in place of addresses. */
  ["announce-hostnames", yesOrNo("announceHostnames", "no", "announce-hostnames option")],
  /** The address at which other sentinels reach this one, for use behind NAT. */
  [
    "announce-ip",
    textual("announceIp", (host) =>
      /^[\w.:%-]{1,255}$/.test(host) ? undefined : "Invalid IP address or hostname specified.",
    ),
  ],
  /** The port at which other sentinels reach this one, or 0 for the port on which it listens. */
  ["announce-port", numeric("announcePort", 0, [0, PORT_MAX], "Invalid port number.")],
  /** The ACL user as which this sentinel logs in to other sentinels. */
  ["sentinel-user", textual("user")],
  /** The password with which this sentinel logs in to other sentinels, in place of its own `requirepass`. */
  ["sentinel-pass", textual("password")],
]);

/** In the file it is no `sentinel` line. */
export const logLevelSetting: Setting<Pick<State, "logLevel">> = {
  initial: "notice",
  get: ({ logLevel }) => logLevel,
  set(target, text) {
    if (!/^(?:debug|verbose|notice|warning|nothing)$/i.test(text)) return "Invalid log level.";
    target.logLevel = text.toLowerCase();
    return undefined;
  },
};

const { defaultDownAfter, defaultFailoverTimeout } = defaultPeriods();
const notPositive = "negative or zero time parameter.";

/** In the order of the file. */
export const groupSettings = new Map<string, Setting<GroupSettings>>([
  /** How long a server may go without a valid reply before the sentinel considers it down. */
  ["down-after-milliseconds", numeric("downAfterMs", defaultDownAfter, [1], notPositive)],
  /**
   * The time limit in milliseconds for each step of a failover; after an attempt or a vote, a sentinel waits twice as
   * long before it tries again.
   */
  ["failover-timeout", numeric("failoverTimeoutMs", defaultFailoverTimeout, [1], notPositive)],
  /** The number of replicas that are switched to the new primary at the same time. */
  ["parallel-syncs", numeric("parallelSyncs", 1, [0, countMax], "Invalid number of replicas.")],
  /** A program that is run for each warning, with the event and its text as arguments. */
  ["notification-script", script("notificationScript", "Notification")],
  /**
   * A program that is run for each failover, with these arguments: the name, `leader` or `observer`, `start`, the old
   * address and port, and the new address and port.
   */
  ["client-reconfig-script", script("reconfigScript", "Client reconfiguration")],
  /** The password with which the sentinel logs in to the primary and its replicas. */
  ["auth-pass", textual("authPass")],
  /** The ACL user as which the sentinel logs in to the primary and its replicas. */
  ["auth-user", textual("authUser")],
  /** Considers a restarted primary down if it is still loading after this many milliseconds; 0 disables the check. */
  [
    "master-reboot-down-after-period",
    numeric("rebootDownAfterMs", 0, [0], "negative time parameter."),
  ],
]);

/** Returns the spelling that all versions of Redis and Valkey read. */
export function usualName(word: string): string {
  const name = word.toLowerCase();
  if (name === "primary-reboot-down-after-period") return "master-reboot-down-after-period";
  return name === "known-slave" ? "known-replica" : name;
}

/** A command that is given its own name has no other one. */
export function renameCommand({ renames }: GroupSettings, from: string, to: string): void {
  const name = from.toLowerCase();
  if (name === to.toLowerCase()) renames.delete(name);
  else renames.set(name, { from, to });
}

/** Returns why a new group cannot have this name. Commas divide the hello message and INFO, and spaces the events. */
export function checkGroupName({ state }: Context, name: string): string | undefined {
  if (state.groups.has(name)) return "Duplicate master name.";
  return /^$|,|[^!-~\x80-\xff]/.test(name)
    ? "A master name must not be empty, or contain commas, spaces or control characters."
    : undefined;
}
