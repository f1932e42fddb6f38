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
  readonly epoch: number;
  readonly nodeTimeoutMs: number;
  readonly primary: NamedPort;
  readonly otherSentinels: readonly NamedPort[];
}

const unknownName = error("ERR No such master with that name");

type Question = (view: SiteView) => ReplyValue;

const withoutName = new Map<string, Question>([
  ["masters", (view) => array([describePrimary(view)])],
  ["myid", ({ ownId }) => bulk(ownId)],
]);

const addressQuestion = "get-master-addr-by-name";

const withName = new Map<string, Question>([
  [addressQuestion, ({ primary }) => bulks([primary.host, `${primary.port}`])],
  ["master", describePrimary],
  ["sentinels", (view) => array(view.otherSentinels.map((other) => describeSentinel(view, other)))],
  // Every plain port reports the primary role. Predis sends reads to a listed replica by default, and fails them if
  // that server has another role.
  ["replicas", () => emptyArray],
  [
    "ckquorum",
    ({ otherSentinels }) => {
      const count = 1 + otherSentinels.filter(({ isDown }) => !isDown).length;
      return simple(
        `OK ${count} usable Sentinels. Quorum and failover authorization can be reached`,
      );
    },
  ],
]);

const aliases = new Map([
  ["get-primary-addr-by-name", addressQuestion],
  ["primaries", "masters"],
  ["primary", "master"],
  ["slaves", "replicas"],
]);

/** Answers a subcommand of SENTINEL. Returns undefined for those that only operators and sentinels send. */
export function answerSentinel(
  view: SiteView,
  given: string,
  name: string | undefined,
): ReplyValue | undefined {
  const subcommand = aliases.get(given) ?? given;
  const question = withName.get(subcommand);
  if (question === undefined) return withoutName.get(subcommand)?.(view);
  if (name === view.name) return question(view);
  return subcommand === addressQuestion ? nullArray : unknownName;
}

function describePrimary(view: SiteView): ReplyValue {
  const { primary, boxCount } = view;
  return fieldMap({
    name: view.name,
    ...commonFields(view, primary, "master"),
    "info-refresh": primary.silentMs,
    "role-reported": "master",
    "role-reported-time": primary.silentMs,
    "config-epoch": view.epoch,
    "num-slaves": 0,
    "num-other-sentinels": boxCount - 1,
    quorum: majorityOf(boxCount),
    "failover-timeout": 2 * view.nodeTimeoutMs,
    "parallel-syncs": Math.max(1, boxCount - 1),
  });
}

function describeSentinel(view: SiteView, other: NamedPort): ReplyValue {
  return fieldMap({
    name: other.id,
    ...commonFields(view, other, "sentinel"),
    "last-hello-message": other.silentMs,
    "voted-leader": "?",
    "voted-leader-epoch": 0,
  });
}

/** The order is that of Redis, because Predis reads fields by their position. */
function commonFields(
  { nodeTimeoutMs }: SiteView,
  { id, host, port, isDown, silentMs }: NamedPort,
  role: "master" | "sentinel",
): Record<string, string | number | undefined> {
  const downMs = isDown ? Math.max(0, silentMs - nodeTimeoutMs) : undefined;
  const downFlags = role === "master" ? "s_down,o_down" : "s_down";
  return {
    ip: host,
    port,
    runid: id,
    flags: isDown ? `${downFlags},${role},disconnected` : role,
    "link-pending-commands": 0,
    "link-refcount": 1,
    "last-ping-sent": isDown ? silentMs : 0,
    "last-ok-ping-reply": silentMs,
    "last-ping-reply": silentMs,
    "s-down-time": downMs,
    "o-down-time": role === "master" ? downMs : undefined,
    "down-after-milliseconds": nodeTimeoutMs,
  };
}

export function answerInfo(view: SiteView, wanted: readonly string[]): ReplyValue {
  const { name, primary, boxCount } = view;
  const address = `${primary.host}:${primary.port}`;
  const status = primary.isDown ? "odown" : "ok";
  const sections = {
    // `atoll status` tells this port from a sentinel by the absence of `tcp_port`.
    server: [
      "# Server",
      `redis_version:${view.version}`,
      "redis_mode:sentinel",
      `run_id:${view.ownId}`,
    ],
    sentinel: [
      "# Sentinel",
      "sentinel_masters:1",
      "sentinel_tilt:0",
      "sentinel_tilt_since_seconds:-1",
      "sentinel_running_scripts:0",
      "sentinel_scripts_queue_length:0",
      "sentinel_simulate_failure_flags:0",
      `master0:name=${name},status=${status},address=${address},slaves=0,sentinels=${boxCount}`,
    ],
  };
  const isWanted = (section: string): boolean =>
    wanted.length === 0 ||
    wanted.some((word) => [section, "all", "default", "everything"].includes(word.toLowerCase()));
  const texts = Object.entries(sections)
    .filter(([section]) => isWanted(section))
    .map(([, lines]) => `${lines.join("\r\n")}\r\n`);
  return bulk(texts.join("\r\n"));
}
