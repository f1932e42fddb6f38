/** The dashboard's start view: the deployment's health, its totals, its machines and nodes, and recent events. */

import type { JSX } from "preact";
import { machinesOf } from "../../../deployment/findings/finding.ts";
import type { Fleet } from "../../../deployment/fleet.ts";
import { judge } from "../../../deployment/judge.ts";
import { FleetActions } from "../actions/buttons.tsx";
import { useSurroundings } from "../data/hooks.ts";
import { hrefOf } from "../data/route.ts";
import { MayNot, ViewTitle } from "../parts/parts.tsx";
import { Approval } from "./approval.tsx";
import { Events } from "./events.tsx";
import { Machines } from "./machines.tsx";
import { Groups, Nodes, nodesAtAGlanceMax } from "./nodes.tsx";
import { Totals } from "./totals.tsx";
import { Verdict } from "./verdict.tsx";
import "./overview.css";

export function OverviewView(): JSX.Element {
  const { fleet } = useSurroundings();
  if (fleet.missingRight !== null) return <Forbidden right={fleet.missingRight} />;
  const findings = judge(fleet).findings;
  // Below a long list nobody would find them.
  const isLong = fleet.nodes.length > nodesAtAGlanceMax;
  const pair = (
    <div class="columns overview-pair">
      {machinesOf(fleet.nodes).length > 1 && <Machines />}
      <Events />
    </div>
  );
  return (
    <>
      <ViewTitle title="Overview" note={kindText(fleet)} tools={<FleetActions />} />
      <Approval />
      <Verdict findings={findings} />
      <Totals />
      {isLong && pair}
      {fleet.kind === "sentinel" ? <Groups /> : <Nodes findings={findings} />}
      {!isLong && pair}
    </>
  );
}

function kindText({ kind, nodes }: Fleet): string {
  if (kind === "servers") return nodes.length === 1 ? "Single server" : "Primary with replicas";
  return kind === "cluster" ? "Cluster" : "Sentinel";
}

function Forbidden({ right }: { right: string }): JSX.Element {
  const { mode } = useSurroundings().session;
  return (
    <>
      <ViewTitle title="Overview" />
      <div class="card">
        <MayNot see="the nodes" command={right}>
          <p class="overview-ways">
            {mode !== "sentinel" && <a href={hrefOf("keys")}>Browse the keys</a>}
            <a href={hrefOf("console")}>Open the console</a>
          </p>
        </MayNot>
      </div>
    </>
  );
}
