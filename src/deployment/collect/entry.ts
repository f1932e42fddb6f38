/**
 * Finds the deployment behind any address that a user may know: a node, a sentinel, a plain port or a site's Sentinel
 * port.
 */
import { addressText, splitAddress } from "../../base/net/address.ts";
import { infoNumber, infoParts, infoText } from "../../resp/info-fields.ts";
import type { Fleet } from "../fleet.ts";
import { isProblem, type Problem } from "../problem.ts";
import { collect } from "./collect.ts";
import { isOutOfReach } from "./contacts.ts";
import { roleIn } from "./facts.ts";
import { remoteProblem } from "./round.ts";
import {
  type Answer,
  askServer,
  askSetting,
  isAnswer,
  type Reading,
  type Source,
  silence,
} from "./source.ts";

const HELLO_CHANNEL = "__sentinel__:hello";

export interface ListeningSource extends Source {
  /**
   * Anyone who may publish can forge a sentinel's announcement. This is false if following one could give a password
   * away.
   */
  readonly followsAnnouncements: boolean;
  /** False if trying the sentinels' login on an unknown server could give a second password away. */
  readonly triesSentinelLogin: boolean;
  /** Returns the next message on a channel of a server. */
  listen(address: string, channel: string): Promise<string | Problem>;
}

export async function collectFrom(
  source: ListeningSource,
  address: string,
): Promise<Fleet | Problem> {
  const reading = await readWithEitherLogin(source, address);
  if (!isAnswer(reading)) return reading;
  const { info } = reading;
  if (roleIn(reading) === "sentinel") {
    const isOfSite = infoText(info, "tcp_port") === undefined;
    return isOfSite
      ? behindSentinelPort(source, address, reading)
      : collect(source, { address, kind: "sentinel" });
  }
  if (infoNumber(info, "plain_client") === 1) return behindPlainPort(source, address);
  if (infoNumber(info, "cluster_enabled") === 1)
    return collect(source, { address, kind: "cluster" });
  if (infoText(info, "role") === undefined) return silence("its reply to INFO names no role");
  const servers = await collect(source, { address, kind: "servers" });
  if (isProblem(servers) || !infoNumber(info, "pubsub_channels")) return servers;
  const watched = (await sentinelsOf(source, address, servers)) ?? servers;
  if (isProblem(watched)) return { ...servers, sentinelProblem: watched };
  if (includes(watched, reading)) return watched;
  return {
    ...servers,
    sentinelProblem: silence(`they do not list ${address} as a working server`),
  };
}

/** Begins at the first of these addresses that can be asked. If none can, returns the problem of the first. */
export async function collectFromAny(
  source: ListeningSource,
  addresses: readonly string[],
): Promise<Fleet | Problem> {
  let problem: Problem | undefined;
  for (const address of addresses) {
    const state = await collectFrom(source, address);
    if (!isProblem(state)) return state;
    problem ??= state;
  }
  return problem ?? silence("no node is running");
}

async function readWithEitherLogin(source: ListeningSource, address: string): Promise<Reading> {
  const reading = await source.read(address, "server");
  if (isAnswer(reading) || reading.code !== "denied") return reading;
  if (!source.triesSentinelLogin)
    return { ...reading, text: `${reading.text}; if it is a sentinel, give --sentinel-password` };
  const second = await source.read(address, "sentinel");
  return isAnswer(second) && roleIn(second) === "sentinel" ? second : reading;
}

function includes({ nodes }: Fleet, { info }: Answer): boolean {
  return nodes.some(({ facts }) => facts?.runId === (infoText(info, "run_id") ?? ""));
}

async function behindSentinelPort(
  source: Source,
  address: string,
  { info }: Answer,
): Promise<Fleet | Problem> {
  const primary = infoParts(infoText(info, "master0"));
  const named = primary.get("address");
  if (named === undefined || primary.get("status") !== "ok")
    return silence(
      "it is the Sentinel port of a box that knows no working primary; query the box's usual port to see why",
    );
  const place = await source.locate(
    splitAddress(named),
    await source.locate(splitAddress(address)),
  );
  const state = remoteProblem(place) ?? (await behindPlainPort(source, addressText(place)));
  if (!isProblem(state) || !isOutOfReach(state)) return state;
  const text =
    `it is the Sentinel port of a box, and the working primary that it names, ${named}, ` +
    "cannot be reached from here; use the usual port of a node";
  return { code: "remote", text };
}

/**
 * A plain port hides the cluster. The run ID shows whether the usual port on the same host leads to the same cluster.
 */
async function behindPlainPort(source: Source, plainAddress: string): Promise<Fleet | Problem> {
  const reading = await source.read(plainAddress, "server");
  if (!isAnswer(reading)) return reading;
  const hidden = (reason: string): Problem => ({
    code: "denied",
    text: `it is a plain port, which hides the cluster, and ${reason}; use the usual port of a node`,
  });
  for (const name of ["port", "tls-port"]) {
    const port = await askSetting(source, plainAddress, name);
    if (typeof port !== "string") return hidden(port.text);
    if (!Number(port)) continue;
    const address = addressText(splitAddress(plainAddress).host, Number(port));
    const fleet = await collect(source, { address, kind: "cluster" });
    if (!isProblem(fleet) && includes(fleet, reading)) return fleet;
  }
  return hidden("the node behind it cannot be asked on this host");
}

/**
 * Sentinels subscribe to a channel of each server, and announce themselves there. Returns undefined if there are none.
 */
async function sentinelsOf(
  source: ListeningSource,
  server: string,
  { nodes }: Fleet,
): Promise<Fleet | Problem | undefined> {
  const counts = await askServer(source, server, "PUBSUB", "NUMSUB", HELLO_CHANNEL);
  // The user of a single server does not need this right, because sentinels would have no replica to promote.
  if (isProblem(counts)) return counts.code === "denied" && nodes.length === 1 ? undefined : counts;
  if (!Number(counts.items[1]?.text)) return undefined;
  if (!source.followsAnnouncements) {
    const text =
      "their address is known only from a Pub/Sub message, " +
      "and passwords are sent to such an address only if you give --sentinel-password";
    return { code: "denied", text };
  }
  const hello = await source.listen(server, HELLO_CHANNEL);
  if (typeof hello !== "string") return hello;
  const [host = "", port, , , group] = hello.split(",");
  if (group === undefined) return silence(`a message on ${HELLO_CHANNEL} is not from a sentinel`);
  const place = await source.locate(
    { host, port: Number(port) },
    await source.locate(splitAddress(server)),
  );
  return (
    remoteProblem(place) ??
    collect(source, { address: addressText(place), kind: "sentinel", group })
  );
}
