/** Turns a site's health verdict into findings. The site's boxes compute that verdict, and these rules pass it on. */

import { usualCause } from "../../health/cause.ts";
import { remedy } from "../../health/remedy.ts";
import { advisesRecovery, type Health, healthFrom, withoutRecovery } from "../../health/site.ts";
import type { Fleet } from "../fleet.ts";
import { keepingOf } from "../keeper.ts";
import { isolatedPrimary, mayServeElsewhere } from "./durable.ts";
import { about, type Finding, isDown, isGivenUp, ownersOf } from "./finding.ts";

const headlines = {
  "at-risk": { severity: "warning", text: "The site is at risk." },
  down: { severity: "bad", text: "The site is down." },
} as const;

/**
 * Returns undefined outside of a site. While no box process runs, the nodes repeat an old verdict, which cannot know of
 * an outage.
 */
export function siteHealthOf(fleet: Fleet): Health | undefined {
  const keeping = keepingOf(fleet);
  if (keeping?.state !== "absent" || keeping.health?.level !== "at-risk") return keeping?.health;
  if (!fleet.cluster?.isDown && !ownersOf(fleet).some(isGivenUp)) return keeping.health;
  return healthFrom("down", [usualCause("boxes-absent", {})]);
}

/** Corrects the keeper's verdict by what the nodes say now. */
export function correctedHealth(fleet: Fleet, health: Health): Health {
  const { level, causes } = health;
  if (advisesRecovery(causes) && mayServeElsewhere(fleet))
    return { ...health, ...healthFrom(level, causes.map(withoutRecovery)) };
  // The keeper believes a durable primary that reports no trouble. Asking its replicas can show that the site is down.
  const isolated = level === "down" ? undefined : isolatedPrimary(fleet);
  if (isolated === undefined) return health;
  const isolation = usualCause("durable-isolated", { subject: isolated.label });
  return { ...health, ...healthFrom("down", [isolation, ...causes]) };
}

/** Returns no finding for a healthy site. */
export function siteVerdict(
  { level, reason, causes }: Health,
  nodes: readonly string[],
): Finding[] {
  if (level === "healthy") return [];
  return [{ ...headlines[level], code: `site-${level}`, remedies: [], reason, causes, nodes }];
}

export function lostNodes(fleet: Fleet): Finding[] {
  return about(fleet.nodes.filter(isDown), "warning", "lost-nodes", ({ names, pick }) => [
    `${names} ${pick("does", "do")} not answer.`,
    remedy("return-or-leave"),
  ]);
}
