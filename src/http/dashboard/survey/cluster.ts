/** The nodes of a cluster, as this node sees them. */
import type { SiteNode } from "../../../dashboard/site.ts";
import { type NodeLine, parseClusterNodes } from "../../../resp/node-lines.ts";
import { CallRefusal } from "../visitor.ts";
import { problemOf, silence } from "./readings.ts";
import { type Member, type Members, type Place, placeOf, type Round } from "./round.ts";

export async function surveyCluster(round: Round): Promise<Members> {
  const reply = (await round.askSelf([["CLUSTER", "NODES"]]))[0]!;
  if (reply.type === "error") {
    if (!reply.text.startsWith("LOADING")) throw new CallRefusal(503, problemOf(reply).text);
    return { members: [{ ...round.own, role: "primary", reading: round.ownReading }] };
  }
  const lines = parseClusterNodes(reply.text);
  const places = placesOf(lines, round.own);
  const memberOf = async (line: NodeLine): Promise<Member> => {
    const place = places.get(line.id)!;
    const standing = standingOf(line);
    const isUnverified = standing === "joining" || place.host === "";
    const why = standing === "joining" ? "It has not answered yet." : "Its address is not known.";
    return {
      ...place,
      id: line.id,
      role: line.flags.includes("slave") ? "replica" : "primary",
      primary: places.get(line.primaryId ?? "")?.address ?? null,
      slots: line.slots.map(({ first, last }) => [first, last]),
      migrating: line.openSlots.flatMap((text) => {
        const [, slot, id = ""] = /^\[(\d+)->-(\w+)\]$/.exec(text) ?? [];
        const target = places.get(id)?.address;
        return target === undefined ? [] : [[Number(slot), target] as const];
      }),
      standing,
      isUnverified,
      reading: isUnverified ? silence(why) : await round.read(place.address),
    };
  };
  return { members: await Promise.all(lines.filter(({ id }) => places.has(id)).map(memberOf)) };
}

function standingOf({ flags }: NodeLine): SiteNode["standing"] {
  if (flags.includes("handshake")) return "joining";
  if (flags.includes("fail")) return "failed";
  return flags.includes("fail?") ? "suspected" : "up";
}

/**
 * Returns a different address for each ID. A node that was reset leaves its old ID behind at the same address; then the
 * living one gets it, and the other is named by its ID. A handshake with a known address is left out.
 */
function placesOf(lines: readonly NodeLine[], own: Place): Map<string, Place> {
  const rankOf = (line: NodeLine): number =>
    line.flags.includes("myself")
      ? -1
      : ["up", "suspected", "failed", "joining"].indexOf(standingOf(line));
  const places = new Map<string, Place>();
  const taken = new Set<string>();
  for (const line of lines.toSorted((left, right) => rankOf(left) - rankOf(right))) {
    const { id, host, port, flags } = line;
    const place = placeOf(host, port);
    const isUsable = host !== "" && !flags.includes("noaddr") && !taken.has(place.address);
    if (flags.includes("myself")) places.set(id, { ...own, host: host || own.host });
    else if (isUsable && place.address !== own.address) places.set(id, place);
    else if (!flags.includes("handshake")) places.set(id, { address: `${id}:0`, host: "" });
    taken.add(place.address);
  }
  return places;
}
