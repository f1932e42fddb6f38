/**
 * The keeper's logic for a box that has no site yet. The box joins an existing site if it finds one, or else founds a
 * new site together with all boxes in its `--join` list.
 *
 * The ID of a new site is derived from the IDs of its founders. Each founder proposes that ID, and creates the site
 * only when all propose the same one. A box that already has a site proposes nothing, so a single box that still has
 * its files prevents a second site from being founded.
 */

import { assert } from "../base/assert.ts";
import { isAtLeast } from "../base/version.ts";
import { hasOtherRelease, silences } from "../health/box-phrases.ts";
import { instruction } from "../health/remedy.ts";
import { mayJoin } from "./admission.ts";
import { allowsDefault, defaultMode, durableJoinProblem } from "./durable.ts";
import { boxesMax, boxesMin, membersMax } from "./limits.ts";
import { nextGeneration } from "./membership.ts";
import type { Answer, BoxReport, FormerBox } from "./report.ts";
import { shapeFlaw, shapeProblem, shapeText, sizeOf } from "./shape.ts";
import {
  type BoxRecord,
  mergeSites,
  presentShape,
  recoveryRankOf,
  type Seat,
  type Shape,
  type Site,
  shortName,
  withMember,
} from "./site.ts";
import { Survey } from "./survey.ts";

export type Search =
  | { readonly kind: "found"; readonly site: Site; readonly isNew: boolean }
  | { readonly kind: "wait"; readonly text: string; readonly proposal?: string };

type Shown = BoxReport & { readonly shown: string };

/** The state of a box until it has founded or joined a site. After that, a `Membership` replaces it. */
export class Founding {
  /** The ID of the site that this box is ready to found. */
  proposal: string | undefined;
  /** Why the box has no site yet. */
  text = "looking for the other boxes";
  private firstRoundMs: number | undefined;

  constructor(
    private readonly nodeTimeoutMs: number,
    private readonly former?: FormerBox,
  ) {}

  /**
   * Processes one round of answers. Returns the box's initial record once it has found or founded a site and knows its
   * own name.
   */
  round(
    own: BoxReport,
    answers: readonly Answer[],
    nowMs: number,
  ): { record: BoxRecord; isNew: boolean } | undefined {
    this.firstRoundMs ??= nowMs;
    const { former } = this;
    const search = former ? searchFormerSite(own, answers, former) : searchSite(own, answers);
    this.proposal = search.kind === "wait" ? search.proposal : undefined;
    if (search.kind === "wait") {
      this.text = search.text;
      return undefined;
    }
    const { name, list } = own;
    assert(name !== undefined, "any answer tells a box its address");
    // Do not settle for an IP address as our name too early. An entry of the `--join` list that does not answer may be
    // this box, under a name that cannot be resolved yet.
    const isNameSure =
      list.includes(name) ||
      answers.every((answer) => "report" in answer) ||
      nowMs - this.firstRoundMs >= this.nodeTimeoutMs;
    if (!isNameSure) return undefined;
    const record = firstRecord(own, name, search.site);
    // A box with a damaged record still has its nodes with their data and votes, so it needs no admission.
    if (former === undefined && !mayJoin(new Survey(search.site, own, answers), own.id))
      return { record: { ...record, nodeCount: 0, isApplicant: true }, isNew: false };
    const nodeCount = former?.nodeCount ?? record.nodeCount;
    return { record: { ...record, nodeCount }, isNew: search.isNew };
  }
}

/**
 * Decides from the answers whether to join a site, found one, or wait. `own` is the report that this box sent to the
 * others in this round.
 */
export function searchSite(own: BoxReport, answers: readonly Answer[]): Search {
  const settled = reportsIn(own, answers).flatMap(({ site, shown }) =>
    site ? { site, shown } : [],
  );
  const [first] = settled;
  if (first === undefined) return foundSite(own, answers);
  // If the boxes belong to different sites, wait. Only an operator can know which site this box should join.
  const other = settled.find(({ site }) => site.id !== first.site.id);
  if (other !== undefined) {
    return { kind: "wait", text: `${first.shown} and ${other.shown} belong to different sites` };
  }
  const rank = Math.max(...settled.map(({ site }) => recoveryRankOf(site)));
  const site = settled
    .map((each) => each.site)
    .filter((each) => recoveryRankOf(each) === rank)
    .reduce(mergeSites);
  // Until its creation has finished, a site lets empty boxes replace its members, which would cost this one its voter.
  if (site.small && !site.wasWhole)
    return { kind: "wait", text: `${first.shown} is creating the site` };
  const text = durableJoinProblem(own, site) ?? joinProblem(own, site);
  if (text !== undefined) return { kind: "wait", text };
  return { kind: "found", site, isNew: false };
}

