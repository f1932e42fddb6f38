/** The dashboard: what an open page costs, and how soon each view appears with many nodes and with many keys. */
import { besideRelease } from "../beside-release.ts";
import { KEYSPACE } from "../load.ts";
import { type Programs, progress, say } from "../pair.ts";
import { firstSightTable } from "./first-sight.ts";
import { BenchFleet, VIEWS } from "./fleet.ts";
import { openPageTable } from "./open-page.ts";
import { sitesTable } from "./sites.ts";

interface Plan {
  readonly rounds: number;
  readonly scale: number;
  /** Matches such names as "open: overview", "nodes: keys" and "keys: slots by owner". */
  readonly only: RegExp;
  readonly fleet: { readonly nodes: number; readonly keys: number };
}

const RECORDED_MS_PER_ROUND = 6000;

export async function measureDashboard(plan: Plan, programs: Programs): Promise<void> {
  if (Bun.which("chromium") === null) throw new Error("chromium is not installed");
  const viewsOf = (part: string) => VIEWS.filter(({ name }) => plan.only.test(`${part}: ${name}`));
  const report = (title: string, text: string): void => {
    progress("");
    say(`\n${title}\n${text}`);
  };
  if (viewsOf("open").length > 0) {
    const lengthMs = RECORDED_MS_PER_ROUND * plan.rounds * plan.scale;
    await using fleet = await BenchFleet.start(programs, 6, KEYSPACE);
    report(
      `A view that is opened and stays open for ${(lengthMs / 1000).toFixed(0)} s, with six nodes\n` +
        "(+-: two standard errors of the loss; node, others: added processor time, of one core, without load)",
      await openPageTable(
        fleet,
        viewsOf("open").filter(({ isPart }) => !isPart),
        lengthMs,
        programs,
      ),
    );
  }
  if (plan.only.test("sites"))
    report("A centre with 1000 sites", await sitesTable(programs, plan.fleet.keys, plan.rounds));
  for (const [part, nodes, keys] of [
    ["nodes", plan.fleet.nodes, KEYSPACE],
    ["keys", 6, plan.fleet.keys],
  ] as const) {
    if (viewsOf(part).length === 0) continue;
    const [text] = await besideRelease(programs, 1, async (each, note) => {
      await using fleet = await BenchFleet.start(each, nodes, keys);
      return await firstSightTable(fleet, viewsOf(part), plan.rounds, note);
    });
    report(
      `Until Chromium shows a view, without a cache, with ${nodes} nodes and ${keys} keys`,
      text,
    );
  }
}
