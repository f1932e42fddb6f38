/** What each box does for its own nodes without asking for the turn, because it is harmless at any time. */
import { SLOT_COUNT } from "../base/redis/hash-slot.ts";
import type { NodeLine } from "../resp/node-lines.ts";
import type { KeeperEffect } from "./effects.ts";
import { common, countOf } from "./ranges.ts";
import type { OwnNode } from "./report.ts";
import { sizeOf } from "./shape.ts";
import type { Survey } from "./survey.ts";

export function isFailing({ flags }: NodeLine): boolean {
  return flags.includes("fail") || flags.includes("fail?");
}

/** A node counts as connected while a connection is still being tried, as to a machine without power. */
export function isReached(line: NodeLine): boolean {
  return line.isConnected && !isFailing(line);
}

/** Introduces new nodes, and those that have another address now. */
export function meetings(survey: Survey, own: readonly OwnNode[]): KeeperEffect[] {
  return own.flatMap(({ port, view }) =>
    survey.nodes.flatMap((other): KeeperEffect[] => {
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

/** Forgets the nodes that no member runs any more. That is known only while all members answer. */
export function farewells(survey: Survey, own: readonly OwnNode[]): KeeperEffect[] {
  if (!survey.isComplete) return [];
  // Gossip may bring a new node before its box or its box's report names it, and it is not connected at first.
  const isRemoved = ({ host, port }: NodeLine): boolean =>
    survey.boxes.some(({ ip }) => ip === host) &&
    !survey.nodes.some((node) => node.box.ip === host && node.port === port);
  const isLost = (line: NodeLine): boolean =>
    isFailing(line) || (!line.isConnected && isRemoved(line));
  // A replica needs its primary for the election, and a forgotten primary's slots would be given out again.
  const isForgettable = ({ id, flags, slots }: NodeLine): boolean =>
    !flags.includes("handshake") &&
    !survey.nodes.some((node) => node.id === id) &&
    survey.followersOf(id).length === 0 &&
    (slots.length === 0 || isAbandoned(survey, id));
  return own.flatMap(({ port, view }) =>
    view
      .filter((line) => isLost(line) && isForgettable(line))
      .map(({ id }) => ({ kind: "command", port, words: ["CLUSTER", "FORGET", id] })),
  );
}

/** Returns true if the slots of this lost node may begin again without keys. */
export function isAbandoned(survey: Survey, id: string): boolean {
  const hasCopy = survey.followersOf(id).some(({ hasKeys }) => hasKeys);
  return !hasCopy && (survey.site.abandoned.includes(id) || survey.isUnused);
}

/** Returns true while each founder takes the slots of its seat. After a loss, the keeper gives them out. */
export function areSeatsClaiming({ site }: Survey): boolean {
  return !site.wasWhole && site.members.every(({ state }) => state !== "gone");
}

/** The slots follow from the seats, which never change, so no two boxes take the same ones. */
export function firstSlots(survey: Survey): KeeperEffect[] {
  if (!survey.isComplete || !areSeatsClaiming(survey)) return [];
  const { site, own, unowned } = survey;
  const { shards } = sizeOf(site.shape, site.seats);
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
