/**
 * What a box without a site does: it joins the site that it finds, or founds one with all boxes of its list.
 *
 * The ID of a new site is made of the IDs of its founders. Each proposes it, and founds the site only when all propose
 * the same. A box that has a site proposes nothing, so one box that keeps its files prevents a second founding.
 */
import { boxesMax, membersMax } from "./limits.ts";
import type { Answer, BoxReport } from "./report.ts";
import { shapeProblem, shapeText } from "./shape.ts";
import { mergeSites, type Site, shortName } from "./site.ts";

export type Search =
  | { readonly site: Site; readonly isNew: boolean }
  | { readonly waiting: string; readonly proposal?: string };

/** `own` is the report that the others have got in this round. */
export function searchSite(own: BoxReport, answers: readonly Answer[]): Search {
  const listed = answers.filter(({ contact }) => own.list.includes(contact));
  const reportsIn = (some: readonly Answer[]) =>
    some.flatMap((answer) =>
      "report" in answer ? { ...answer.report, shown: shortName(answer.contact, own.port) } : [],
    );
  const found = reportsIn(listed);
  const settled = reportsIn(answers).flatMap(({ site, shown }) => (site ? { site, shown } : []));
  const [first] = settled;
  if (first !== undefined) {
    const other = settled.find(({ site }) => site.id !== first.site.id);
    if (other !== undefined) {
      return { waiting: `${first.shown} and ${other.shown} belong to different sites` };
    }
    const site = settled.map((each) => each.site).reduce(mergeSites);
    const problem = joinProblem(own, site);
    return problem === undefined ? { site, isNew: false } : { waiting: problem };
  }

  const silent = listed.flatMap((answer) =>
    "silence" in answer ? `${shortName(answer.contact, own.port)} ${answer.silence}` : [],
  );
  const count = `${found.length} of ${own.list.length} boxes`;
  if (found.length < own.list.length) return { waiting: [count, ...silent].join("; ") };
  if (!found.some(({ id }) => id === own.id)) {
    return {
      waiting: "this box is not in the list, and waits until those in it have founded the site",
    };
  }

  const founders = [...new Map(found.map((box) => [box.id, box])).values()];
  founders.sort((left, right) => (left.id < right.id ? -1 : 1));
  const odd = founders.find(({ shape }) => shapeText(shape) !== shapeText(own.shape));
  if (odd !== undefined) {
    return {
      waiting: `${odd.shown} has ${shapeText(odd.shape)}, but this box has ${shapeText(own.shape)}`,
    };
  }
  const problem = shapeProblem(own.shape, founders);
  if (problem !== undefined) return { waiting: `${count}; ${problem}` };

  const mixed = founders.reduce((sum, { id }) => sum ^ BigInt(`0x${id}`), 0n);
  const proposal = mixed.toString(16).padStart(own.id.length, "0");
  const undecided = founders.find((box) => box.proposal !== proposal || box.name === undefined);
  if (undecided !== undefined) {
    const { list } = undecided;
    const reason = isSameList(list, own.list) ? "is not ready" : `has another list: ${list.join()}`;
    return { proposal, waiting: `${count}; ${undecided.shown} ${reason}` };
  }
  const seats = founders.map(({ name, isWitness }) => ({ name: name!, isWitness }));
  const empty = { members: [], wasWhole: false, abandoned: [] };
  return { site: { id: proposal, shape: own.shape, seats, ...empty }, isNew: true };
}

export function isSameList(left: readonly string[], right: readonly string[]): boolean {
  return left.toSorted().join() === right.toSorted().join();
}

function joinProblem({ shape, name }: BoxReport, site: Site): string | undefined {
  const differs = (["shards", "replicas"] as const).some(
    (option) => shape[option] !== undefined && shape[option] !== site.shape[option],
  );
  if (differs) {
    return `the site was founded with ${shapeText(site.shape)}, but this box has ${shapeText(shape)}`;
  }
  const others = site.members.filter((each) => each.state !== "gone" && each.name !== name);
  if (others.length >= boxesMax) return `the site has ${boxesMax} boxes, and takes no more`;
  if (site.members.length >= membersMax)
    return `the site has had ${membersMax} boxes, and takes no more`;
  return undefined;
}
