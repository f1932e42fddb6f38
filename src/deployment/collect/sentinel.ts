/**
 * Collects the state of a Sentinel deployment: the monitored primaries with their replicas, the other sentinels, and
 * what each sentinel reports about them.
 */
import { fromByteText } from "../../base/bytes/bytes.ts";
import { sentinelMembersMax } from "../../base/limits.ts";
import { memoize } from "../../base/memoize.ts";
import { addressText } from "../../base/net/address.ts";
import { infoText } from "../../resp/info-fields.ts";
import { type Reply, recordsIn } from "../../resp/reply.ts";
import type { FleetNode } from "../fleet.ts";
import {
  at,
  distinct,
  type Group,
  keyOf,
  type Place,
  type Seen,
  type SentinelView,
  type Unasked,
} from "../groups.ts";
import { isProblem, type Problem } from "../problem.ts";
import { roleIn } from "./facts.ts";
import { endpointOf, type Member, type Members, type Round, remoteProblem } from "./round.ts";
import { withSetups } from "./setup.ts";
import { firstReply, isAnswer, type LoginKind, type Reading, refusalOf } from "./source.ts";

/** A sentinel pings at least once a second, and chooses no replica that has been silent for longer than this. */
const SILENT_AFTER_MS = 5_000;
/** The times of the last reply and of the last good one are not taken at the same instant. */
const CLOCK_SLACK_MS = 200;

/** An entry of SENTINEL MASTERS, REPLICAS or SENTINELS. */
type Entry = ReadonlyMap<string, string>;

/** Collects all groups, unless the sentinel has one with the name `wanted`. */
export async function collectSentinel(round: Round, wanted?: string): Promise<Members | Problem> {
  const walk = new SentinelWalk(round);
  const primaries = await walk.primariesAt(round.own.address);
  if (isProblem(primaries)) return primaries;
  const names = [...primaries.keys()];
  const chosen = names.filter((name) => fromByteText(name) === wanted);
  const groups: Group[] = [];
  for (const group of await Promise.all(
    (chosen.length > 0 ? chosen : names).map((name) => walk.group(name)),
  )) {
    if (isProblem(group)) return group;
    groups.push(group);
  }
  if (groups.length === 0)
    return { members: [{ ...round.own, role: "sentinel", reading: round.ownReading }] };
  const members = await Promise.all(
    namedIn(groups).map(async (member) => ({
      ...member,
      reading: await walk.read(member.place, member.role === "sentinel" ? "sentinel" : "server"),
    })),
  );
  const { source } = round;
  return { members: source.isThorough ? await withSetups(source, members) : members, groups };
}

class SentinelWalk {
  /** Returns a sentinel's primaries by their names. */
  readonly primariesAt = memoize(async (address: string): Promise<Map<string, Entry> | Problem> => {
    const replies = await this.round.source.ask(address, [["SENTINEL", "MASTERS"]], "sentinel");
    const reply = firstReply("SENTINEL MASTERS", replies);
    if (isProblem(reply)) return reply;
    return new Map(recordsIn(reply).map((entry) => [entry.get("name") ?? "", entry]));
  });

  constructor(private readonly round: Round) {}

  async read(place: Place, login: LoginKind): Promise<Reading> {
    return remoteProblem(place) ?? this.round.source.read(addressText(place), login);
  }

  /** Asks the first sentinel, then the sentinels that it knows, and so on. */
  async group(name: string): Promise<Group | Problem> {
    const { ownPlace, source } = this.round;
    const first = await this.view(ownPlace, name);
    if ("code" in first)
      return { code: first.code === "silent" ? "silent" : "denied", text: first.text };
    const views = [first];
    const unasked: Unasked[] = [];
    const asked = new Set([keyOf(ownPlace)]);
    while (source.isThorough) {
      const next = distinct(views.flatMap(({ peers }) => peers))
        .filter(({ place }) => !asked.has(keyOf(place)))
        .slice(0, sentinelMembersMax - asked.size);
      if (next.length === 0) break;
      for (const { place } of next) asked.add(keyOf(place));
      for (const view of await Promise.all(next.map(({ place }) => this.view(place, name)))) {
        if ("code" in view) unasked.push(view);
        // The user may have named the first sentinel by another address than the one that it announces.
        else if (
          view.id === first.id &&
          !views.some(({ peers }) => at(peers, ownPlace)) &&
          (await this.isFirst(view.place))
        )
          views[0] = view;
        else views.push(view);
      }
    }
    const { primary, peers, quorum, isFailingOver } = first;
    return {
      name: fromByteText(name),
      primary: addressText(primary.place),
      quorum,
      sentinels: [views[0]!, ...peers].map(({ place }) => addressText(place)),
      reachableSentinelCount: 1 + peers.filter((peer) => standingOf(peer) === "up").length,
      isFailingOver,
      views,
      unasked,
    };
  }

