/**
 * The output of `atoll status --json`. Programs read it, so fields may only be added. docs/reference/status.md
 * describes them.
 */

import { adviceOf } from "../../deployment/findings/finding.ts";
import type { SlotRanges } from "../../deployment/fleet.ts";
import type { Judgement } from "../../deployment/judge.ts";
import { type Cause, shownCause } from "../../health/cause.ts";
import { shownRemedy } from "../../health/remedy.ts";

export interface StatusDocument extends Judgement {
  readonly deployment: "server" | "replication" | "sentinel" | "cluster" | "site" | null;
  readonly recoverable: boolean;
  readonly notes?: readonly Cause[] | undefined;
  readonly nodes: readonly NodeRow[];
}

export interface NodeRow {
  readonly address: string;
  readonly id: string | null;
  readonly role: "primary" | "replica" | "witness" | "sentinel" | null;
  readonly primary: string | null;
  readonly group: string | null;
  readonly slots: SlotRanges;
  readonly link: "up" | "down" | "synchronizing" | null;
  readonly keys: number | null;
  readonly version: string | null;
  readonly problem: string | null;
}

export function statusJson(document: StatusDocument): string {
  const findings = document.findings.map((finding) => ({
    code: finding.code,
    severity: finding.severity,
    text: finding.reason ? `${finding.text.slice(0, -1)}: ${finding.reason}.` : finding.text,
    advice: adviceOf(finding),
    remedies: finding.remedies.map(shownRemedy),
    nodes: finding.nodes,
  }));
  const causes = document.findings.flatMap(({ causes = [] }) => causes.map(shownCause));
  const notes = (document.notes ?? []).map(shownCause);
  // A terminal would obey these control characters, which JSON leaves as they are.
  return JSON.stringify({ ...document, findings, causes, notes }).replace(
    /[\x7f-\x9f]/g,
    (found) => `\\u00${found.charCodeAt(0).toString(16)}`,
  );
}
