/** Writes the state as the `sentinel` lines of the configuration file. */

import type { Address } from "../../base/net/address.ts";
import { isIpAddress } from "../../base/net/address.ts";
import { asArgument } from "../../config/quoting.ts";
import type { Context } from "../context.ts";
import type { Group } from "../state.ts";
import { groupSettings, ownSettings, type Setting, usualName } from "./settings.ts";

/** Whole lines, without their ends. Each has another key. A setting with its default value has no line. */
export function sentinelLines(context: Context): { key: string; text: string }[] {
  const { id, settings, groups, currentEpoch } = context.state;
  return [
    ["myid", id],
    ...settingLines(ownSettings, settings),
    ...[...groups.values()].flatMap((group) => groupLines(context, group)),
    ["current-epoch", String(currentEpoch)],
  ].map((words) => ({ key: keyOfLine(words), text: lineText(words) }));
}

/** Returns the line that sets the subject of this line back to its default. What a sentinel has learnt has none. */
export function undoingLine([first = "", group = "", command = ""]: readonly string[]):
  | string
  | undefined {
  const name = usualName(first);
  const own = ownSettings.get(name);
  const ofGroup = groupSettings.get(name);
  if (own !== undefined) return lineText([name, own.initial]);
  if (ofGroup !== undefined) return lineText([name, group, ofGroup.initial]);
  return name === "rename-command" ? lineText([name, group, command, command]) : undefined;
}

function lineText(words: readonly string[]): string {
  return `sentinel ${words.map(asArgument).join(" ")}`;
}

/** Says what a line is about, so that a new line can take its place. `words` are those after `sentinel`. */
export function keyOfLine([first = "", ...values]: readonly string[]): string {
  const name = usualName(first);
  const [group, subject = "", port, id] = values;
  if (ownSettings.has(name) || name === "myid" || name === "current-epoch") return name;
  if (name === "known-replica") return `${name} ${group} ${subject} ${port}`;
  if (name === "known-sentinel") return `${name} ${group} ${id}`;
  if (name === "rename-command") return `${name} ${group} ${subject.toLowerCase()}`;
  return `${name} ${group}`;
}

function settingLines<Target>(
  settings: ReadonlyMap<string, Setting<Target>>,
  target: Target,
  ...group: string[]
): string[][] {
  return [...settings]
    .filter(([, { get, initial }]) => get(target) !== initial)
    .map(([name, { get }]) => [name, ...group, get(target)]);
}

function groupLines(context: Context, group: Group): string[][] {
  const { name, settings } = group;
  const lineOf = (directive: string, address: Address, ...more: string[]): string[][] => {
    const host = storedHost(context, address);
    return host === "" ? [] : [[directive, name, host, String(address.port), ...more]];
  };
  return [
    ...lineOf("monitor", group.primary.address, String(settings.quorum)),
    ...settingLines(groupSettings, settings, name),
    ["config-epoch", name, String(group.configEpoch)],
    ["leader-epoch", name, String(group.vote.epoch)],
    ...group.replicas.flatMap(({ address }) => lineOf("known-replica", address)),
    ...group.peers.flatMap(({ address, id }) => lineOf("known-sentinel", address, id)),
    ...[...settings.renames.values()].map(({ from, to }) => ["rename-command", name, from, to]),
  ];
}

/**
 * A name stays a name, so that the next start resolves it again. Without `resolve-hostnames` it would stop that start,
 * so its IP address is stored. Empty if that is unknown.
 */
function storedHost(context: Context, { host }: Address): string {
  return context.state.settings.resolveHostnames || isIpAddress(host) ? host : context.ipOf(host);
}
