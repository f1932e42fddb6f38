/** The form of the dashboard for Grafana. `monitoring.servers.slow.test.ts` runs its queries. */
import { expect, test } from "bun:test";
import { grafana, panels, targets } from "./support.ts";

const charts = panels.filter(({ type }) => type !== "row");

test("each panel follows the variables, so that the file needs no import step", () => {
  expect(grafana.templating.list.map(({ name }) => name)).toEqual([
    "datasource",
    "job",
    "instance",
  ]);
  for (const { datasource } of charts) expect(datasource?.uid).toMatch(/^\$\{datasource\}$/);
  for (const { expr } of targets) {
    expect(expr).not.toMatch(
      /\b(?:up|(?:redis|atoll)_(?!mode)\w+)\b(?!\{job="\$job", instance=~"\$instance")/,
    );
  }
});

test("panels have their own ids and places, and curves have units", () => {
  expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length);
  const cells = panels.flatMap(({ gridPos: { x, y, w, h } }) => {
    expect(x + w).toBeLessThanOrEqual(24);
    return Array.from({ length: w * h }, (_, at) => (y + Math.floor(at / w)) * 24 + x + (at % w));
  });
  expect(new Set(cells).size).toBe(cells.length);
  for (const { type, fieldConfig, targets = [] } of charts) {
    if (type === "table") continue;
    expect(fieldConfig?.defaults.unit).toBeString();
    if (targets.some(({ expr }) => /rate\(\w+_bytes_total/.test(expr)))
      expect(fieldConfig?.defaults.unit).toBe("Bps");
  }
});
