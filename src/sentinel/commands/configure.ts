/** SENTINEL MONITOR, SET and CONFIG. A command with one bad argument changes nothing. */

import { PORT_MAX } from "../../base/net/ip.ts";
import { error, type ReplyValue } from "../../base/redis/reply.ts";
import { globMatch } from "../../base/text/glob.ts";
import { parseInteger } from "../../base/text/integer.ts";
import type { Context } from "../context.ts";
import {
  checkGroupName,
  countMax,
  groupSettings,
  integerIn,
  logLevelSetting,
  ownSettings,
  renameCommand,
  type Setting,
  usualName,
} from "../file/settings.ts";
import { addGroup, reconnect, serversOf } from "../groups.ts";
import type { Group, GroupSettings, Settings, State } from "../state.ts";
import { type Outcome, saved } from "./answers.ts";
import { fieldMap } from "./describe.ts";

export function monitor(
  context: Context,
  [name = "", host = "", portText = "", quorumText = ""]: readonly string[],
): Outcome {
  const quorum = integerIn(quorumText, -Infinity, countMax);
  if (quorum === undefined) return error("ERR Invalid quorum");
  if (parseInteger(portText) === undefined) return error("ERR Invalid port");
  if (quorum < 1) return error("ERR Quorum must be 1 or greater.");
  if (!context.isUsable(host)) return error("ERR Invalid IP address or hostname specified");
  const port = integerIn(portText, 1, PORT_MAX);
  if (port === undefined) return error("ERR Invalid port number.");
  const reason = checkGroupName(context, name);
  if (reason !== undefined) return error(`ERR ${reason}`);
  const group = addGroup(context, name, { host, port }, quorum);
  context.report("warning", "+monitor", group, group.primary, `quorum ${quorum}`);
  return saved(context, group);
}

export function setOptions(context: Context, group: Group, words: readonly string[]): Outcome {
  const { settings } = group;
  const draft = { ...settings, renames: new Map(settings.renames) };
  const changes: string[] = [];
  for (let at = 0; at < words.length;) {
    const option = words[at++]!;
    const name = usualName(option);
    const count = name === "rename-command" ? 2 : 1;
    const values = words.slice(at, at + count);
    at += count;
    const refusal =
      values.length < count ? unknownOption(option) : setOption(context, draft, option, values);
    if (refusal !== undefined) return refusal;
    changes.push(`${option} ${name === "auth-pass" ? "******" : values.join(" ")}`);
  }
  if (draft.authUser !== settings.authUser || draft.authPass !== settings.authPass)
    reconnect(context, serversOf(group));
  Object.assign(settings, draft);
  for (const change of changes) context.report("warning", "+set", group, group.primary, change);
  return saved(context, group);
}

function unknownOption(option: string): ReplyValue {
  return error(`ERR Unknown option or number of arguments for SENTINEL SET '${option}'`);
}

/** Returns the error, if there is one. */
function setOption(
  context: Context,
  draft: GroupSettings,
  option: string,
  [value = "", newName = ""]: readonly string[],
): ReplyValue | undefined {
  const name = usualName(option);
  const invalid = (text: string): ReplyValue =>
    error(`ERR Invalid argument '${text}' for SENTINEL SET '${option}'`);
  if (name === "rename-command") {
    if (value === "" || newName === "") return invalid("");
    renameCommand(draft, value, newName);
    return undefined;
  }
  if (name === "quorum" || name === "parallel-syncs") {
    const count = integerIn(value, 1, countMax);
    if (count === undefined) return invalid(value);
    draft[name === "quorum" ? name : "parallelSyncs"] = count;
    return undefined;
  }
  const setting = groupSettings.get(name);
  if (setting === undefined) return unknownOption(option);
  const isScript = name.endsWith("-script");
  if (isScript && context.state.settings.denyScriptsReconfig)
    return error(
      "ERR Reconfiguration of scripts path is denied for security reasons. " +
        "Check the deny-scripts-reconfig configuration directive in your Sentinel configuration",
    );
  const reason = setting.set(draft, value, context);
  if (reason === undefined) return undefined;
  return isScript ? error(`ERR ${reason.replace(/\.$/, "")}`) : invalid(value);
}

/** A client that could change `deny-scripts-reconfig` could run any program. */
const changeable = [...ownSettings].filter(([name]) => name !== "deny-scripts-reconfig");
const parameters = new Map<string, Setting<Settings & Pick<State, "logLevel">>>([
  ...changeable,
  ["loglevel", logLevelSetting],
]);

export function config(context: Context, [action = "", ...words]: readonly string[]): Outcome {
  if (action.toLowerCase() === "get" && words.length >= 1) return getConfig(context, words);
  if (action.toLowerCase() === "set" && words.length >= 2) return setConfig(context, words);
  return error(
    "ERR Only SENTINEL CONFIG GET <param> [<param> <param> ...] / SET <param> <value> [<param> <value> " +
      "...] are supported.",
  );
}

function getConfig({ state }: Context, patterns: readonly string[]): ReplyValue {
  const values = { ...state.settings, logLevel: state.logLevel };
  const fields: Record<string, string> = {};
  for (const pattern of patterns)
    for (const [name, { get }] of parameters)
      if (globMatch(pattern, name, true)) fields[name] = get(values);
  return fieldMap(fields);
}

function setConfig(context: Context, words: readonly string[]): Outcome {
  const { settings } = context.state;
  const groups = [...context.state.groups.values()];
  const draft = { ...settings, logLevel: context.state.logLevel };
  const seen = new Set<string>();
  for (let at = 0; at < words.length; at += 2) {
    const [option = "", value] = words.slice(at, at + 2);
    const name = option.toLowerCase();
    const setting = parameters.get(name);
    if (setting === undefined)
      return error(`ERR Invalid argument '${option}' to SENTINEL CONFIG SET`);
    if (seen.has(name)) return error(`ERR Duplicate argument '${option}' to SENTINEL CONFIG SET`);
    seen.add(name);
    if (value === undefined) return error(`ERR Missing argument '${option}' value`);
    if (setting.set(draft, value, context) !== undefined)
      return error(`ERR Invalid value '${value}' to SENTINEL CONFIG SET '${option}'`);
  }
  // The file would have no address for this primary.
  const unresolved = groups.find(({ primary }) => context.ipOf(primary.address.host) === "");
  if (!draft.resolveHostnames && unresolved !== undefined)
    return error(
      `ERR resolve-hostnames is needed: the host name of master '${unresolved.name}' is not resolved yet`,
    );
  if (draft.user !== settings.user || draft.password !== settings.password)
    for (const { peers } of groups) reconnect(context, peers);
  const { logLevel, ...rest } = draft;
  Object.assign(settings, rest);
  context.state.logLevel = logLevel;
  return saved(context);
}
