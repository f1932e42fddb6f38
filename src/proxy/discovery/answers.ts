/**
 * Builds the SENTINEL and INFO replies of a site's Sentinel port. They contain the fields that Redis Sentinel clients
 * read.
 */
import {
  array,
  bulk,
  bulks,
  emptyArray,
  error,
  nullArray,
  type ReplyValue,
  simple,
  verbatim,
} from "../../base/redis/reply.ts";
import { majorityOf } from "../../base/redis/votes.ts";
import { fieldMap } from "../../sentinel/commands/describe.ts";
import type { NamedPort } from "./directory.ts";

/** The state of the site as it is presented to one Sentinel client. */
export interface SiteView {
  readonly name: string;
  readonly ownId: string;
  /** The version of Redis that the server reports. */
  readonly version: string;
  readonly boxCount: number;
  /** The address to report as the primary. Undefined while this box is cut off or is not sure of the address. */
  readonly primary: NamedPort | undefined;
  /** True if other boxes may know the primary although this box cannot. See `Directory.isUninformed`. */
  readonly isUninformed: boolean;
  readonly otherSentinels: readonly NamedPort[];
}

export const refusal: ReplyValue = error(
  "ERR This is the Sentinel port of a site. It only tells clients where to connect, and has no such command",
);
const unknownName = error("ERR No such master with that name");
const unsureText = "This box is cut off, or does not know a working primary. Ask another box";

export function wrongCount(command: string): ReplyValue {
  return error(`ERR wrong number of arguments for '${command}' command`);
}

type Question = (view: SiteView) => ReplyValue;

const withoutName = new Map<string, Question>([
  ["masters", (view) => array(view.primary ? [describePrimary(view, view.primary)] : [])],
  ["myid", ({ ownId }) => bulk(ownId)],
]);

const addressQuestion = "get-master-addr-by-name";

const withName = new Map<string, Question>([
  [
    addressQuestion,
    ({ primary }) => (primary ? bulks([primary.host, `${primary.port}`]) : nullArray),
  ],
  [
    "master",
    (view) =>
      view.primary ? describePrimary(view, view.primary) : error(`IDONTKNOW ${unsureText}`),
  ],
  ["sentinels", ({ otherSentinels }) => array(otherSentinels.map(describeSentinel))],
  // List no replicas. Every plain port reports the primary role, so a client that verifies a replica's role would
  // reject it.
  ["replicas", () => emptyArray],
  [
    "ckquorum",
    ({ primary }) =>
      primary
        ? simple("OK This box reaches the majority of the site")
        : error(`NOQUORUM ${unsureText}`),
  ],
]);

const aliases = new Map([
  ["get-primary-addr-by-name", addressQuestion],
  ["primaries", "masters"],
  ["primary", "master"],
  ["slaves", "replicas"],
]);

/**
 * Answers a SENTINEL command, whose arguments are `words`. Returns "close" if the client should ask another box for the
 * primary's address.
 *
 * Closing the connection is the only response that makes all client libraries try another box: Predis fails on nil, and
 * Ruby's client fails on an error. However, Predis then never asks this box again, so the connection must not be closed
 * merely because an election is in progress.
 */
export function answerSentinel(view: SiteView, words: readonly string[]): ReplyValue | "close" {
  const given = words[0]?.toLowerCase();
  if (given === undefined) return wrongCount("sentinel");
  const subcommand = aliases.get(given) ?? given;
  const question = withName.get(subcommand) ?? withoutName.get(subcommand);
  if (question === undefined) return refusal;
  const takesName = withName.has(subcommand);
  if (words.length !== (takesName ? 2 : 1)) return wrongCount(`sentinel|${given}`);
  if (subcommand === addressQuestion && view.isUninformed) return "close";
  if (!takesName || words[1] === view.name) return question(view);
  return subcommand === addressQuestion ? nullArray : unknownName;
}

function describePrimary({ name, boxCount }: SiteView, { id, host, port }: NamedPort): ReplyValue {
  return fieldMap({
    name,
    ip: host,
    port,
    runid: id,
    flags: "master",
    "role-reported": "master",
    "num-slaves": 0,
    "num-other-sentinels": boxCount - 1,
    quorum: majorityOf(boxCount),
  });
}

function describeSentinel({ id, host, port, isReached }: NamedPort): ReplyValue {
  const flags = isReached ? "sentinel" : "s_down,sentinel,disconnected";
  return fieldMap({ name: id, ip: host, port, runid: id, flags });
}

export function answerInfo(view: SiteView, wanted: readonly string[]): ReplyValue {
  const { name, primary, boxCount } = view;
  const address = primary && `${primary.host}:${primary.port}`;
  const sections = {
    server: [
      "# Server",
      `redis_version:${view.version}`,
      "redis_mode:sentinel",
      `run_id:${view.ownId}`,
    ],
    sentinel: [
      "# Sentinel",
      `sentinel_masters:${address ? 1 : 0}`,
      "sentinel_tilt:0",
      ...(address
        ? [`master0:name=${name},status=ok,address=${address},slaves=0,sentinels=${boxCount}`]
        : []),
    ],
  };
  const isWanted = (section: string): boolean =>
    wanted.length === 0 ||
    wanted.some((word) => [section, "all", "default", "everything"].includes(word.toLowerCase()));
  const texts = Object.entries(sections)
    .filter(([section]) => isWanted(section))
    .map(([, lines]) => `${lines.join("\r\n")}\r\n`);
  return verbatim(texts.join("\r\n"));
}
