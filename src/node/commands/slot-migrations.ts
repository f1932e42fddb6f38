/**
 * Atomic migration of slots: the commands of Valkey 9 (CLUSTER MIGRATESLOTS, GETSLOTMIGRATIONS, CANCELSLOTMIGRATIONS),
 * and SYNCSLOTS, by which the two nodes talk (`slot-export.ts`).
 */
import { untilZero } from "../../base/bytes/bytes.ts";
import { array, bulks, error, integer, ok, type ReplyValue } from "../../base/redis/reply.ts";
import { keepsLibraries } from "../../resp/capabilities.ts";
import type { ClusterRuntime } from "../cluster/cluster.ts";
import { type HostReply, noReply } from "../host-command.ts";
import { jobReply, parseRanges } from "../migration/slot-job.ts";
import type { SlotMove } from "../migration/slot-migrations.ts";
import { type HostCall, syntaxError } from "./host-call.ts";
import { followNotice, isSlotNotice } from "./slot-notices.ts";

export const slotMigrationHandlers: Readonly<
  Record<string, (cluster: ClusterRuntime, call: HostCall) => HostReply>
> = {
  migrateslots: (cluster, call) => {
    const moves = parseMoves(call);
    if (typeof moves === "string") return error(moves);
    const fault = cluster.migrations.export(moves);
    return fault === undefined ? ok : error(fault);
  },
  getslotmigrations: (cluster) => array(cluster.migrations.jobs.map(jobReply)),
  cancelslotmigrations: (cluster) =>
    cluster.migrations.cancelExports("Cancelled by the user")
      ? ok
      : error("ERR No migrations ongoing"),
  syncslots: (cluster, call) => {
    const { migrations } = cluster;
    if (isSlotNotice(call)) return followNotice(migrations.primaryMoves, call);
    const current = migrations.importOf(call.client);
    switch (call.word(2)) {
      case "begin":
        return begin(cluster, call);
      case "request":
        return request(cluster, call);
      case "settled":
        return array(migrations.leftovers.settledSlots.map((slot) => integer(slot)));
      case "served":
        return served(cluster);
      case "copies":
        return copies(cluster, call);
      case "capabilities":
        return bulks([keepsLibraries]);
      case "mark":
        current?.acknowledge();
        return noReply;
      case "paused":
        current?.takeOver();
        return noReply;
      default:
        return syntaxError;
    }
  },
};

/** SLOTSRANGE first last [first last ...] NODE id, once or several times. */
function parseMoves(call: HostCall): SlotMove[] | string {
  // Valkey compares these words as C strings, and its client sends them with their zero byte.
  const keyword = (at: number): string => untilZero(call.word(at));
  const moves: SlotMove[] = [];
  for (let at = 2; at < call.count;) {
    if (keyword(at) !== "slotsrange") return "ERR syntax error";
    const words: string[] = [];
    for (at++; at < call.count && keyword(at) !== "node"; at++) words.push(call.text(at));
    const ranges = parseRanges(words);
    if (typeof ranges === "string") return ranges;
    if (at + 1 >= call.count) return "ERR syntax error";
    moves.push({ ranges, targetId: call.text(at + 1) });
    at += 2;
  }
  return moves;
}

/** BEGIN SOURCE id NAME name SLOTSRANGE first last [first last ...]. */
function begin(cluster: ClusterRuntime, call: HostCall): HostReply {
  const words = [3, 5, 7].map((at) => call.word(at)).join(" ");
  const ranges = parseRanges(call.argv.slice(8).map((_, index) => call.text(index + 8)));
  if (words !== "source name slotsrange" || typeof ranges === "string") return syntaxError;
  const fault = cluster.migrations.import(call.client, call.text(4), call.text(6), ranges);
  return fault === undefined ? noReply : error(fault);
}

/** REQUEST NAME name NODE id SLOTSRANGE first last [first last ...]: the target asks for slots of this node. */
function request(cluster: ClusterRuntime, call: HostCall): HostReply {
  const words = [3, 5, 7].map((at) => call.word(at)).join(" ");
  const ranges = parseRanges(call.argv.slice(8).map((_, index) => call.text(index + 8)));
  if (words !== "name node slotsrange" || typeof ranges === "string") return syntaxError;
  const move = { ranges, name: call.text(4), targetId: call.text(6) };
  const fault = cluster.migrations.exportOnRequest(move);
  return fault === undefined ? ok : error(fault);
}

/** SERVED: our slots that are not being moved. Just after a restart, another node may have some of them. */
function served({ core, migrations }: ClusterRuntime): ReplyValue {
  if (core.queries.state !== "ok") return error("CLUSTERDOWN The cluster is down");
  return array(migrations.leftovers.servedSlots.map((slot) => integer(slot)));
}

/** COPIES id [first last ...]: from our primary (`copies.ts`). */
function copies(cluster: ClusterRuntime, call: HostCall): ReplyValue {
  const words = call.argv.slice(4).map((_, index) => call.text(index + 4));
  const ranges = words.length === 0 ? [] : parseRanges(words);
  if (call.count < 4 || typeof ranges === "string") return syntaxError;
  cluster.migrations.copies.onTold(call.text(3), ranges);
  return ok;
}
