/**
 * Resolves the conflicts that epochs cannot: sentinels that name different primaries under the same epoch, and a
 * monitored "primary" that is really a replica. Each sentinel inspects the servers in question, and all switch to
 * monitoring the same one, without reconfiguring any server. If some sentinels do not switch, as Redis's do not, an
 * election confirms that server under a new epoch.
 *
 * Switching needs no election, because it changes only our own view. It converges, because all sentinels rank any two
 * servers in the same order.
 */

import { assert } from "../../base/assert.ts";
import { sentinelMembersMax } from "../../base/limits.ts";
import type { Address } from "../../base/net/address.ts";
import { isLoopback } from "../../base/net/ip.ts";
import type { Context } from "../context.ts";
import {
  findServer,
  isReachable,
  release,
  rumouredServer,
  runReconfigScript,
  switchPrimary,
} from "../groups.ts";
import { settleMs } from "../periods.ts";
import type { Group, Server } from "../state.ts";
import { hasInfo, isWorkingPrimary } from "./roles.ts";
import type { ServerInfo } from "./server-info.ts";

/** Watches the servers that others take for the primary, and moves to one that has been the better for `settleMs`. */
export function checkDisputes(context: Context, group: Group): void {
  const { nowMs } = context;
  const claims = otherClaims(context, group);
  group.disputedSinceMs = claims.length === 0 ? 0 : group.disputedSinceMs || nowMs;
  const hints = hintsOfServers(context, group);
  if (claims.length + hints.length + group.rivals.length === 0 && group.doubt === undefined) return;
  const claimed = claims.flatMap((address) => lookAt(context, group, address));
  const hinted = hints.flatMap((address) => lookAt(context, group, address));
  const needless = group.rivals.filter(
    (rival) => !claimed.includes(rival) && !hinted.includes(rival),
  );
  for (const rival of needless) release(context, rival);
  group.rivals = group.rivals.filter((rival) => !needless.includes(rival));

  // What the servers themselves say counts for more than what a sentinel claims.
  const truth = hinted.find((server) => isTruePrimary(context, group, server));
  const better = truth ?? claimed.find((server) => isBetter(context, group, server));
  // During a failover, and behind the fence of an emptied primary, the roles are not what they will be.
  if (better === undefined || group.failover !== undefined || group.emptiedMs !== 0)
    group.doubt = undefined;
  // Another leader's failover looks like a dispute until its hello arrives, so the view must last.
  else if (group.doubt?.server !== better) group.doubt = { server: better, sinceMs: nowMs };
  else if (nowMs - group.doubt.sinceMs >= settleMs) move(context, group, better, better === truth);
}

/** Returns true if others still name another primary, although they had the time to see that ours works. */
export function needsConfirmation(context: Context, group: Group): boolean {
  const { disputedSinceMs, primary } = group;
  if (disputedSinceMs === 0) return false;
  // A new epoch makes all others follow us, so we must be sure of our primary.
  if (group.doubt !== undefined || !isWorkingPrimary(context, primary)) return false;
  // Those that can move by themselves get the time to do so, and to tell us.
  if (context.nowMs - disputedSinceMs < 2 * (settleMs + context.state.periods.publish))
    return false;
  // The loser will be made a replica, and lose its data. So ours must be known to beat each of the others.
  return otherClaims(context, group).every((address) => {
    const other = findServer(context, group, address);
    if (other === undefined) return false;
    if (!isWorkingPrimary(context, other)) return hasFailed(other);
    return comparePrimaries(context, group, primary, other) > 0;
  });
}

/** A server that has not answered yet has not failed. */
function hasFailed({ downSinceMs, info }: Server): boolean {
  return downSinceMs !== 0 || info?.role === "slave";
}

/** Only claims of our own epoch are a dispute: between different epochs, the hellos decide. */
function otherClaims(context: Context, { peers, configEpoch, primary }: Group): Address[] {
  const found: Address[] = [];
  for (const peer of peers) {
    const { claim } = peer;
    if (claim?.epoch !== configEpoch || !isReachable(peer)) continue;
    if (!context.isSame(claim.address, primary.address)) found.push(claim.address);
  }
  return found;
}

/**
 * Where the servers say that the primary is: those that ours replicates in a chain, or its address for other machines.
 */
function hintsOfServers(context: Context, group: Group): Address[] {
  const { primary, replicas } = group;
  if (!isLocal(context, primary) && primary.role === "master") return [];
  const isChain = primary.role === "slave";
  const asked = isChain ? [primary] : replicas.filter((replica) => !isLocal(context, replica));
  const hints: Address[] = [];
  for (const { info } of asked) {
    const address = info?.isLinkUp ? info.primary : undefined;
    if (!address || !context.isUsable(address.host) || context.isSame(address, primary.address))
      continue;
    hints.push(address);
    const next = isChain ? findServer(context, group, address) : undefined;
    if (next !== undefined && !asked.includes(next)) asked.push(next);
  }
  return hints;
}

