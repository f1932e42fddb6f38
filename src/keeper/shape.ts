/**
 * Computes how many shards, replicas and nodes a site should have, and checks that such a site would survive the loss
 * of any one box.
 */
import { boxesMax, boxesMin, nodesPerBoxMax } from "./limits.ts";
import { presentShape, type Shape, type Site } from "./site.ts";

type Boxes = readonly { readonly isWitness: boolean }[];

export interface Size {
  /** The number of boxes that hold data, which excludes witnesses. */
  readonly hosts: number;
  readonly shards: number;
  readonly replicas: number;
  readonly nodesPerHost: number;
}

export function sizeOf(shape: Shape, boxes: Boxes): Size {
  const hosts = Math.max(1, boxes.filter(({ isWitness }) => !isWitness).length);
  const shards = shape.shards ?? hosts;
  const replicas = Math.min(shape.replicas ?? (shards === 1 ? 2 : 1), hosts - 1);
  return { hosts, shards, replicas, nodesPerHost: Math.ceil((shards * (1 + replicas)) / hosts) };
}

/**
 * Returns how many nodes a box runs when no box is missing. Memory is divided by this number, because a new box gets
 * its nodes one by one, and the first must leave room for the others.
 */
export function usualNodeCount(site: Site): number {
  const { members, seats, wasWhole } = site;
  const shape = presentShape(site);
  const boxes = members.filter(({ state }) => state !== "gone");
  return sizeOf(shape, wasWhole || boxes.length > seats.length ? boxes : seats).nodesPerHost;
}

/**
 * Returns why these boxes cannot form a valid site with the given numbers of shards and replicas, or undefined if they
 * can. In a site that has been reshaped, each box has one vote whatever the shape is.
 */
export function shapeFlaw(shape: Shape, boxes: Boxes, isReshaped = false): string | undefined {
  const { hosts, shards, replicas, nodesPerHost } = sizeOf(shape, boxes);
  const witnesses = boxes.length - hosts;
  if (boxes.length < boxesMin) return "automatic failover needs three boxes, or two and a witness";
  if (boxes.length > boxesMax) return `a site has at most ${boxesMax} boxes`;
  if (hosts < 2) return "a site needs two boxes that are not witnesses";
  if (shape.replicas !== undefined && replicas < shape.replicas) {
    return `--replicas ${shape.replicas} needs ${shape.replicas + 1} boxes for data, not ${hosts}`;
  }
  if (nodesPerHost > nodesPerBoxMax) return `a box runs at most ${nodesPerBoxMax} nodes`;
  if (isReshaped) return undefined;
  // A failover needs a majority of the votes, so a majority must remain when the box with the most votes fails.
  const votes = (shards === 1 ? 1 + replicas : shards) + witnesses;
  const mostOnOneBox = Math.ceil(shards / hosts);
  if (replicas === 0 || (votes - mostOnOneBox) * 2 > votes) return undefined;
  return (
    `with ${shapeText(shape)}, one of ${boxes.length} boxes has ${mostOnOneBox} of ${votes} votes, ` +
    "so no failover could replace it"
  );
}

/**
 * Returns the shape that the remaining boxes must support when the others are lost. `atoll reshape` cannot lower the
 * number of replicas while a box is missing, so a number that it has chosen must not prevent that box's removal.
 */
export function shapeAfterLoss(shape: Shape, rest: Boxes, isReshaped = false): Shape {
  return isReshaped ? { ...shape, replicas: sizeOf(shape, rest).replicas } : shape;
}

/** Like `shapeFlaw`, for a site that is not founded yet. It adds an option that would help, if there is one. */
export function shapeProblem(shape: Shape, boxes: Boxes): string | undefined {
  const flaw = shapeFlaw(shape, boxes);
  if (flaw === undefined) return undefined;
  const { hosts, shards } = sizeOf(shape, boxes);
  const option = shards === 1 ? { replicas: 2 } : { shards: hosts };
  const helps = shapeFlaw({ ...shape, ...option }, boxes) === undefined;
  return helps ? `${flaw}; use ${shapeText(option)}` : flaw;
}

export function shapeText({ shards, replicas }: Shape): string {
  const options = Object.entries({ shards, replicas }).filter(([, value]) => value !== undefined);
  const text = options.map(([name, value]) => `--${name} ${value}`).join(" ");
  return text || "neither --shards nor --replicas";
}
