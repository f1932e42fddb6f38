/** A real Prometheus with the shipped alert rules, which fire without their wait. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";

export function startPrometheus(
  port: number,
  directory: string,
  rulesText: string,
  targets: string[],
) {
  // The rule for a silent site has its wait in an offset.
  const rules = rulesText.replace(/^ +for: .*\n/gm, "").replace("[5m] offset 10m", "[5m]");
  writeFileSync(join(directory, "alerts.yml"), rules);
  const settings = {
    global: { scrape_interval: "1s", evaluation_interval: "500ms" },
    rule_files: ["alerts.yml"],
    scrape_configs: [{ job_name: "cache", static_configs: [{ targets }] }],
  };
  writeFileSync(join(directory, "prometheus.yml"), JSON.stringify(settings));
  const options = [
    `--config.file=${join(directory, "prometheus.yml")}`,
    `--storage.tsdb.path=${join(directory, "data")}`,
    `--web.listen-address=127.0.0.1:${port}`,
  ];
  return Bun.spawn(["prometheus", ...options], { stdout: "ignore", stderr: "ignore" });
}