/**
 * Searches for the previous site of a box whose record is damaged. Its nodes still hold that site's data, so the box
 * never proposes a new site, and ignores other sites.
 */
function searchFormerSite(
  own: BoxReport,
  answers: readonly Answer[],
  { siteId, rescue }: FormerBox,
): Search {
  const members = answers.filter(
    (answer) => "report" in answer && answer.report.site?.id === siteId,
  );
  if (members.length > 0) return searchSite(own, members);
  return {
    kind: "wait",
    text: `the atoll-box.json of this box is damaged, and no other box of its site answers. ${rescue}`,
  };
}

/** Tries to found a new site. Called when none of the boxes that answer belongs to one. */
function foundSite(own: BoxReport, answers: readonly Answer[]): Search {
  const listed = answers.filter(({ contact }) => own.list.includes(contact));
  const found = reportsIn(own, listed);
  const count = `${found.length} of ${own.list.length} boxes`;
  // All listed boxes must answer. A majority is not enough, because an unreachable box may still hold an existing site
  // and its data.
  if (found.length < own.list.length) {
    return { kind: "wait", text: [count, ...absenceClauses(own, listed)].join("; ") };
  }
  const applicant = found.find(({ appliesTo }) => appliesTo !== undefined);
  if (applicant !== undefined) {
    const text =
      `${applicant.shown} waits to join an earlier site; if that site is lost, ` +
      "start that box with an empty folder";
    return { kind: "wait", text };
  }
  // A box that is not in the `--join` list cannot be a founder. The others do not call it, so they would never propose
  // a site that includes it.
  if (!found.some(({ id }) => id === own.id)) {
    const text =
      "this box is not in the --join list, and is waiting until the listed boxes have created the site";
    return { kind: "wait", text };
  }

  const founders = [...new Map(found.map((box) => [box.id, box])).values()];
  founders.sort((left, right) => (left.id < right.id ? -1 : 1));
  const dissenter = founders.find(({ wantsDurable }) => wantsDurable !== own.wantsDurable);
  if (dissenter !== undefined) {
    const [one, other] = own.wantsDurable
      ? ["this box", dissenter.shown]
      : [dissenter.shown, "this box"];
    return { kind: "wait", text: `${one} has --durable, but ${other} does not` };
  }
  // All founders need the same `--shards` and `--replicas`. Each creates its site record independently, and merging
  // records never reconciles these values.
  const odd = founders.find(({ shape }) => shapeText(shape) !== shapeText(own.shape));
  if (odd !== undefined) {
    const text = `${odd.shown} has ${shapeText(odd.shape)}, but this box has ${shapeText(own.shape)}`;
    return { kind: "wait", text };
  }
  const shape = foundingShape(own.shape, founders);
  const problem = shapeProblem(shape, founders);
  if (problem !== undefined) {
    // Options that suit several shards may not suit one, and the operator has not asked for that number.
    const isDefaultToBlame = shapeFlaw(own.shape, founders) === undefined;
    const clauses = [count, ...(isDefaultToBlame ? [plainDefault] : []), problem];
    return { kind: "wait", text: clauses.join("; ") };
  }

  const stranger = founders.find(({ id }) => !/^[0-9a-f]+$/i.test(id));
  if (stranger !== undefined) {
    return { kind: "wait", text: `${count}; ${stranger.shown} has an invalid ID` };
  }

  // The proposed site ID is the XOR of the founders' IDs, so equal proposals show that all boxes have seen the same
  // founders.
  const mixed = founders.reduce((sum, { id }) => sum ^ BigInt(`0x${id}`), 0n);
  const proposal = mixed.toString(16).padStart(own.id.length, "0");
  const seats: Seat[] = [];
  for (const { name, isWitness, list, shown, proposal: theirs } of founders) {
    if (theirs !== proposal || name === undefined) {
      const reason = isSameList(list, own.list)
        ? "is not ready"
        : `has a different --join list: ${list.join()}`;
      return { kind: "wait", text: `${count}; ${shown} ${reason}`, proposal };
    }
    seats.push({ name, isWitness });
  }
  const site = newSite(proposal, { ...own, shape }, founders, seats);
  return { kind: "found", site, isNew: true };
}

const plainDefault =
  "a site with a plain port or socket has one shard, unless --shards sets another number";

/**
 * Returns the shape of a new site whose founders all have the options `given`. Plain clients get one shard by default,
 * because their transactions and scripts may use keys of any slots. One such founder is enough, since a witness needs
 * no plain port.
 *
 * Each founder must compute the same result. It does, because a box without a site gets a new ID at each start, so
 * equal proposals also prove equal options and releases. A box of release 0.5.0 does not know this default, so no
 * founder applies it beside such a box.
 */
