/** The Uplink section of INFO. If there are several uplinks, it shows the one in the worst state. */

import {
  agedUplink,
  isSending,
  uplinkFigures,
  uplinkSilenceMs,
  uplinkStates,
} from "../../health/uplink.ts";
import { encodeCauses } from "../../health/wire.ts";
import { escapeSeparators } from "../../resp/keeper-info.ts";
import type { Node } from "../node.ts";
import { textOf } from "./fields.ts";

export function uplink({ history, clock, replication }: Node): string {
  const statuses = [...history.uplinks.values()].flatMap(({ status, toldMs, wasReplica }) => {
    const elapsedMs = clock.steadyMs() - toldMs;
    // The tool reports to primaries, so its silence after a failover does not mean that it has stopped.
    const isDemoted = replication.isReplica && !wasReplica && elapsedMs >= uplinkSilenceMs;
    return isDemoted ? [] : agedUplink(status, elapsedMs);
  });
  const [worst] = statuses.sort(
    (a, b) => uplinkStates.indexOf(b.state) - uplinkStates.indexOf(a.state),
  );
  if (worst === undefined) return "";
  const total = (name: "lost" | "warnings"): number =>
    statuses.reduce((sum, each) => sum + each[name], 0);
  const figures = { ...worst, lost: total("lost"), warnings: total("warnings") };
  // An uplink that is merely behind must not hide the warning of another one.
  const explained = isSending(worst) ? statuses.find(({ reason }) => reason !== "") : worst;
  return textOf([
    `uplink_state:${worst.state}`,
    `uplink_reason:${escapeSeparators(explained?.reason ?? "")}`,
    ...uplinkFigures.map((name) => `uplink_${name}:${figures[name]}`),
    ...(explained?.causes.length ? [`uplink_causes:${encodeCauses(explained.causes)}`] : []),
  ]);
}
