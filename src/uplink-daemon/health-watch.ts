/**
 * Implements `--send-health`: periodically checks the health of the uplink's own site, as `atoll status HOST:PORT`
 * does, and caches the verdict for the status record.
 */

import { atollVersion } from "../base/version.ts";
import type { Finding } from "../deployment/findings/finding.ts";
import { keepingOf } from "../deployment/keeper.ts";
import { isProblem } from "../deployment/problem.ts";
import { causesMax, type SiteHealth } from "../deployment/sites/record.ts";
import { groupOf } from "../health/cause.ts";
import { sizeNoteOf } from "../health/site.ts";
import type { DeploymentAccess } from "../remote/deployment.ts";
import type { Servers } from "./servers.ts";

const everyMsMax = 60_000;
/** A verdict older than this is not sent. The site is reported as unchecked instead. */
const ageMsMax = 2 * everyMsMax;

const unchecked: SiteHealth = { verdict: "at-risk", causes: ["unchecked"], release: atollVersion };

export class HealthWatch {
  private latest = { health: unchecked, atMs: -Infinity };
  /** The start time of the running check, or undefined if none is running. */
  private begunMs: number | undefined;

  constructor(
    private readonly check: () => Promise<SiteHealth>,
    private readonly everyMs: number,
  ) {}

  /** Checks the site's health if the next check is due. */
  async refresh(nowMs: number): Promise<void> {
    const dueMs = this.latest.atMs + Math.min(this.everyMs, everyMsMax);
    if (this.begunMs !== undefined || nowMs < dueMs) return;
    this.begunMs = nowMs;
    this.latest = { health: await this.check().catch(() => unchecked), atMs: nowMs };
    this.begunMs = undefined;
  }

  /**
   * Whether the caller should wait for a running check because there is no recent verdict, as at startup or after an
   * outage.
   */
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

/**
 * Checks the site's health. Causes are returned only as codes, because the full messages would reveal node addresses
 * and box names to the centre.
 */
export async function judgeOwnSite(
  site: Servers,
  accessOf: () => DeploymentAccess,
): Promise<SiteHealth> {
  // Imported lazily, so that uplinks without `--send-health` do not spend memory on these modules.
  const { collectDeployment } = await import("../remote/deployment.ts");
  const { judge, judgeUnasked } = await import("../deployment/judge.ts");
  const { address } = site.openPeers[0] ?? site.primaries[0]!;
  const fleet = await collectDeployment(address, accessOf());
  if (!isProblem(fleet) && fleet.missingRight !== null) return { ...unchecked, causes: ["denied"] };
  const { verdict, findings } = isProblem(fleet) ? judgeUnasked("", fleet) : judge(fleet);
  return {
    verdict,
    causes: codesOf(findings),
    small: isProblem(fleet) ? undefined : sizeNoteOf(keepingOf(fleet)?.health)?.code,
    release: atollVersion,
    backupAgeSeconds: isProblem(fleet) ? undefined : keepingOf(fleet)?.backup?.ageSeconds,
  };
}

/** The verdict plays no part here, because a site of boxes can be healthy and still have warnings. */
export function codesOf(findings: readonly Finding[]): string[] {
  const codes = findings
    .filter(({ severity }) => severity !== "remark")
    .flatMap(({ code, reason, causes = [] }) =>
      reason === undefined ? code : causes.map(groupOf),
    );
  return [...new Set(codes)].slice(0, causesMax);
}
