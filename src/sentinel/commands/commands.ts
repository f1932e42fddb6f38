/** Runs the SENTINEL subcommands for the Sentinel core, except SENTINEL HELP, which the command table answers. */

import {
  array,
  bulk,
  bulks,
  error,
  integer,
  nullArray,
  type ReplyValue,
  simple,
} from "../../base/redis/reply.ts";
import { globMatch } from "../../base/text/glob.ts";
import { parseInteger } from "../../base/text/integer.ts";
import type { Context } from "../context.ts";
import { stand, voteFor } from "../failover/election.ts";
import { selectReplica } from "../failover/selection.ts";
import { isReachable, removeGroup, resetGroup } from "../groups.ts";
import type { Group } from "../state.ts";
import { isSentinelId, parseEpoch } from "../watch/hello.ts";
import { type Outcome, saved } from "./answers.ts";
import { config, monitor, setOptions } from "./configure.ts";
import { debug, simulateFailure } from "./debug.ts";
import {
  cachedInfo,
  describePeer,
  describePrimary,
  describeReplica,
  describeScript,
} from "./describe.ts";

type Handler = (context: Context, words: readonly string[]) => Outcome;

/** The least and the greatest number of words after the subcommand. */
type Subcommand = readonly [min: number, max: number, run: Handler];

const subcommands = new Map<string, Subcommand>([
  ["masters", [0, 0, primaries]],
  ["primaries", [0, 0, primaries]],
  ["master", [1, 1, ofGroup(describePrimary)]],
  ["primary", [1, 1, ofGroup(describePrimary)]],
  ["replicas", [1, 1, ofGroup(replicas)]],
  ["slaves", [1, 1, ofGroup(replicas)]],
  ["sentinels", [1, 1, ofGroup(peers)]],
  ["get-master-addr-by-name", [1, 1, primaryAddress]],
  ["get-primary-addr-by-name", [1, 1, primaryAddress]],
  ["is-master-down-by-addr", [4, 4, isPrimaryDown]],
  ["is-primary-down-by-addr", [4, 4, isPrimaryDown]],
  ["reset", [1, 1, reset]],
  ["failover", [1, 2, ofGroup(failover)]],
  ["ckquorum", [1, 1, ofGroup(checkQuorum)]],
  ["flushconfig", [0, 0, (context) => saved(context)]],
  ["monitor", [4, 4, monitor]],
  ["remove", [1, 1, ofGroup(remove)]],
  ["set", [3, Infinity, ofGroup(setOptions)]],
  ["config", [1, Infinity, config]],
  ["info-cache", [1, Infinity, infoCache]],
  ["pending-scripts", [0, 0, pendingScripts]],
  ["myid", [0, 0, ({ state }) => bulk(state.id)]],
  ["simulate-failure", [1, Infinity, simulateFailure]],
  ["debug", [0, Infinity, debug]],
]);

/** Adds one `answer` to the effects. Returns the group that may have something to do now. */
export function runCommand(context: Context, words: readonly string[]): Group | undefined {
  const outcome = dispatch(context, words);
  if ("kind" in outcome) {
    context.add({ type: "answer", reply: outcome });
    return undefined;
  }
  context.add({ type: "answer", reply: outcome.reply, ifUnsaved: outcome.ifUnsaved });
  return outcome.group;
}

function dispatch(context: Context, [name = "", ...words]: readonly string[]): Outcome {
  const subcommand = subcommands.get(name.toLowerCase());
  if (subcommand === undefined)
    return error(`ERR unknown subcommand '${name.slice(0, 128)}'. Try SENTINEL HELP.`);
  const [min, max, run] = subcommand;
  if (words.length < min || words.length > max)
    return error(`ERR wrong number of arguments for 'sentinel|${name.toLowerCase()}' command`);
  return run(context, words);
}

/** For a subcommand whose first word names a group. */
function ofGroup(
  run: (context: Context, group: Group, words: readonly string[]) => Outcome,
): Handler {
  return (context, [name = "", ...words]) => {
    const group = context.state.groups.get(name);
    return group ? run(context, group, words) : error("ERR No such master with that name");
  };
}

function primaries(context: Context): ReplyValue {
  return array([...context.state.groups.values()].map((group) => describePrimary(context, group)));
}

