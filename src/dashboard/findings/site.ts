/** The verdict on a site. The boxes compute it, and it replaces the findings that would judge the same. */

import type { Fleet } from "../fleet.ts";
import { keepingOf } from "../keeper.ts";
import { about, type Finding, isDown } from "./finding.ts";
import { returnOrLeave } from "./keeper.ts";

/** Whether all slots are served, and would be after one more failure. These rules do not know the boxes or their votes. */
const judgedKinds = [
  "no-majority",
  "no-slots",
  "uncovered",
  "cluster-down",
  "lost-alone",
  "lost-stuck",
  "lost-waiting",
  "silent-primary",
  "failed",
  "silent",
  "no-election",
  "crowded-votes",
  "no-replica",
  "keeper-waits",
  "durable-stalled",
  "durable-tight",
  "durable-lacking",
  "durable-cramped",
];

/** A verdict that is not healthy names the copies that matter. */
const copyKinds = ["link-down", "synchronizing"];

const headlines = {
  "at-risk": { severity: "warning", text: "The site is at risk." },
  down: { severity: "bad", text: "The site is down." },
} as const;

/** Puts the verdict first, unless it is "healthy". Without a verdict, it changes nothing. */
export function withVerdict(fleet: Fleet, findings: Finding[]): Finding[] {
  const health = keepingOf(fleet)?.health;
  if (health === undefined) return findings;
  const { level, reason } = health;
  // A site that is down has the cause and the command in its reason, and other advice could be wrong.
  const isReplaced = ({ kind, severity }: Finding): boolean =>
    judgedKinds.includes(kind) ||
    (level !== "healthy" && copyKinds.includes(kind)) ||
    (level === "down" && severity === "bad");
  const lost = level === "down" ? [] : fleet.nodes.filter(isDown);
  const rest = [
    ...findings.filter(({ severity }) => severity === "bad"),
    ...about(lost, "warning", "lost-nodes", ({ names, pick }) => [
      `${names} ${pick("does", "do")} not answer.`,
      returnOrLeave,
    ]),
    ...findings.filter(({ severity }) => severity !== "bad"),
  ].filter((finding) => !isReplaced(finding));
  if (level === "healthy") return rest;
  const nodes = findings
    .filter((finding) => isReplaced(finding) && finding.severity !== "remark")
    .flatMap((finding) => finding.nodes);
  return [{ ...headlines[level], kind: `site-${level}`, advice: "", reason, nodes }, ...rest];
}
