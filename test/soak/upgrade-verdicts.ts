/** While a site is being upgraded, checks that the boxes and the tools of both releases report the same trouble. */
import { untilStatus } from "../servers/site/scenarios.ts";
import { ownersOf, type TestSite } from "../support/site/site.ts";

const troubles = [
  {
    begin: "CONFIG SET maxmemory-policy volatile-ttl",
    end: "CONFIG SET maxmemory-policy noeviction",
    line: /^at risk: .*differs from \S+ in maxmemory-policy/m,
    verdict: "at-risk",
    code: "settings-differ",
  },
  {
    begin: "CLIENT PAUSE 600000 WRITE",
    end: "CLIENT UNPAUSE",
    line: /^down: .*CLIENT PAUSE/m,
    verdict: "down",
    code: "refuses-pause",
  },
];

export async function checkMixedVerdicts(site: TestSite, oldExecutable: string): Promise<void> {
  for (const { begin, end, line, verdict, code } of troubles) {
    const [{ node }] = ownersOf(await site.untilHealthy());
    await node.must(...begin.split(" "));
    for (const box of site.running) {
      for (const program of [oldExecutable, undefined]) {
        box.program = program;
        await untilStatus(box, line);
      }
      for (const where of [[], [box.nodes[0].address, "-a", box.password]]) {
        const { text } = await box.run("status", ...where, "--json");
        const report = JSON.parse(text);
        if (report.verdict !== verdict || !report.causes.some((cause) => cause.code === code))
          throw new Error(`${box.name} does not report ${code}: ${text}`);
      }
    }
    await node.must(...end.split(" "));
  }
  await site.untilHealthy();
}
