/** The answer of `atoll sentinel check`, as a pure function of the facts, and its text. */

import { fromByteText, toByteText } from "../../base/bytes/bytes.ts";
import { addressText } from "../../base/net/address.ts";
import { logText } from "../../base/text/printable.ts";
import { distinct, type Facts, type Finding, listed, type Place } from "./facts.ts";
import { chooseReplica } from "./judge-replicas.ts";
import { electable, judgeSentinels } from "./judge-sentinels.ts";
import { judgeServers } from "./judge-servers.ts";

export interface FailoverOutlook {
  /** Whether a failover would succeed. It is never `yes` while something is unchecked. */
  readonly answer: "yes" | "no" | "unknown";
  readonly candidates: readonly Place[];
  /** The worst first. */
  readonly findings: readonly Finding[];
}

const headings = { problem: "Problem", warning: "Warning", unchecked: "Not checked" } as const;

/** `facts` has at least one sentinel. */
export function judge(facts: Facts): FailoverOutlook {
  const leaders = electable(facts);
  // Without a leader, the user still wants to know what else is wrong.
  const { candidates, findings } = chooseReplica(
    facts,
    leaders.length > 0 ? leaders : facts.sentinels,
  );
  const all = [...judgeSentinels(facts), ...findings, ...judgeServers(facts, candidates)];
  const levels = Map.groupBy(
    new Map(all.map((each) => [each.text, each])).values(),
    ({ level }) => level,
  );
  return {
    answer: levels.has("problem") ? "no" : levels.has("unchecked") ? "unknown" : "yes",
    candidates,
    findings: (["problem", "warning", "unchecked"] as const).flatMap(
      (level) => levels.get(level) ?? [],
    ),
  };
}

export function describeVerdict(
  facts: Facts,
  { answer, candidates, findings }: FailoverOutlook,
): string {
  const { name, sentinels, unaskedSentinels } = facts;
  const { primary, quorum } = sentinels[0]!;
  const replicaCount = distinct(sentinels.flatMap(({ replicas }) => replicas)).length;
  const [best, ...others] = candidates.map((place) => addressText(place));
  const rivals =
    others.length === 0 ? "" : `, unless ${listed(others, "or")} has more of the data by then`;
  const choice = `It would promote ${best}${rivals}.`;
  const answers = {
    yes: [
      `A failover would succeed now${findings.length > 0 ? ", but see the warnings" : ""}.`,
      choice,
    ],
    no: ["A failover would NOT succeed now."],
    unknown: [
      "It is not known whether a failover would succeed: not everything could be checked.",
      choice,
    ],
  };
  const lines = [
    `${name}: primary ${addressText(primary.place)}, ${counted(replicaCount, "replica")}, ` +
      `${counted(sentinels.length + unaskedSentinels.length, "sentinel")}, quorum ${quorum}`,
    ...answers[answer],
    // Findings in a row share their advice.
    ...findings.flatMap(({ level, text, advice }, index) => [
      ...(advice === findings[index - 1]?.advice ? [] : [""]),
      `${headings[level]}: ${text}`,
      ...(advice === "" || advice === findings[index + 1]?.advice ? [] : [`  ${advice}`]),
    ]),
  ];
  return lines.map((line) => `${oneLine(line)}\n`).join("");
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Names and errors come from servers. They must not steer a terminal, or add a line to a report. */
export function oneLine(text: string): string {
  return fromByteText(logText(toByteText(text)));
}
