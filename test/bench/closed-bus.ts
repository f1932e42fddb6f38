/**
 * The processor time of an idle cluster of six nodes, with and without a secret. Both clusters run at the same time, so
 * the machine disturbs both alike. Each round starts new ones, because the rhythm of their pings is a matter of chance.
 */
import { newSecretText } from "../../src/secret/secret.ts";
import { TestCluster } from "../support/cluster/cluster.ts";
import { SecretFiles } from "../support/cluster/secrets.ts";
import { elapse } from "../support/run/time.ts";
import { progress, say } from "./pair.ts";
import { median, table, times, verdict } from "./report.ts";
import { cpuMsOf } from "./server.ts";

const RATIO_MAX = 1.05;
const NODE_TIMEOUT_MS = 15_000;
/** A cluster sends fewer pings when nothing has changed for a node timeout. */
const SETTLE_MS = 2 * NODE_TIMEOUT_MS;
const WATCH_MS = 60_000;

function cpuMs({ members }: TestCluster): number {
  return members.reduce((sum, { pid }) => sum + cpuMsOf(pid), 0);
}

/** Returns the percent of a core for each list of arguments. */
async function round(argumentLists: readonly string[][]): Promise<number[]> {
  const clusters: TestCluster[] = [];
  try {
    for (const args of argumentLists) {
      const kinds = new Array<"atoll">(6).fill("atoll");
      const cluster = await TestCluster.start({ kinds, args, nodeTimeoutMs: NODE_TIMEOUT_MS });
      clusters.push(cluster);
      await cluster.form(3);
    }
    await elapse(SETTLE_MS);
    const before = clusters.map(cpuMs);
    await elapse(WATCH_MS);
    return clusters.map((cluster, at) => ((cpuMs(cluster) - before[at]) / WATCH_MS) * 100);
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

export async function measureClosedBus({ rounds }: { readonly rounds: number }): Promise<void> {
  const files = new SecretFiles();
  const rows = [["round", "open", "closed", "ratio", "bar"]];
  const ratios: number[] = [];
  try {
    const secret = files.argumentsFor("site", newSecretText());
    for (let count = 1; count <= rounds; count++) {
      progress(`closed bus: round ${count} of ${rounds}`);
      // The cluster that starts first has had longer to settle.
      const [open, closed] =
        count % 2 === 1 ? await round([[], secret]) : (await round([secret, []])).reverse();
      ratios.push(closed / open);
      rows.push([String(count), open.toFixed(3), closed.toFixed(3), times(closed / open), ""]);
    }
  } finally {
    files.remove();
  }
  progress("");
  const ratio = median(ratios);
  rows.push(["median", "", "", times(ratio), verdict(ratio <= RATIO_MAX, `<= ${RATIO_MAX}`)]);
  say("\nSix idle nodes together, % of a core\n");
  say(table(rows));
}
