/** Health rules that report a site's keeper as silent or paused. */

import { listed } from "../../base/text/format.ts";
import { remedy } from "../../health/remedy.ts";
import type { Fleet } from "../fleet.ts";
import { isUnkept, keepingOf, pausesKeeper } from "../keeper.ts";
import { about, type Finding, isDown, machinesOf, namesOf } from "./finding.ts";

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
  return findings;
}
