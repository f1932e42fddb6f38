/**
 * Switches a site between durable and asynchronous writes while it serves. A site becomes durable by
 * itself, unless the operator has chosen otherwise. `atoll durable` switches it in both directions.
 *
 * 1. A switch is granted only while all boxes and nodes answer, and have finished the previous one. So no node keeps
 *    the votes and positions of one time in durable mode into the next.
 * 2. The primaries change last. A durable primary needs voters that are in its mode, and a durable replica takes a
 *    primary without that mode for failed.
 * 3. No slots move meanwhile, because the two modes hand them over in different ways.
 */
import { choosesAsynchronous } from "../base/redis/asynchronous-settings.ts";
import { modeSwitchRelease } from "../base/version.ts";
import type { SiteInstructions } from "../resp/site-instructions.ts";
import { decide } from "./decide.ts";
import {
  allowsDefault,
  defaultMode,
  hasMode,
  hasStalledData,
  NEEDS_LOG,
  NEEDS_UPGRADE,
} from "./durable.ts";
import { staying } from "./membership.ts";
import { allMembersRun } from "./releases.ts";
import { isReshaping } from "./reshape/record.ts";
import { sizeOf } from "./shape.ts";
import { isNewerConfig } from "./shared-state.ts";
import type { Site } from "./site.ts";
import type { BoxNode, Survey } from "./survey.ts";

export const BECOMES_DURABLE =
  "From now on, the site confirms a write only when it is on disk. atoll durable --off ends that.";

export type ModeSwitch =
  | { readonly kind: "granted"; readonly site: Site }
  | { readonly kind: "refused"; readonly reason: string };

/**
 * Handles an operator's request, after which the default no longer applies. A request that repeats an earlier one is
 * granted, and changes nothing.
 */
export function requestMode(survey: Survey, site: Site, isDurable: boolean): ModeSwitch {
  const isSwitch = isDurable !== (site.isDurable === true);
  const wasChosen = site.isDurable ? !site.isDurableByDefault : site.modeVersion !== undefined;
  if (!isSwitch && wasChosen) return { kind: "granted", site };
  const obstacleOf = isDurable ? misfit : outage;
  const reason = switchProblem(survey, site) ?? (isSwitch ? obstacleOf(survey) : undefined);
  if (reason !== undefined) return { kind: "refused", reason };
  // Version 1 is left to `withFirstMode`, which another box may apply at the same time.
  const modeVersion = (site.modeVersion ?? 1) + 1;
  const mode = { isDurable: isDurable || undefined, isDurableByDefault: undefined, modeVersion };
  return { kind: "granted", site: { ...site, ...mode } };
}

function switchProblem(survey: Survey, site: Site): string | undefined {
  if (isReshaping(site)) return "the site is changing its shape; wait until that has finished";
  if (!survey.isComplete)
    return ["all boxes and nodes must answer", ...survey.absences()].join("; ");
  if (!allMembersRun(survey, modeSwitchRelease)) return NEEDS_UPGRADE;
  const late = survey.nodes.find((node) => !hasMode(node, site));
  if (late !== undefined)
    return `${late.shown} has not finished the previous switch; try again in a moment`;
  return mayMoveSlots(survey)
    ? "the site is still arranging its shards; try again when that has finished"
    : undefined;
}

/** Without the mode, any copy could take over a shard that waits for its best one, and overwrite the others. */
function outage(survey: Survey): string | undefined {
  if (survey.isServed && !hasStalledData(survey)) return undefined;
  return "a shard confirms no writes, and the switch could lose its data; end that first, as atoll status advises";
}

function misfit(survey: Survey): string | undefined {
  const { site, boxes, owners } = survey;
  const bare = boxes.find(({ report }) => [report, ...report.nodes].some((it) => it.lacksLog));
  if (bare !== undefined) return `${bare.shown} has appendonly no, but ${NEEDS_LOG}`;
  const ailing = boxes.find(({ report }) => report.diskTrouble !== undefined);
  if (ailing !== undefined) return `${ailing.shown} ${ailing.report.diskTrouble}`;
  const wantedCount = sizeOf(site.shape, staying(survey)).replicas;
  const hasReplicas = ({ id }: BoxNode): boolean =>
    survey.followersOf(id).filter(({ isSynchronized }) => isSynchronized).length >= wantedCount;
  const isReady = survey.isServed && owners.every(hasReplicas);
  return isReady ? undefined : "each shard needs a primary, with all its replicas current, first";
}

/** With several shards, any step of the keeper may lead to a move. */
function mayMoveSlots(survey: Survey): boolean {
  const { owners, nodes, boxes, site } = survey;
  if (nodes.some(({ isMoving }) => isMoving)) return true;
  if (owners.length === 1 && site.shape.shards === 1) return false;
  return decide(survey).kind === "task" || boxes.some(({ report }) => report.doing !== undefined);
}

/**
 * Returns the record of a site that gets its first `modeVersion` now, or undefined if nothing changes. That happens
 * when its upgrade is finished, or when a setting that ruled it out is gone.
 */
export function withFirstMode(survey: Survey, sharedText: string): Site | undefined {
  const { site, boxes, nodes } = survey;
  if (site.modeVersion !== undefined || !allMembersRun(survey, modeSwitchRelease)) return undefined;
  if (site.isDurable) return { ...site, modeVersion: 1 };
  if (!site.wasWhole || !allowsDefault(boxes.map(({ report }) => report))) return undefined;
  const isDeclined =
    nodes.some((node) => node.site.isAsynchronous) ||
    sharedText.split("\n").some((line) => {
      const [name = "", value = ""] = line.split(" ");
      return choosesAsynchronous(name, value);
    });
  // A box that has just restarted may not have the latest shared configuration yet.
  const isCurrent = boxes.every(({ report }) => !isNewerConfig(report.shared, survey.own.shared));
  if (isDeclined || !isCurrent || switchProblem(survey, site) || misfit(survey)) return undefined;
  return { ...site, ...defaultMode };
}

/** Returns the instructions that say in which mode this box's nodes are to be now. */
export function modeToTell(
  survey: Survey,
): Pick<SiteInstructions, "isDurable" | "primariesKeepMode"> {
  const { site, owners, nodes } = survey;
  // A box that was away may have missed a later switch. Its node would forget its votes if it left the mode.
  if (!site.isDurable && (site.modeVersion === undefined || !survey.isMajority())) return {};
  if (!site.isDurable && nodes.some(({ isMoving }) => isMoving)) return {};
  const haveOthersFollowed =
    survey.isMajority() && nodes.every((node) => owners.includes(node) || hasMode(node, site));
  const isWaiting = !haveOthersFollowed && owners.some((owner) => !hasMode(owner, site));
  return { isDurable: site.isDurable === true, primariesKeepMode: isWaiting || undefined };
}
