/** Turns a site's health verdict into findings. The site's boxes compute that verdict, and these rules pass it on. */

import { remedy } from "../../health/remedy.ts";
import { advisesRecovery, type Health, healthFrom, withoutRecovery } from "../../health/site.ts";
import type { Fleet } from "../fleet.ts";
import { servesOnOtherSide } from "./durable.ts";
import { about, type Finding, isDown } from "./finding.ts";

const headlines = {
  "at-risk": { severity: "warning", text: "The site is at risk." },
  down: { severity: "bad", text: "The site is down." },
} as const;

/**
 * A box that is cut off cannot know that the other boxes serve, so it names a recovery among its remedies. A tool that
 * sees them serve leaves that remedy out. The verdict and its causes stay the same.
 */
export function withoutNeedlessRecovery(fleet: Fleet | undefined, health: Health): Health {
  if (fleet === undefined || !advisesRecovery(health.causes) || !servesOnOtherSide(fleet))
    return health;
  return { ...health, ...healthFrom(health.level, health.causes.map(withoutRecovery)) };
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
