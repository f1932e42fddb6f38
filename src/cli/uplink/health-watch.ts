/** For `--send-health`: judges the uplink's own site as `atoll status HOST:PORT` does, and keeps that verdict fresh. */
import { atollVersion } from "../../base/version.ts";
import { keepingOf } from "../../deployment/keeper.ts";
import { isProblem } from "../../deployment/problem.ts";
import { keeperReasonCodes } from "../../deployment/sites/reasons.ts";
import { causesMax, type SiteHealth } from "../../deployment/sites/record.ts";
import type { DeploymentAccess } from "../../remote/deployment.ts";
import type { Servers } from "./servers.ts";

const everyMsMax = 60_000;
/** An older verdict is not sent. */
const ageMsMax = 2 * everyMsMax;

const unchecked: SiteHealth = { verdict: "at-risk", causes: ["unchecked"], release: atollVersion };

export class HealthWatch {
  private latest = { health: unchecked, atMs: -Infinity };
  /** When the check that is running has begun. */
  private begunMs: number | undefined;

  constructor(
    private readonly check: () => Promise<SiteHealth>,
    private readonly everyMs: number,
  ) {}

  /** Checks the site if that is due. */
  async refresh(nowMs: number): Promise<void> {
    const dueMs = this.latest.atMs + Math.min(this.everyMs, everyMsMax);
    if (this.begunMs !== undefined || nowMs < dueMs) return;
    this.begunMs = nowMs;
    this.latest = { health: await this.check().catch(() => unchecked), atMs: nowMs };
    this.begunMs = undefined;
  }

  /** There is no fresh verdict, as at the start or after an outage, but one is worth waiting for. */
  isPending(nowMs: number): boolean {
    return this.isStale(nowMs) && this.begunMs !== undefined && nowMs < this.begunMs + everyMsMax;
  }

  at(nowMs: number): SiteHealth {
    return this.isStale(nowMs) ? unchecked : this.latest.health;
  }

  private isStale(nowMs: number): boolean {
    return nowMs > this.latest.atMs + ageMsMax;
  }
}

/** Returns only codes, because the texts of findings have the addresses of nodes and the names of boxes. */
export async function judgeOwnSite(
  site: Servers,
  accessOf: () => DeploymentAccess,
): Promise<SiteHealth> {
  // Uplinks without the option do not spend memory on these modules.
  const { collectDeployment } = await import("../../remote/deployment.ts");
  const { judge, judgeUnasked } = await import("../../deployment/judge.ts");
  const { address } = site.openPeers[0] ?? site.primaries[0]!;
  const fleet = await collectDeployment(address, accessOf());
  if (!isProblem(fleet) && fleet.missingRight !== null) return { ...unchecked, causes: ["denied"] };
  const { verdict, findings } = isProblem(fleet) ? judgeUnasked("", fleet) : judge(fleet);
  const causes = findings
    .filter(({ severity }) => verdict !== "healthy" && severity !== "remark")
    .flatMap(({ code, reason }) => (reason === undefined ? code : keeperReasonCodes(reason)));
  return {
    verdict,
    causes: [...new Set(causes)].slice(0, causesMax),
    release: atollVersion,
    backupAgeSeconds: isProblem(fleet) ? undefined : keepingOf(fleet)?.backup?.ageSeconds,
  };
}