function isLocal(context: Context, { address }: Server): boolean {
  return isLoopback(context.ipOf(address.host));
}

/** Returns the server at this address, if there is room to watch it. A rival is asked, but never changed. */
function lookAt(context: Context, group: Group, address: Address): Server[] {
  const known = findServer(context, group, address);
  if (known !== undefined) return [known];
  if (group.rivals.length >= sentinelMembersMax) return [];
  const rival = rumouredServer(address, context.nowMs);
  group.rivals.push(rival);
  return [rival];
}

/** Returns true if our primary is this very server, or has its data from it. */
function isTruePrimary(context: Context, { primary }: Group, server: Server): boolean {
  const ours = primary.info;
  const theirs = server.info;
  if (ours === undefined || theirs === undefined || !isReachable(primary) || !isReachable(server))
    return false;
  if (ours.role === "master") return ours.runId === theirs.runId;
  return isWorkingPrimary(context, server) && ours.replicationId === theirs.replicationId;
}

/** Returns true if we should give up our primary for the one that another sentinel names. */
function isBetter(context: Context, group: Group, other: Server): boolean {
  const { primary } = group;
  const ours = isWorkingPrimary(context, primary);
  const theirs = isWorkingPrimary(context, other);
  if (ours && theirs) return comparePrimaries(context, group, primary, other) < 0;
  // Ours must be known not to work. A late reply is no reason.
  if (theirs) return primary.downSinceMs !== 0 || primary.role === "slave";
  // Neither works. A failover needs sentinels that agree on which has failed, so all take the lower address.
  if (primary.downSinceMs === 0 || !hasFailed(other)) return false;
  return context.label(other.address) < context.label(primary.address);
}

/**
 * Positive if the first should stay, negative if the second should, and 0 if neither may be given up. Swapping the two
 * gives the opposite result, so sentinels never trade places.
 */
function comparePrimaries(context: Context, group: Group, first: Server, second: Server): number {
  assert(hasInfo(first) && hasInfo(second), "a working primary has answered INFO");
  const left = first.info;
  const right = second.info;
  // One server under two addresses must not become its own replica.
  if (left.runId === right.runId) return 0;
  const continues = (later: ServerInfo, earlier: ServerInfo): number =>
    Number(later.formerReplicationId === earlier.replicationId);
  const areSiblings =
    /[^0]/.test(left.formerReplicationId) && left.formerReplicationId === right.formerReplicationId;
  // One with keys beats an empty one. Then the one that was promoted from the other has the later data.
  const byData =
    Number(left.hasKeys) - Number(right.hasKeys) || continues(left, right) - continues(right, left);
  if (byData !== 0) return byData;
  const labels = [first, second].map(({ address }) => context.label(address)) as [string, string];
  // Both are empty, or were promoted from the same primary. The one with more replicas needs fewer changes.
  if (areSiblings || !left.hasKeys)
    return left.replicas.length - right.replicas.length || (labels[0] < labels[1] ? 1 : -1);
  // Either choice would lose a whole data set, so only an operator may make it.
  const text =
    `The sentinels of '${group.name}' name two primaries with unrelated data: ${labels.join(" and ")}. ` +
    "Neither is changed. Make one a replica of the other, or monitor them under different master names.";
  context.warnOnce(group, "unrelated", text);
  return 0;
}

/** The epoch stays as it is, so the result of any election replaces this choice. */
function move(context: Context, group: Group, next: Server, isTruth: boolean): void {
  assert(group.failover === undefined, "a leader keeps its primary until its failover ends");
  const { primary, name } = group;
  const from = context.label(primary.address);
  const to = context.label(next.address);
  const advice =
    group.configEpoch === 0
      ? ` 'sentinel monitor ${name}' must name the same primary on all sentinels, not each sentinel's local server.`
      : "";
  const reason = !isTruth
    ? `other sentinels name ${to}, which is the better choice`
    : primary.role === "slave"
      ? `that server is a replica of ${to}`
      : `other machines know it as ${to}`;
  context.log(
    "warning",
    `This sentinel took ${from} for the primary of '${name}', but ${reason}. Monitoring ${to}.${advice}`,
  );
  runReconfigScript(context, group, "observer", next.address);
  // A loopback address is wrong for the others. The new primary lists that server under the right one.
  switchPrimary(context, group, next.address, !(isTruth && isLocal(context, primary)));
  // No election has replaced it.
  primary.isDemoted = false;
}