  /** A sentinel with a copied file has the same ID as the first one, but another run ID. */
  private async isFirst(place: Place): Promise<boolean> {
    const reading = await this.read(place, "sentinel");
    const runId = infoText(this.round.ownReading.info, "run_id");
    return isAnswer(reading) && infoText(reading.info, "run_id") === runId;
  }

  private async view(place: Place, name: string): Promise<SentinelView | Unasked> {
    const { source, ownPlace } = this.round;
    const address = addressText(place);
    const stranger: Unasked = {
      place,
      code: "stranger",
      text: `it does not monitor '${fromByteText(name)}'`,
    };
    const reading = await this.read(place, "sentinel");
    if (!isAnswer(reading)) return { place, ...reading };
    if (place !== ownPlace && roleIn(reading) !== "sentinel") return stranger;
    const primaries = await this.primariesAt(address);
    if (isProblem(primaries)) return { place, ...primaries };
    const primary = primaries.get(name);
    if (primary === undefined) return stranger;
    // The dashboard only asks Atoll. The tools also ask sentinels that are older than SENTINEL REPLICAS.
    const commands = [
      ["SENTINEL", source.isThorough ? "SLAVES" : "REPLICAS", name],
      ["SENTINEL", "SENTINELS", name],
      ...(source.isThorough ? [["SENTINEL", "MYID"]] : []),
    ];
    const replies = await source.ask(address, commands, "sentinel");
    if (isProblem(replies)) return { place, ...replies };
    const [replicas, peers, id] = replies;
    const error = [replicas, peers].find((reply) => reply?.type === "error");
    if (error !== undefined) return { place, ...refusalOf("SENTINEL", error) };
    const see = async (entry: Entry): Promise<Seen> => {
      const named = { host: fromByteText(entry.get("ip") ?? ""), port: Number(entry.get("port")) };
      return seenOf(entry, await source.locate(named, place));
    };
    const seeAll = (reply: Reply | undefined): Promise<Seen[]> =>
      Promise.all(recordsIn(reply).slice(0, sentinelMembersMax).map(see));
    const seen = await see(primary);
    return {
      place,
      // The ID by which other sentinels know this one is not the run ID of INFO. Redis has SENTINEL MYID since 6.2.
      id: id?.type === "string" ? id.text : `run ${infoText(reading.info, "run_id")}`,
      isFailingOver: seen.flags.includes("failover_in_progress"),
      quorum: Number(primary.get("quorum")),
      downAfterMs: Number(primary.get("down-after-milliseconds")),
      epoch: Number(primary.get("config-epoch")),
      primary: seen,
      replicas: await seeAll(replicas),
      peers: await seeAll(peers),
    };
  }
}

type Named = Omit<Member, "reading"> & { readonly place: Place };

/** Lists each server and sentinel once, as the first view that names it describes it. */
function namedIn(groups: readonly Group[]): Named[] {
  const found = new Map<string, Named>();
  const add = (place: Place, rest: Omit<Named, "place" | "address" | "host">): void => {
    if (!found.has(keyOf(place)))
      found.set(keyOf(place), { ...endpointOf(place.host, place.port), place, ...rest });
  };
  for (const { name: group, views } of groups) {
    for (const { place, primary, replicas, peers } of views) {
      add(place, { role: "sentinel" });
      add(primary.place, { role: "primary", group, standing: standingOf(primary) });
      for (const replica of replicas) {
        add(replica.place, {
          role: "replica",
          group,
          standing: standingOf(replica),
          primary: addressText(primary.place),
          reportedLink: replica.isLinkUp ? "up" : "down",
        });
      }
      for (const peer of peers) add(peer.place, { role: "sentinel", standing: standingOf(peer) });
    }
  }
  return [...found.values()].slice(0, 2 * sentinelMembersMax * groups.length);
}

/** Only a primary is ever agreed to be down. For the others, this sentinel's opinion is all that there is. */
function standingOf({ flags }: Seen): FleetNode["standing"] {
  if (flags.includes("o_down")) return "failed";
  if (!flags.includes("s_down")) return "up";
  return flags.includes("master") ? "suspected" : "failed";
}

function seenOf(entry: Entry, place: Place): Seen {
  const count = (name: string): number => Number(entry.get(name) ?? 0);
  const flags = entry.get("flags") ?? "";
  const replyMs = count("last-ping-reply");
  const isRefused =
    replyMs < SILENT_AFTER_MS && count("last-ok-ping-reply") > replyMs + CLOCK_SLACK_MS;
  const isSilent =
    /s_down|disconnected/.test(flags) || count("last-ok-ping-reply") > SILENT_AFTER_MS;
  return {
    place,
    id: entry.get("runid") ?? "",
    contact: isRefused ? "refused" : isSilent ? "silent" : "good",
    flags: flags.split(","),
    downMs: count("s-down-time"),
    priority: count("slave-priority"),
    offset: count("slave-repl-offset"),
    isLinkUp: entry.get("master-link-status") === "ok",
    linkDownMs: count("master-link-down-time"),
  };
}
