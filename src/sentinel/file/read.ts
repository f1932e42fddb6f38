/** Reads the `sentinel` lines of the configuration file into the state. */

import type { Address } from "../../base/net/address.ts";
import { isHostName, isIpAddress } from "../../base/net/address.ts";
import { normalIp, PORT_MAX } from "../../base/net/ip.ts";
import { didYouMean } from "../../base/text/spelling.ts";
import type { Context } from "../context.ts";
import { addGroup, addPeer, addReplica } from "../groups.ts";
import type { Group } from "../state.ts";
import {
  checkGroupName,
  countMax,
  groupSettings,
  integerIn,
  ownSettings,
  renameCommand,
  usualName,
} from "./settings.ts";

/** Returns why the line is wrong. */
type Reader = (context: Context, values: readonly string[]) => string | undefined;

interface Directive {
  /** Lines are read in three rounds: the sentinel's own settings, `monitor`, and what is about a group. */
  readonly round: 0 | 1 | 2;
  /** The numbers of values that it may have. */
  readonly counts: readonly number[];
  readonly read: Reader;
}

/**
 * A line is the words after `sentinel`, and the order does not matter. Returns a line that is wrong, if there is one.
 */
export function loadLines(
  context: Context,
  lines: readonly (readonly string[])[],
): { index: number; reason: string } | undefined {
  for (const round of [0, 1, 2]) {
    for (const [index, [name = "", ...values]] of lines.entries()) {
      const directive = directives.get(usualName(name));
      if (!directive?.counts.includes(values.length))
        return { index, reason: unrecognized(name, values.length) };
      const reason = directive.round === round ? directive.read(context, values) : undefined;
      if (reason !== undefined) return { index, reason };
    }
  }
  return undefined;
}

/** Redis's error, and its likely cause. */
function unrecognized(word: string, count: number): string {
  const error = "Unrecognized sentinel configuration statement.";
  const name = usualName(word);
  const counts = directives.get(name)?.counts;
  if (counts === undefined) return error + didYouMean(name, directives.keys());
  const wanted = Math.max(...counts);
  const cause = `${error} '${name}' takes ${wanted} ${wanted === 1 ? "value" : "values"}, not ${count}.`;
  // Redis 7.0 itself writes a password without them.
  return count > wanted ? `${cause} A value with spaces needs quotes.` : cause;
}

function own(read: (context: Context, value: string) => string | undefined): Directive {
  return { round: 0, counts: [1], read: (context, [value = ""]) => read(context, value) };
}

function ofGroup(
  counts: readonly number[],
  read: (context: Context, group: Group, values: readonly string[]) => string | undefined,
): Directive {
  return {
    round: 2,
    counts,
    read(context, [name = "", ...values]) {
      const group = context.state.groups.get(name);
      return group ? read(context, group, values) : "No such master with specified name.";
    },
  };
}

export const directives = new Map<string, Directive>([
  /** The ID of this sentinel, which it records itself. */
  ["myid", own(readId)],
  /** The latest election epoch that this sentinel knows, which it records itself. */
  ["current-epoch", own((context, text) => readEpoch(context, text))],
  /**
   * Watches the primary at `<host> <port>`, followed by the quorum: the number of sentinels that must agree that it is
   * down.
   */
  ["monitor", { round: 1, counts: [4], read: readMonitor }],
  /** The epoch of the primary's last failover, which the sentinel records itself. */
  ["config-epoch", ofGroup([2], readConfigEpoch)],
  /** The epoch of this sentinel's last vote, which it records itself. */
  ["leader-epoch", ofGroup([2], readLeaderEpoch)],
  /** The address of a discovered replica, which the sentinel records itself. */
  ["known-replica", ofGroup([3], readReplica)],
  /** The address and ID of another sentinel, which this sentinel records itself. */
  ["known-sentinel", ofGroup([3, 4], readPeer)],
  /** Takes the usual and the new name of a command that is renamed on the watched servers. */
  ["rename-command", ofGroup([3], readRename)],
  ...[...ownSettings].map(([name, { set }]): [string, Directive] => [
    name,
    own((context, text) => set(context.state.settings, text, context)),
  ]),
  ...[...groupSettings].map(([name, { set }]): [string, Directive] => [
    name,
    ofGroup([2], (context, group, [text = ""]) => set(group.settings, text, context)),
  ]),
]);

