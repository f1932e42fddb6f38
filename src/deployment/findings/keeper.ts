/**
 * Health rules that report a site's keeper as silent, paused or waiting. This file also adapts the advice of other
 * findings for clusters that a keeper manages.
 */

import { listed } from "../../base/text/format.ts";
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
  const findings = about(unkept, "warning", "keeper-absent", () => [
    `The box ${process} on ${listed(machines) || "this machine"} ${is} not reporting: if a node there exits, it will not be restarted.`,
    "Read the box's log, and start `atoll up --join` there again.",
  ]);
  if (state === "paused") {
    const isNamed = pausing.length > 0 && pausing.length < nodes.length;
    const remedy =
      pausing.length === 0 && fleet.nodes.some(isDown)
        ? "The node that has paused it does not answer: start its box, or remove that box with `atoll leave --box NAME`."
        : `To resume, set \`cluster-keeper-paused no\` ${isNamed ? "there" : "on all nodes"}.`;
    findings.push({
      severity: "warning",
      code: "keeper-paused",
      text: `The keeper is paused${isNamed ? ` on ${namesOf(pausing)}` : ""}: after a failure, nothing restores replicas and primaries.`,
      advice: `Failovers still happen. ${remedy}`,
      nodes: isNamed ? pausing.map(({ address }) => address) : [],
    });
  }
  if (state === "waiting" && keeping.health === undefined)
    findings.push({
      severity: "remark",
      code: "keeper-waits",
      text: "The keeper is waiting.",
      advice: "If this persists, `atoll status` on a box shows what each box reports.",
      nodes: [],
    });
  return findings;
}

export const returnOrLeave =
  "Start the box again, or check the network. If it is gone for good, run `atoll leave --box NAME` on another box.";
const founding = "The keeper assigns the slots. `atoll status` on a box shows what it waits for.";

/** The usual advice would work against the keeper. */
const adviceByCode: Partial<Record<Finding["code"], string>> = {
  "no-slots": founding,
  uncovered: founding,
  failed: returnOrLeave,
  silent: returnOrLeave,
  "no-replica": "Start the boxes that are down, or add a box. The keeper places the replicas.",
  "replica-beside":
    "The keeper keeps a primary and its replicas on different boxes. Give each box a machine of its own.",
  "crowded-votes":
    "The keeper spreads the primaries when all boxes answer. With only two boxes, add one with `--witness`.",
  "no-election": "Add another box, either with data or with `--witness`.",
};

export function withKeeperAdvice(fleet: Fleet, findings: Finding[]): Finding[] {
  if (!keepingOf(fleet)?.isActive) return findings;
  return findings.map((finding) => ({
    ...finding,
    advice: adviceByCode[finding.code] ?? finding.advice,
  }));
}
