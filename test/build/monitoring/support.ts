/** The shipped rules and the dashboard for Grafana, parsed. */
import { test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../build/tools.ts";
import { standIn } from "../../support/run/needs.ts";

export interface Rule {
  alert: string;
  expr: string;
  for?: string;
  labels: { severity: string };
  annotations: { summary: string; description: string };
}

export interface Panel {
  id: number;
  type: string;
  title: string;
  gridPos: { x: number; y: number; w: number; h: number };
  datasource?: { uid: string };
  fieldConfig?: { defaults: { unit?: string } };
  targets?: { expr: string; legendFormat?: string }[];
  panels?: Panel[];
}

export const rulesPath = join(root, "build/monitoring/alerts.yml");
export const rulesText = readFileSync(rulesPath, "utf8");
const { groups } = Bun.YAML.parse(rulesText) as { groups: { rules: Rule[] }[] };
export const rules = groups.flatMap((group) => group.rules);

export const grafana: { panels: Panel[]; templating: { list: { name: string; query: string }[] } } =
  JSON.parse(readFileSync(join(root, "build/monitoring/grafana.json"), "utf8"));
/** With the rows, and with the panels of those that are folded. */
export const panels = grafana.panels.flatMap((panel) => [panel, ...(panel.panels ?? [])]);
export const targets = panels.flatMap((panel) => panel.targets ?? []);

export function testWithPrometheus(name: string, body: () => Promise<void>, timeoutMs?: number) {
  if (Bun.which("prometheus") && Bun.which("promtool")) test(name, body, timeoutMs);
  else standIn(name, "no prometheus and promtool here; Debian's package prometheus has both");
}
