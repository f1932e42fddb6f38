/** How many shards, replicas and nodes a site has, and which sites survive the loss of any one box. */
import { boxesMax, boxesMin, nodesPerBoxMax } from "./limits.ts";
import type { Shape } from "./site.ts";

type Boxes = readonly { readonly isWitness: boolean }[];

export interface Size {
  /** The boxes that hold data. */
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

/** Returns why these boxes make no site, or undefined. */
export function shapeProblem(shape: Shape, boxes: Boxes): string | undefined {
  const { hosts, shards, replicas, nodesPerHost } = sizeOf(shape, boxes);
  const witnesses = boxes.length - hosts;
  if (boxes.length < boxesMin) return "a site needs three boxes, or two and a witness";
  if (boxes.length > boxesMax) return `a site has at most ${boxesMax} boxes`;
  if (hosts < 2) return "a site needs two boxes that are no witnesses";
  if (shape.replicas !== undefined && replicas < shape.replicas) {
    return `--replicas ${shape.replicas} needs ${shape.replicas + 1} boxes for data, not ${hosts}`;
  }
  if (nodesPerHost > nodesPerBoxMax) return `a box runs at most ${nodesPerBoxMax} nodes`;
  // A failover needs the majority of the votes, so the other boxes must have it without the fullest one.
  const votes = (shards === 1 ? 1 + replicas : shards) + witnesses;
  const mostOnOneBox = Math.ceil(shards / hosts);
  if (replicas === 0 || (votes - mostOnOneBox) * 2 > votes) return undefined;
  const remedy = shards === 1 ? "use --replicas 2" : `use --shards ${hosts}`;
  return `with ${shapeText(shape)}, one of ${boxes.length} boxes has ${mostOnOneBox} of ${votes} votes, so no failover could replace it; ${remedy}`;
}

export function shapeText({ shards, replicas }: Shape): string {
  const options = Object.entries({ shards, replicas }).filter(([, value]) => value !== undefined);
  const text = options.map(([name, value]) => `--${name} ${value}`).join(" ");
  return text || "neither --shards nor --replicas";
}
