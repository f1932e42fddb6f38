/**
 * Health rules that report a site's keeper as silent, paused or waiting. This file also adapts the advice of other
 * findings for clusters that a keeper manages.
 */

import { listed } from "../../base/text/format.ts";
import { remedy } from "../../health/remedy.ts";
import type { Fleet } from "../fleet.ts";
import { isUnkept, keepingOf, pausesKeeper } from "../keeper.ts";
import {
  about,
  type Finding,
  type FindingCode,
  isDown,
  machinesOf,
  namesOf,
  type RemedyFor,
} from "./finding.ts";

export function idleKeeper(fleet: Fleet): Finding[] {
  const keeping = keepingOf(fleet);
  if (keeping === undefined) return [];
  const { state, nodes } = keeping;
  const unkept = nodes.filter(isUnkept);
  const pausing = nodes.filter(pausesKeeper);
  const machines = machinesOf(unkept);
  const [process, is] = machines.length > 1 ? ["processes", "are"] : ["process", "is"];
  const findings: Finding[] = about(unkept, "warning", "keeper-absent", () => [
    `The box ${process} on ${listed(machines) || "this machine"} ${is} not reporting: if a node there exits, ` +
      "it will not be restarted.",
    remedy("start-box-process"),
  ]);
  if (state === "paused") {
    const isNamed = pausing.length > 0 && pausing.length < nodes.length;
    const isSilent = pausing.length === 0 && fleet.nodes.some(isDown);
    findings.push({
      severity: "warning",
      code: "keeper-paused",
      text:
        `The keeper is paused${isNamed ? ` on ${namesOf(pausing)}` : ""}: after a failure, ` +
        "nothing restores replicas and primaries.",
      evidence: `Failovers still happen.${isSilent ? " The node that has paused it does not answer." : ""}`,
      remedies: [
        isSilent
          ? remedy("return-or-leave")
          : remedy("unpause-keeper", { nodes: isNamed ? namesOf(pausing) : "all nodes" }),
      ],
      nodes: isNamed ? pausing.map(({ address }) => address) : [],
    });
  }
  if (state === "waiting" && keeping.health === undefined)
    findings.push({
      severity: "remark",
      code: "keeper-waits",
      text: "The keeper is waiting.",
      remedies: [remedy("ask-keeper")],
      nodes: [],
    });
  return findings;
}

/** The usual advice would work against the keeper. */
const keeperRemedies: { readonly [Code in FindingCode]?: RemedyFor<Code> } = {
  "no-slots": remedy("ask-keeper"),
  uncovered: remedy("ask-keeper"),
  failed: remedy("return-or-leave"),
  silent: remedy("return-or-leave"),
  "no-replica": remedy("start-or-add-box"),
  "replica-beside": remedy("give-boxes-machines"),
  "crowded-votes": remedy("await-all-boxes"),
  "no-election": remedy("await-all-boxes"),
};

export function withKeeperAdvice(fleet: Fleet, findings: Finding[]): Finding[] {
  return keepingOf(fleet)?.isActive ? findings.map(withKeeperRemedy) : findings;
}

function withKeeperRemedy<Code extends FindingCode>(finding: Finding<Code>): Finding<Code> {
  const replacement: RemedyFor<Code> | undefined = keeperRemedies[finding.code];
  return replacement === undefined ? finding : { ...finding, remedies: [replacement] };
}
