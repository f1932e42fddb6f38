/** What a sentinel monitors: its groups with their servers, and the other sentinels. */
import { fromByteText } from "../../../base/bytes/bytes.ts";
import type { FleetNode, Group } from "../../../dashboard/fleet.ts";
import type { Reply } from "../../../resp/reply.ts";
import { CallRefusal } from "../visitor.ts";
import { problemOf } from "./readings.ts";
import { type Member, type Members, type Place, placeOf, type Round } from "./round.ts";

/** An entry of SENTINEL MASTERS, REPLICAS or SENTINELS. */
interface Instance {
  readonly place: Place;
  readonly flags: readonly string[];
  field(name: string): string;
}

export async function censusOfSentinel(round: Round): Promise<Members> {
  const reply = (await round.askSelf([["SENTINEL", "MASTERS"]]))[0]!;
  if (reply.type === "error") throw new CallRefusal(503, problemOf(reply).text);
  const primaries = instancesOf(reply);
  const lists = await round.askSelf(
    primaries.flatMap(({ field }) => [
      ["SENTINEL", "REPLICAS", field("name")],
      ["SENTINEL", "SENTINELS", field("name")],
    ]),
  );
  const found = new Map<string, Omit<Member, "reading">>();
  const add = ({ place, flags }: Instance, rest: Omit<Member, "reading" | keyof Place>): void => {
    if (!found.has(place.address))
      found.set(place.address, { ...place, standing: standingOf(flags), ...rest });
  };
  found.set(round.own.address, { ...round.own, role: "sentinel" });
  const groups = primaries.map((primary, index): Group => {
    const group = fromByteText(primary.field("name"));
    const { address } = primary.place;
    add(primary, { role: "primary", group });
    for (const replica of instancesOf(lists[2 * index])) {
      const reportedLink = replica.field("master-link-status") === "ok" ? "up" : "down";
      add(replica, { role: "replica", group, primary: address, reportedLink });
    }
    const peers = instancesOf(lists[2 * index + 1]);
    for (const peer of peers) add(peer, { role: "sentinel" });
    return {
      name: group,
      primary: address,
      quorum: Number(primary.field("quorum")),
      sentinels: [round.own.address, ...peers.map(({ place }) => place.address)],
      reachableSentinelCount: 1 + peers.filter(({ flags }) => standingOf(flags) === "up").length,
      isFailingOver: primary.flags.includes("failover_in_progress"),
    };
  });
  const members = [...found.values()].map(async (member) => ({
    ...member,
    reading: await round.read(member.address),
  }));
  return { members: await Promise.all(members), groups };
}

/** Only a primary is ever agreed to be down. For the others, this sentinel's opinion is all that there is. */
function standingOf(flags: readonly string[]): FleetNode["standing"] {
  if (flags.includes("o_down")) return "failed";
  if (!flags.includes("s_down")) return "up";
  return flags.includes("master") ? "suspected" : "failed";
}

function instancesOf(reply: Reply | undefined): Instance[] {
  return (reply?.items ?? []).map(({ items }) => {
    const field = (name: string): string => {
      const at = items.findIndex(({ text }, index) => index % 2 === 0 && text === name);
      return at < 0 ? "" : (items[at + 1]?.text ?? "");
    };
    return { place: placeOf(field("ip"), field("port")), flags: field("flags").split(","), field };
  });
}
