/**
 * Predicts whether the sentinels could replace a primary if it failed now. `atoll sentinel check` prints the result,
 * and `judge.ts` includes its findings.
 */

import { VOTERS_MIN } from "../../../base/redis/votes.ts";
import { listed } from "../../../base/text/format.ts";
import { remedy } from "../../../health/remedy.ts";
import type { Fleet } from "../../fleet.ts";
import type { Group, Place } from "../../groups.ts";
import { about, type Finding } from "../finding.ts";
import { chooseReplica } from "./replicas.ts";
import { electable, judgeSentinels } from "./sentinels.ts";
import { judgeServers } from "./servers.ts";
import { watchedOf } from "./watched.ts";

export interface FailoverOutlook {
  /** Whether a failover would succeed. It is never `yes` while something is unchecked. */
  readonly answer: "yes" | "no" | "unknown";
  readonly candidates: readonly Place[];
  /** Those that prevent the failover come first. */
  readonly findings: readonly Finding[];
}

export function failoverOutlook(fleet: Fleet, group: Group): FailoverOutlook {
  const watched = watchedOf(fleet, group);
  const leaders = electable(watched);
  // Without a leader, the user still wants to know what else is wrong.
  const { candidates, findings } = chooseReplica(
    watched,
    leaders.length > 0 ? leaders : watched.sentinels,
  );
  const all = [...judgeSentinels(watched), ...findings, ...judgeServers(watched, candidates)];
  const unique = new Map(all.map((each) => [each.text, each]));
  const having = (effect: Finding["failover"]): Finding[] =>
    [...unique.values()].filter(({ failover }) => failover === effect);
  const obstacles = having("prevented");
  const gaps = having("unknown");
  return {
    answer: obstacles.length > 0 ? "no" : gaps.length > 0 ? "unknown" : "yes",
    candidates,
    findings: [...obstacles, ...having("possible"), ...gaps],
  };
}

/** Groups mostly share their sentinels, so equal findings become one that names its groups. */
export function monitoring(fleet: Fleet): Finding[] {
  const { groups, nodes } = fleet;
  const all = groups.flatMap((group) =>
    failoverOutlook(fleet, group).findings.map((finding) => ({ finding, name: group.name })),
  );
  const merged = [...Map.groupBy(all, ({ finding }) => finding.text)].map(([text, equal]) => ({
    ...equal[0]!.finding,
    text: groups.length === 1 ? text : `${listed(equal.map(({ name }) => name))}: ${text}`,
    nodes: [...new Set(equal.flatMap(({ finding }) => finding.nodes))],
  }));
  const few = groups.filter(({ sentinels }) => sentinels.length < VOTERS_MIN);
  const primaries = nodes.filter(({ address }) => few.some(({ primary }) => primary === address));
  return [
    ...merged,
    ...about(primaries, "remark", "few-sentinels", () => [
      `Fewer than three sentinels monitor ${listed(few.map(({ name }) => name))}: if one of them fails, ` +
        "no failover is possible.",
      remedy("spread-sentinels"),
    ]),
    ...about(groups.length === 0 && fleet.isThorough ? nodes : [], "bad", "no-groups", () => [
      "This sentinel monitors nothing, so it cannot direct clients to a primary.",
      remedy("monitor-primary", { group: "GROUP" }),
      remedy("set-auth-pass", { group: "GROUP" }),
    ]),
  ];
}