function readId({ state }: Context, id: string): string | undefined {
  if (!/^[!-~]{40}$/.test(id) || id.includes(",")) return "Malformed Sentinel id in myid option.";
  state.id = id;
  return undefined;
}

/** No epoch goes back, and the current one is at least that of each group. */
function readEpoch(
  { state }: Context,
  text: string,
  keep?: (epoch: number) => void,
): string | undefined {
  const epoch = integerIn(text, 0);
  if (epoch === undefined) return "Invalid epoch.";
  state.currentEpoch = Math.max(state.currentEpoch, epoch);
  keep?.(epoch);
  return undefined;
}

function readConfigEpoch(
  context: Context,
  group: Group,
  [text = ""]: readonly string[],
): string | undefined {
  return readEpoch(context, text, (epoch) => {
    group.configEpoch = Math.max(group.configEpoch, epoch);
  });
}

function readLeaderEpoch(
  context: Context,
  group: Group,
  [text = ""]: readonly string[],
): string | undefined {
  return readEpoch(context, text, (epoch) => {
    group.vote = { leader: undefined, epoch: Math.max(group.vote.epoch, epoch) };
  });
}

/** Returns the address, or why it is none. A name is not looked up: it may be unknown until its machine has started. */
function readAddress({ state }: Context, host: string, portText: string): Address | string {
  const port = integerIn(portText, 1, PORT_MAX);
  if (port === undefined) return "Invalid port number.";
  const isValid = isIpAddress(host) ? normalIp(host) !== null : isHostName(host);
  const error = "Can't resolve instance hostname.";
  if (!isValid) return error;
  return isIpAddress(host) || state.settings.resolveHostnames
    ? { host, port }
    : `${error} A hostname needs the line 'sentinel resolve-hostnames yes'.`;
}

function readMonitor(
  context: Context,
  [name = "", host = "", port = "", quorumText = ""]: readonly string[],
): string | undefined {
  const quorum = integerIn(quorumText, 1, countMax);
  if (quorum === undefined) return "Quorum must be 1 or greater.";
  const address = readAddress(context, host, port);
  if (typeof address === "string") return address;
  // A script that appends the line at each start repeats it.
  const known = context.state.groups.get(name);
  if (known?.settings.quorum === quorum && context.isSame(known.primary.address, address))
    return undefined;
  const reason = checkGroupName(context, name);
  if (reason === undefined) addGroup(context, name, address, quorum);
  return reason;
}

/** Redis writes the port 0 for a member whose address it does not know. */
const noPort = "0";

function readReplica(
  context: Context,
  group: Group,
  [host = "", port = ""]: readonly string[],
): string | undefined {
  if (port === noPort) return undefined;
  const address = readAddress(context, host, port);
  if (typeof address === "string") return address;
  addReplica(context, group, address);
  return undefined;
}

function readPeer(
  context: Context,
  group: Group,
  [host = "", port = "", id]: readonly string[],
): string | undefined {
  if (port === noPort || id === undefined || id === context.state.id) return undefined;
  const address = readAddress(context, host, port);
  if (typeof address === "string") return address;
  // A sentinel that is listed twice would have two votes.
  if (!group.peers.some((peer) => peer.id === id || context.isSame(peer.address, address)))
    addPeer(context, group, id, address);
  return undefined;
}

function readRename(
  _context: Context,
  { settings }: Group,
  [from = "", to = ""]: readonly string[],
): string | undefined {
  if ((settings.renames.get(from.toLowerCase())?.to ?? to) !== to)
    return "Same command renamed multiple times with rename-command.";
  renameCommand(settings, from, to);
  return undefined;
}
