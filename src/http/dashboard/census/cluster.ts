/** The nodes of a cluster, as this node sees them. */
import type { FleetNode } from "../../../dashboard/fleet.ts";
import { infoText } from "../../../resp/info-fields.ts";
import { type NodeLine, parseClusterNodes } from "../../../resp/node-lines.ts";
import { CallRefusal, type Visitor } from "../visitor.ts";
import { problemOf, silence } from "./readings.ts";
import { type Member, type Members, type Place, placeOf, type Round } from "./round.ts";

export async function censusOfCluster(round: Round, visitor: Visitor): Promise<Members> {
  const commands = [
    ["CLUSTER", "NODES"],
    ["CLUSTER", "INFO"],
  ].filter((words) => visitor.may(words));
  const replies = await round.askSelf(commands);
  const reply = replies[0]!;
  if (reply.type === "error") {
    if (!reply.text.startsWith("LOADING")) throw new CallRefusal(503, problemOf(reply).text);
    return { members: [{ ...round.own, role: "primary", reading: round.ownReading }] };
  }
  const lines = parseClusterNodes(reply.text);
  const places = placesOf(lines, round.own);
  const field = (name: string): string | undefined => infoText(replies[1]?.text ?? "", name);
  const witnesses = field("cluster_witnesses")?.split(",") ?? [];
  const memberOf = async (line: NodeLine): Promise<Member> => {
    const place = places.get(line.id)!;
    const standing = standingOf(line);
    const isUnverified = standing === "joining" || place.host === "";
    const why = standing === "joining" ? "It has not answered yet." : "Its address is not known.";
    return {
      ...place,
      id: line.id,
      role: line.flags.includes("slave") ? "replica" : "primary",
      isWitness: witnesses.includes(line.id),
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
  const members = await Promise.all(lines.filter(({ id }) => places.has(id)).map(memberOf));
  const state = field("cluster_state");
  const replicasVote = field("cluster_replicas_vote") === "1";
  return { members, ...(state && { cluster: { isDown: state !== "ok", replicasVote } }) };
}

function standingOf({ flags }: NodeLine): FleetNode["standing"] {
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
