/** Reads the state of a change of shape from the site's record. `stages.ts` advances it. */

import { shapeFlaw, shapeText } from "../shape.ts";
import type { Member, Shape, Site } from "../site.ts";

export function isReshaping({ reshaping }: Site): boolean {
  return reshaping !== undefined && reshaping.stage !== "done";
}

/** Returns the shape that the site will have in the end. During a change, `site.shape` is that of the present stage. */
export function targetShape({ reshaping, shape }: Site): Shape {
  return reshaping === undefined || reshaping.stage === "done" ? shape : reshaping.target;
}

/** Returns why an existing site could not carry on with just these boxes. */
export function siteFlaw(
  site: Site,
  boxes: readonly Pick<Member, "isWitness">[],
): string | undefined {
  return shapeFlaw(targetShape(site), boxes, site.reshaping !== undefined);
}

/** Returns a line for the log of a box whose `--shards` or `--replicas` no longer describe its site. */
export function outdatedOptionsText(site: Site, given: Shape): string | undefined {
  const target = targetShape(site);
  const { shards = target.shards, replicas = target.replicas } = given;
  if (site.reshaping === undefined || (shards === target.shards && replicas === target.replicas))
    return undefined;
  return `This box ignores its options ${shapeText(given)}, because atoll reshape has chosen ${shapeText(target)}.`;
}