function foundingShape(given: Shape, founders: readonly BoxReport[]): Shape {
  const wantsOneShard =
    given.shards === undefined &&
    founders.some(({ hasPlainClients }) => hasPlainClients) &&
    founders.every(({ release }) => isAtLeast(release, "0.6.0"));
  return wantsOneShard ? { ...given, shards: 1 } : given;
}

/** Says which of the listed boxes do not answer, and what to do unless they only need to be started. */
function absenceClauses(own: BoxReport, listed: readonly Answer[]): string[] {
  const silent = listed.flatMap((answer) => ("silence" in answer ? answer : []));
  const clauses = silent.map(
    ({ contact, silence }) => `${shortName(contact, own.port)} ${silence}`,
  );
  if (silent.some(({ silence }) => silence === silences.otherSecret))
    return [...clauses, "give all boxes the same secret file, which needs no restart"];
  if (silent.some(({ silence }) => hasOtherRelease(silence)))
    return [...clauses, instruction("upgrade-box")];
  // A list that is too short to found a site may name only boxes that the site has lost.
  if (own.list.length < boxesMin)
    return [...clauses, "if the site runs on other boxes, list a running box in --join"];
  return clauses;
}

/** Returns the first record of a box that founds a site by itself (`small/lone-founding.ts`). */
export function loneRecord(own: BoxReport): BoxRecord {
  const { id, name } = own;
  assert(name !== undefined, "a box that has reached itself has a name");
  const shape = { ...own.shape, shards: 1 };
  const site = newSite(id, { ...own, shape }, [own], [{ name, isWitness: false }]);
  return firstRecord(own, name, { ...site, small: { boxId: id, shards: 1 } });
}

function newSite(id: string, own: BoxReport, founders: readonly BoxReport[], seats: Seat[]): Site {
  const empty = { members: [], wasWhole: false, abandoned: [] };
  // A new site gets the highest number of databases that any founder asks for.
  const databases = Math.max(...founders.map((founder) => founder.databases));
  return {
    id,
    isEncrypted: true,
    sharesUsers: true,
    backsUpConfiguration: true,
    preallocates: true,
    // A box of release 0.5.0 would ignore this default, and its scripts would write other digits.
    ...(founders.every(({ release }) => isAtLeast(release, "0.6.0")) && { hasShortDoubles: true }),
    ...(own.wantsDurable && { isDurable: true }),
    ...(!own.wantsDurable && allowsDefault(founders) && defaultMode),
    shape: own.shape,
    ...(databases > 1 && { databases }),
    seats,
    ...empty,
  };
}

function reportsIn(own: BoxReport, answers: readonly Answer[]): Shown[] {
  return answers.flatMap((answer) =>
    "report" in answer ? { ...answer.report, shown: shortName(answer.contact, own.port) } : [],
  );
}

/**
 * Creates the record of a box that is joining a site. It adds the box as a member, with as many nodes as it is going to
 * need.
 */
export function firstRecord({ id, isWitness }: BoxReport, name: string, found: Site): BoxRecord {
  const generation = nextGeneration(found);
  const entry = { id, name, joinedAs: name, generation, isWitness };
  const site = withMember(found, { ...entry, version: 1, state: "member" });
  const boxes = [
    ...(site.wasWhole ? [] : site.seats),
    ...site.members.filter(({ state }) => state === "member"),
  ];
  const { nodesPerHost } = sizeOf(presentShape(site), [
    ...new Map(boxes.map((box) => [box.name, box])).values(),
  ]);
  return { id, site, nodeCount: isWitness ? 1 : nodesPerHost, hasEnded: false };
}

export function isSameList(left: readonly string[], right: readonly string[]): boolean {
  return left.toSorted().join() === right.toSorted().join();
}

function joinProblem({ shape, name }: BoxReport, site: Site): string | undefined {
  const differs = (["shards", "replicas"] as const).some(
    (option) => shape[option] !== undefined && shape[option] !== site.shape[option],
  );
  // The options of a box only describe how its site began.
  if (differs && site.reshaping === undefined) {
    return `the site was created with ${shapeText(site.shape)}, but this box has ${shapeText(shape)}`;
  }
  const others = site.members.filter((each) => each.state !== "gone" && each.name !== name);
  if (others.length >= boxesMax) return `the site has ${boxesMax} boxes, which is the maximum`;
  if (site.members.length >= membersMax)
    return `the site has had ${membersMax} boxes over its lifetime, which is the maximum`;
  return undefined;
}
