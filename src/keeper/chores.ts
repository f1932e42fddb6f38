/**
 * Routine commands that the keeper sends to its own box's nodes: CLUSTER MEET, CLUSTER FORGET and the initial slot
 * assignment. They are harmless at any time, so they do not need the site-wide lock (`turn.ts`).
 */
import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import type { NodeLine } from "../resp/node-lines.ts";
import type { KeeperEffect } from "./effects.ts";
import { common, countOf } from "./ranges.ts";
import type { OwnNode } from "./report.ts";
import { sizeOf } from "./shape.ts";
import { presentShape } from "./site.ts";
import type { Survey } from "./survey.ts";

export function isFailing({ flags }: NodeLine): boolean {
  return flags.includes("fail") || flags.includes("fail?");
}

/**
 * Returns true if the node is reachable. The link state alone is not enough: CLUSTER NODES shows "connected" while a
 * connection attempt is still pending, for example to a machine without power.
 */
export function isReached(line: NodeLine): boolean {
  return line.isConnected && !isFailing(line);
}

/**
 * Returns CLUSTER MEET commands that introduce this box's nodes to new nodes, and to nodes whose address has changed.
 *
 * Our nodes meet another box's nodes only once that box lists ours as a member. Otherwise, if our nodes fell silent,
 * that box would think that nobody runs them, and `farewells` would shut them out for a minute. Gossip about our nodes
 * is safe, because it begins at a box that lists ours, and the other boxes merge its list before they forget a node.
 */
export function meetings(survey: Survey, own: readonly OwnNode[]): KeeperEffect[] {
  const welcoming = survey.nodes.filter(({ box }) => survey.isRecordedBy(box));
  return own.flatMap(({ port, view }) =>
    welcoming.flatMap((other): KeeperEffect[] => {
      const { ip } = other.box;
      const line = view.find(({ id }) => id === other.id);
      const isThere = (each: NodeLine): boolean => each.host === ip && each.port === other.port;
      const isFound = line !== undefined && (isReached(line) || isThere(line));
      const isMeeting = view.some((each) => each.flags.includes("handshake") && isThere(each));
      if (ip === undefined || isFound || isMeeting) return [];
      return [{ kind: "command", port, words: ["CLUSTER", "MEET", ip, String(other.port)] }];
    }),
  );
}

/**
 * Returns CLUSTER FORGET commands for nodes that no box runs any more. That can be known only while all boxes and their
 * nodes answer.
 */
export function farewells(survey: Survey, own: readonly OwnNode[]): KeeperEffect[] {
  if (!survey.isComplete) return [];
  // Being disconnected does not prove that a node was removed. Gossip can announce a new node, disconnected at first,
  // before we know its box or that box's report lists it. So only its own box can tell, unless that box is leaving.
  // The other nodes learn of a CLUSTER FORGET through gossip.
  const isRemoved = ({ host, port }: NodeLine): boolean =>
    survey.boxes.some(
      ({ ip, member }) =>
        ip === host && (member.id === survey.own.id || member.state === "leaving"),
    ) && !survey.nodes.some((node) => node.box.ip === host && node.port === port);
  const isLost = (line: NodeLine): boolean =>
    isFailing(line) || (!line.isConnected && isRemoved(line));
  // Do not forget a primary that has replicas, because they need it for their election. Nor forget one whose slots have
  // not been given up, because they would be reassigned. A new node may not know of those slots, so all reports count.
  const { lostOwnerIds } = survey;
  const isForgettable = ({ id, flags, slots }: NodeLine): boolean =>
    !flags.includes("handshake") &&
    !survey.nodes.some((node) => node.id === id) &&
    survey.followersOf(id).length === 0 &&
    ((slots.length === 0 && !lostOwnerIds.includes(id)) || isAbandoned(survey, id));
  return own.flatMap(({ port, view }) =>
    view
      .filter((line) => isLost(line) && isForgettable(line))
      .map(({ id }) => ({ kind: "command", port, words: ["CLUSTER", "FORGET", id] })),
  );
}

/** Returns true if the slots of this lost node may be reassigned as empty slots, giving up their data. */
export function isAbandoned(survey: Survey, id: string): boolean {
  const hasCopy = survey.followersOf(id).some(({ hasKeys }) => hasKeys);
  return !hasCopy && (survey.site.abandoned.includes(id) || survey.isUnused);
}

/**
 * Returns true during the initial slot assignment, in which each founding box claims its predetermined slots. Once a
 * box has been removed, the keeper's ordinary steps assign the slots instead.
 */
export function areSeatsClaiming({ site }: Survey): boolean {
  return !site.wasWhole && site.members.every(({ state }) => state !== "gone");
}

/**
 * Returns the commands with which this box claims its initial slots in a new site. The ranges are derived from the list
 * of founding boxes (`seats`), which never changes, so no two boxes claim the same slots.
 */
export function firstSlots(survey: Survey): KeeperEffect[] {
  if (!survey.isComplete || !areSeatsClaiming(survey)) return [];
  const { site, own, unowned } = survey;
  const { shards } = sizeOf(presentShape(site), site.seats);
  const hosts = site.seats
    .filter(({ isWitness }) => !isWitness)
    .map(({ name }) => name)
    .sort();
  const joinedAs = site.members.find(({ id }) => id === own.id)?.joinedAs;
  const effects: KeeperEffect[] = [];
  const startOf = (shard: number): number => Math.round((shard * SLOT_COUNT) / shards);
  for (let shard = 0; shard < shards; shard++) {
    const slots = common([{ first: startOf(shard), last: startOf(shard + 1) - 1 }], unowned);
    if (hosts[shard % hosts.length] !== joinedAs || countOf(slots) === 0) continue;
    const bounds = slots.flatMap((range) => [range.first, range.last]).map(String);
    const port = own.port + Math.floor(shard / hosts.length);
    effects.push({ kind: "command", port, words: ["CLUSTER", "ADDSLOTSRANGE", ...bounds] });
  }
  return effects;
}
