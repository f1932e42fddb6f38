/**
 * Predicts which replica the sentinels would promote, using the selection rules common to the sentinels of Redis,
 * Valkey and Atoll.
 */

import { addressText } from "../../../base/net/address.ts";
import { durationText, exactDurationText } from "../../../base/text/duration.ts";
import { remedy } from "../../../health/remedy.ts";
import { at, distinct, type Place, type Seen, type SentinelView } from "../../groups.ts";
import type { Finding, RemedyFor } from "../finding.ts";
import { finding, type Watched } from "./watched.ts";

/** A replica is too old when its link has been down for so many times down-after-milliseconds. */
const LINK_DOWN_FACTOR = 10;

export interface Choice {
  /** The best one first, then those that could replace it by having more of the data. Empty without any. */
  readonly candidates: readonly Place[];
  readonly findings: readonly Finding[];
}

/** A sentinel asks again before it chooses, so what the replica says itself counts. */
function refreshed({ servers }: Watched, seen: Seen): Seen {
  const facts = at(servers, seen.place)?.facts;
  if (facts?.role !== "replica") return seen;
  const { priority, offset, linkDownMs } = facts.replication;
  return { ...seen, priority, offset, isLinkUp: facts.link?.state === "up", linkDownMs };
}

/** Returns why this sentinel would not promote the replica, or undefined. */
function flawOf(watched: Watched, sentinel: SentinelView, replica: Seen): Finding | undefined {
  const facts = at(watched.servers, replica.place)?.facts;
  const start = `Replica ${addressText(replica.place)} cannot be promoted`;
  const unfit = (reason: string, ...remedies: RemedyFor<"unfit-replica">[]): Finding =>
    finding("unfit-replica", [replica], "possible", `${start}: ${reason}.`, ...remedies);
  if (replica.contact !== "good" || replica.id === "")
    return unfit("the sentinels get no answer from it");
  if (replica.id === sentinel.primary.id)
    return unfit(
      "it is the primary under another address",
      remedy("reset-sentinels", { group: watched.name }),
    );
  if (facts?.role === "primary") {
    const text = `${start}: it is a primary itself.`;
    return finding("two-primaries", [replica], "possible", text, remedy("await-demotion"));
  }
  if (facts?.isLoading) return unfit("it is loading its data");
  if (replica.priority === 0)
    return unfit("its replica-priority is 0", remedy("raise-priority"), remedy("keep-setting"));
  const limitMs = LINK_DOWN_FACTOR * sentinel.downAfterMs + sentinel.primary.downMs;
  if (replica.linkDownMs <= limitMs) return undefined;
  const downTime = exactDurationText(replica.linkDownMs, 1000);
  return unfit(
    `its link has been down for ${downTime}, and the limit is ${exactDurationText(limitMs, 1000)}`,
    remedy("read-replica-log"),
  );
}

function bestFirst(left: Seen, right: Seen): number {
  return (
    left.priority - right.priority || right.offset - left.offset || (left.id < right.id ? -1 : 1)
  );
}

/** Any of the `leaders` may be elected. One that finds no replica gives up, and another tries later. */
export function chooseReplica(watched: Watched, leaders: readonly SentinelView[]): Choice {
  const views = leaders.flatMap((sentinel) =>
    sentinel.replicas.map((seen) => {
      const replica = refreshed(watched, seen);
      return { ...replica, flaw: flawOf(watched, sentinel, replica) };
    }),
  );
  const fit = distinct(views.filter(({ flaw }) => flaw === undefined)).sort(bestFirst);
  // A sentinel that reaches the replica knows the better reason.
  const unfit = distinct(
    views
      .filter(({ place }) => at(fit, place) === undefined)
      .sort((left, right) => Number(left.contact === "good") - Number(right.contact === "good")),
  );
  const [best] = fit;
  const findings = [
    ...(best === undefined ? [lackOfReplicas(watched, unfit.length)] : []),
    ...unfit.flatMap(({ flaw }) => flaw ?? []),
    ...fit.flatMap((replica) => judgeData(watched, replica, replica === best, leaders[0]!.primary)),
  ];
  const rivals = fit.filter(
    (each) => each === best || (each.priority === best!.priority && each.isLinkUp),
  );
  return { candidates: rivals.map(({ place }) => place), findings };
}

function lackOfReplicas(watched: Watched, knownCount: number): Finding {
  if (knownCount > 0)
    return finding(
      "no-replica",
      [watched.sentinels[0]!.primary],
      "prevented",
      "No replica can be promoted.",
    );
  const { place } = watched.sentinels[0]!.primary;
  const hasSome = (at(watched.servers, place)?.facts.replication.replicaCount ?? 0) > 0;
  const advice = hasSome
    ? remedy("await-discovery")
    : remedy("start-first-replica", { host: place.host, port: place.port });
  return finding("no-replica", [{ place }], "prevented", "The sentinels know no replica.", advice);
}

/** The sentinels ignore all of this when they choose. */
function judgeData(
  { servers }: Watched,
  replica: Seen,
  isChosen: boolean,
  primary: Seen,
): Finding[] {
  const that = `Replica ${addressText(replica.place)}`;
  const wait = remedy("read-replica-log");
  const loss = (text: string, advice: RemedyFor<"wrong-data">): Finding[] =>
    isChosen
      ? [
          finding(
            "wrong-data",
            [replica],
            "prevented",
            `${text} The sentinels would promote it anyway.`,
            advice,
          ),
        ]
      : [finding("wrong-data", [replica], "possible", text, advice)];
  if (replica.linkDownMs < 0)
    return loss(`${that} has had no link since its start, so it has old data or none.`, wait);
  const [own, wanted] = [replica, primary].map(({ place }) => at(servers, place)?.facts);
  if (
    own?.link?.state === "up" &&
    wanted?.role === "primary" &&
    own.replication.id !== wanted.replication.id
  ) {
    const advice = remedy("follow-primary", { host: primary.place.host, port: primary.place.port });
    return loss(
      `${that} has the data of ${own.replication.source}, not that of the primary.`,
      advice,
    );
  }
  if (replica.isLinkUp || primary.contact === "silent") return [];
  const downTime = durationText(replica.linkDownMs / 1000);
  const text = `${that} has had no link for ${downTime}, and lacks the writes since then.`;
  return [finding("link-down", [replica], "possible", text, wait)];
}
