/** Formats the report that `atoll sentinel check` prints. */

import { addressText } from "../../base/net/address.ts";
import { counted } from "../../base/text/format.ts";
import { adviceOf } from "../../deployment/findings/finding.ts";
import type { FailoverOutlook } from "../../deployment/findings/sentinel/outlook.ts";
import { allListed } from "../../deployment/findings/sentinel/watched.ts";
import { distinct, type Group } from "../../deployment/groups.ts";
import { oneLine } from "../../terminal/visible.ts";

const headings = { prevented: "Problem", possible: "Warning", unknown: "Not checked" } as const;

export function describeOutlook(
  { name, views, unasked }: Group,
  { answer, candidates, findings }: FailoverOutlook,
): string {
  const { primary, quorum } = views[0]!;
  const replicaCount = distinct(views.flatMap(({ replicas }) => replicas)).length;
  const [best, ...others] = candidates.map((place) => addressText(place));
  const rivals =
    others.length === 0 ? "" : `, unless ${allListed(others, "or")} has more of the data by then`;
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
  const advice = findings.map(adviceOf);
  const lines = [
    `${name}: primary ${addressText(primary.place)}, ${counted(replicaCount, "replica")}, ` +
      `${counted(views.length + unasked.length, "sentinel")}, quorum ${quorum}`,
    ...answers[answer],
    // Findings in a row share their advice.
    ...findings.flatMap(({ failover = "possible", text }, index) => [
      ...(advice[index] === advice[index - 1] ? [] : [""]),
      `${headings[failover]}: ${text}`,
      ...(advice[index] === "" || advice[index] === advice[index + 1]
        ? []
        : [`  ${advice[index]}`]),
    ]),
  ];
  return lines.map((line) => `${oneLine(line)}\n`).join("");
}
