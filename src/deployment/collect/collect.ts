/**
 * The entry point of the collector, which starts from one node and gathers the state of its whole deployment (a
 * `Fleet`) for the dashboard and the tools.
 */
import { splitAddress } from "../../base/net/address.ts";
import type { Fleet, FleetNode } from "../fleet.ts";
import { isProblem, type Problem } from "../problem.ts";
import { collectCluster } from "./cluster.ts";
import { withContacts, withCutLinks } from "./contacts.ts";
import { factsOf } from "./facts.ts";
import { endpointAt, type Member, type Members, portOf, type Round } from "./round.ts";
import { collectSentinel } from "./sentinel.ts";
import { collectServers } from "./servers.ts";
import { withWriteSettings } from "./setup.ts";
import { isAnswer, type Source } from "./source.ts";

export interface Start {
  readonly address: string;
  readonly kind: Fleet["kind"];
  /** For a sentinel: the only group of interest. */
  readonly group?: string | undefined;
  /** For servers: the members of earlier collections, because a primary forgets a replica that has gone. */
  readonly recent?: readonly Omit<Member, "reading">[];
}

/** Returns a problem if the first node does not list the others. */
export async function collect(source: Source, start: Start): Promise<Fleet | Problem> {
  const { address, kind } = start;
  const ownReading = await source.read(address, kind === "sentinel" ? "sentinel" : "server");
  if (!isAnswer(ownReading)) return ownReading;
  const ownPlace = await source.locate(splitAddress(address));
  const found = await findMembers(
    { source, own: endpointAt(address), ownPlace, ownReading },
    start,
  );
  if (isProblem(found)) return found;
  const { isThorough } = source;
  const { groups = [], cluster } = found;
  const members = isThorough
    ? await Promise.all(found.members.map((member) => withWriteSettings(source, member)))
    : found.members;
  const nowMs = source.nowMs();
  const nodes = withCutLinks(nodesOf(members, address, nowMs));
  const fleet: Fleet = {
    kind,
    isThorough,
    nowMs,
    nodes,
    groups,
    missingRight: null,
    ...(cluster && { cluster }),
  };
  return isThorough && !source.reachesAllNodes ? withContacts(fleet) : fleet;
}

function findMembers(
  round: Round,
  { kind, group, recent = [] }: Start,
): Promise<Members | Problem> {
  switch (kind) {
    case "cluster":
      return collectCluster(round);
    case "sentinel":
      return collectSentinel(round, group);
    case "servers":
      return collectServers(round, recent);
  }
}

/** In the order of their addresses, which does not change from one collection to the next. */
export function nodesOf(
  members: readonly Member[],
  ownAddress: string,
  nowMs: number,
): FleetNode[] {
  const readings = new Map(members.map(({ address, reading }) => [address, reading]));
  const ownHost = members.find(({ address }) => address === ownAddress)?.host ?? "127.0.0.1";
  const byPort = Map.groupBy(members, portOf);
  const labelOf = (member: Omit<Member, "reading">): string => {
    if (member.host === "") return member.address.slice(0, 8);
    return byPort.get(portOf(member))?.length === 1 ? portOf(member) : member.address;
  };
  const nodes = members.map(({ reading, ...member }): [string, FleetNode] => {
    const { address, host } = member;
    const source = readings.get(member.primary ?? "");
    const node: FleetNode = {
      id: "",
      primary: null,
      group: null,
      slots: [],
      migrating: [],
      standing: "up",
      ...member,
      host: ["localhost", "127.0.0.1", "::1"].includes(host) ? ownHost : host,
      label: labelOf(member),
      isSelf: address === ownAddress,
      facts: isAnswer(reading)
        ? factsOf(reading, isAnswer(source) ? source : undefined, nowMs)
        : null,
      problem: isAnswer(reading) ? null : reading,
    };
    return [address.replace(/\d+/g, (digits) => digits.padStart(5, "0")), node];
  });
  return nodes.sort(([left], [right]) => (left < right ? -1 : 1)).map(([, node]) => node);
}
