/** Asks a sentinel about one primary, then the sentinels that it knows, and so on. */

import { fromByteText } from "../../base/bytes/bytes.ts";
import { sentinelMembersMax } from "../../base/limits.ts";
import type { RespClient } from "../../remote/resp-client.ts";
import { infoText } from "../../resp/info-fields.ts";
import { fieldsOf, isError, type Reply } from "../../resp/reply.ts";
import type { Access } from "./access.ts";
import {
  distinct,
  type Facts,
  keyOf,
  type Missing,
  type Place,
  type Seen,
  type SentinelFacts,
  type Unasked,
} from "./facts.ts";

/** A sentinel pings at least once a second, and chooses no replica that has been silent for longer than this. */
const SILENT_AFTER_MS = 5_000;
/** The times of the last reply and of the last good one are not taken at the same instant. */
const CLOCK_SLACK_MS = 200;

/** Returns the names of the primaries that a sentinel monitors. */
export function askNames(access: Access, place: Place): Promise<string[] | Missing> {
  return access.visit(place, access.options.sentinels, async (client) => {
    const reply = await client.send(["SENTINEL", "MASTERS"]);
    if (isError(reply, /^ERR unknown command/))
      throw new Error("it is not a sentinel; those usually have the port 26379");
    if (reply.type === "error") throw new Error(fromByteText(reply.text));
    return reply.items.map((item) => textsOf(item)("name")).sort();
  });
}

export async function askSentinels(
  access: Access,
  first: Place,
  name: string,
): Promise<Pick<Facts, "sentinels" | "unaskedSentinels">> {
  const sentinels: SentinelFacts[] = [];
  const unaskedSentinels: Unasked[] = [];
  const asked = new Set<string>();
  for (let next = [first]; next.length > 0; ) {
    for (const place of next) asked.add(keyOf(place));
    const answers = await Promise.all(
      next.map(async (place) => {
        const ask = (client: RespClient) => askSentinel(access, client, place, name);
        return { place, ...(await access.visit(place, access.options.sentinels, ask)) };
      }),
    );
    for (const answer of answers) {
      if ("cause" in answer) unaskedSentinels.push(answer);
      else {
        // The first may have been named by another address than the one that it announces.
        const twin = sentinels.findIndex(({ id }) => id === answer.id);
        if (twin === 0 && !isAnnounced(sentinels, first)) sentinels[0] = answer;
        else sentinels.push(answer);
      }
    }
    next = distinct(sentinels.flatMap(({ peers }) => peers))
      .map(({ place }) => place)
      .filter((place) => !asked.has(keyOf(place)))
      .slice(0, sentinelMembersMax - asked.size);
  }
  return { sentinels, unaskedSentinels };
}

function isAnnounced(sentinels: readonly SentinelFacts[], place: Place): boolean {
  return sentinels.some(({ peers }) => peers.some((peer) => keyOf(peer.place) === keyOf(place)));
}

async function askSentinel(
  access: Access,
  client: RespClient,
  place: Place,
  name: string,
): Promise<SentinelFacts | Unasked> {
  const primary = await client.send(["SENTINEL", "MASTER", name]);
  if (isError(primary, /^ERR (?:No such|unknown command)/))
    return { place, cause: "stranger", text: `it does not monitor '${name}'` };
  if (primary.type === "error") throw new Error(fromByteText(primary.text));
  const [info, replicas, peers] = await Promise.all([
    client.text("INFO"),
    client.call("SENTINEL", "SLAVES", name),
    client.call("SENTINEL", "SENTINELS", name),
  ]);
  const see = async (reply: Reply): Promise<Seen> => {
    const text = textsOf(reply);
    const address = { host: text("ip"), port: Number(text("port")) };
    return readSeen(text, await access.locate(address, place));
  };
  const seeAll = ({ items }: Reply): Promise<Seen[]> =>
    Promise.all(items.slice(0, sentinelMembersMax).map(see));
  // The ID by which other sentinels know it is not the run ID of INFO. Redis has the command since 6.2.
  const id = await client.send(["SENTINEL", "MYID"]);
  const text = textsOf(primary);
  return {
    place,
    id: id.type === "error" ? `run ${infoText(info, "run_id")}` : id.text,
    isAtoll: infoText(info, "atoll_version") !== undefined,
    isTilted: infoText(info, "sentinel_tilt") === "1",
    isFailingOver: text("flags").includes("failover_in_progress"),
    quorum: Number(text("quorum")),
    downAfterMs: Number(text("down-after-milliseconds")),
    epoch: Number(text("config-epoch")),
    primary: await see(primary),
    replicas: await seeAll(replicas),
    peers: await seeAll(peers),
  };
}

function textsOf(reply: Reply): (name: string) => string {
  const fields = fieldsOf(reply);
  return (name) => fromByteText(fields.get(name)?.text ?? "");
}

export function readSeen(text: (name: string) => string, place: Place): Seen {
  const count = (name: string): number => Number(text(name));
  const replyMs = count("last-ping-reply");
  const isRefused =
    replyMs < SILENT_AFTER_MS && count("last-ok-ping-reply") > replyMs + CLOCK_SLACK_MS;
  const isSilent =
    /s_down|disconnected/.test(text("flags")) || count("last-ok-ping-reply") > SILENT_AFTER_MS;
  return {
    place,
    id: text("runid"),
    contact: isRefused ? "refused" : isSilent ? "silent" : "good",
    downMs: count("s-down-time"),
    priority: count("slave-priority"),
    offset: count("slave-repl-offset"),
    isLinkUp: text("master-link-status") === "ok",
    linkDownMs: count("master-link-down-time"),
  };
}