function replicas(context: Context, group: Group): ReplyValue {
  const announced = group.replicas.filter(({ info }) => info?.isAnnounced !== false);
  return array(announced.map((replica) => describeReplica(context, group, replica)));
}

function peers(context: Context, group: Group): ReplyValue {
  return array(group.peers.map((peer) => describePeer(context, group, peer)));
}

function primaryAddress(context: Context, [name = ""]: readonly string[]): ReplyValue {
  const address = context.state.groups.get(name)?.primary.address;
  return address ? bulks([context.hostOf(address), String(address.port)]) : nullArray;
}

/** Gives our opinion of a primary. With an ID in place of `*`, it also asks for our vote. */
function isPrimaryDown(
  context: Context,
  [host = "", port = "", epochText = "", candidate = ""]: readonly string[],
): Outcome {
  const epoch = parseEpoch(epochText);
  if (parseInteger(port) === undefined || epoch === undefined)
    return error("ERR value is not an integer or out of range");
  if (!isSentinelId(candidate)) return error("ERR Invalid Sentinel id");
  const address = { host, port: Number(port) };
  const group = [...context.state.groups.values()].find(({ primary }) =>
    context.isSame(primary.address, address),
  );
  // The other sentinel may use a name where we use an IP address. It asks again, and then the name is known.
  if (group === undefined) context.isUsable(host);
  const isDown = !context.isTilted && group !== undefined && group.primary.downSinceMs !== 0;
  const opinion = integer(Number(isDown));
  const withoutVote = array([opinion, bulk("*"), integer(0)]);
  if (group === undefined || candidate === "*") return withoutVote;
  const vote = voteFor(context, group, candidate, epoch);
  const reply = array([opinion, bulk(vote.leader ?? "*"), integer(vote.epoch)]);
  return { reply, ifUnsaved: withoutVote };
}

function reset(context: Context, [pattern = ""]: readonly string[]): Outcome {
  const matches = [...context.state.groups.values()].filter(({ name }) => globMatch(pattern, name));
  for (const old of matches) {
    const group = resetGroup(context, old);
    context.report("warning", "+reset-master", group, group.primary);
  }
  return matches.length === 0 ? integer(0) : saved(context, undefined, integer(matches.length));
}

function failover(context: Context, group: Group, [option]: readonly string[]): Outcome {
  const isCoordinated = option !== undefined;
  if (isCoordinated) {
    if (option.toLowerCase() !== "coordinated")
      return error("ERR Unknown failover option specified");
    if (group.primary.info?.failoverState === undefined)
      return error("NOGOODPRIMARY Primary does not support FAILOVER command");
    // The attempt could not succeed, and would delay the failover that can.
    if (!isReachable(group.primary)) return error("NOGOODPRIMARY Primary cannot be reached");
  }
  if (group.failover !== undefined) return error("INPROG Failover already in progress");
  if (selectReplica(context, group) === undefined)
    return error("NOGOODSLAVE No suitable replica to promote");
  context.log("warning", `Executing user requested FAILOVER of '${group.name}'`);
  stand(context, group, isCoordinated ? "coordinated" : "forced");
  return saved(context, group);
}

export function checkQuorum(_context: Context, { peers, settings }: Group): ReplyValue {
  const usable = 1 + peers.filter(({ downSinceMs }) => downSinceMs === 0).length;
  const missed = [
    usable < settings.quorum && "the specified quorum for this master",
    2 * usable <= peers.length + 1 && "the majority and authorize a failover",
  ].flatMap((aim) => (aim ? `Not enough available Sentinels to reach ${aim}` : []));
  return missed.length === 0
    ? simple(`OK ${usable} usable Sentinels. Quorum and failover authorization can be reached`)
    : error(`NOQUORUM ${usable} usable Sentinels. ${missed.join(". ")}`);
}

function remove(context: Context, group: Group): Outcome {
  context.report("warning", "-monitor", group, group.primary);
  removeGroup(context, group);
  return saved(context);
}

function infoCache(context: Context, names: readonly string[]): ReplyValue {
  const groups = [...new Set(names)].flatMap((name) => context.state.groups.get(name) ?? []);
  return array(groups.flatMap((group) => [bulk(group.name), cachedInfo(context, group)]));
}

function pendingScripts(context: Context): ReplyValue {
  return array(context.state.scripts.map((job) => describeScript(context, job)));
}
