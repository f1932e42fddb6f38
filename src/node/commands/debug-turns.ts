/** DEBUG TURN-LENGTH, which reports how long event loop iterations ("turns") take. */
import { Client as Field } from "../../../assembly/abi.ts";
import { array, bulk, integer, ok, type ReplyValue } from "../../base/redis/reply.ts";
import type { ClientHandle } from "../../engine/engine.ts";
import type { Commons } from "../commons.ts";
import type { TurnMeter, TurnReport } from "../system.ts";
import { type HostCall, syntaxError } from "./host-call.ts";

/** Maximum number of work items that the reply lists for the longest event loop iteration. */
const partsMax = 6;

/**
 * DEBUG TURN-LENGTH START | STOP, which Redis does not have. STOP returns the number of turns since START and the
 * longest ones, in microseconds of wall time and of processor time. For the latter it lists the work: calls of the
 * engine by name (for commands, by command), and the rest as the host's. COUNTS returns for each of these names in how
 * many turns since START it was called.
 */
export function debugTurnLength(call: HostCall): ReplyValue {
  const { node } = call;
  const { turnMeter } = node.system;
  if (turnMeter === undefined) return syntaxError;
  if (call.word(2) === "start") {
    turnMeter.start();
    observeEngine(node, turnMeter);
    return ok;
  }
  if (call.word(2) === "counts") {
    return array(turnMeter.counts().flatMap(({ name, turns }) => [bulk(name), integer(turns)]));
  }
  if (call.word(2) !== "stop") return syntaxError;
  node.engine.observe(undefined);
  const report = turnMeter.stop();
  return array([
    bulk("turns"),
    integer(report.turns),
    bulk("longest-us"),
    integer(Math.round(report.longestMs * 1000)),
    bulk("longest-cpu-us"),
    integer(Math.round(report.longestCpuMs * 1000)),
    bulk("spent-on"),
    bulk(spentOn(report)),
  ]);
}

function observeEngine(node: Commons, meter: TurnMeter): void {
  const runs = new Set(["execute", "resume", "serveBlocked", "skipBlocked"]);
  node.engine.observe({
    clockMs: () => meter.cpuMs(),
    onCall: (name, first, elapsedMs) => {
      meter.note(runs.has(name) ? lastCommand(node, Number(first)) : name, elapsedMs);
    },
  });
}

function lastCommand(node: Commons, client: ClientHandle): string {
  return node.commands.rowOf(node.engine.clientWord(client, Field.LastCommandId))?.fullName ?? "?";
}

/** Formats the list of work: `sadd x7 5120 us, ..., host 700 us, 12 page faults`. */
function spentOn(report: TurnReport): string {
  const inEngine = report.parts.reduce((sum, part) => sum + part.cpuMs, 0);
  const texts = report.parts
    .slice(0, partsMax)
    .map(({ name, count, cpuMs }) => `${name} x${count} ${microseconds(cpuMs)}`);
  texts.push(`host ${microseconds(report.longestCpuMs - inEngine)}`);
  texts.push(`${report.pageFaults} page faults`);
  if (report.collected) texts.push("garbage collected");
  return texts.join(", ");
}

function microseconds(milliseconds: number): string {
  return `${Math.round(milliseconds * 1000)} us`;
}
