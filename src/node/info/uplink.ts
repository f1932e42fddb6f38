/** The section Uplink of INFO. Of several uplinks it shows the one in the worst state. */
import { escapeSeparators } from "../../resp/keeper-info.ts";
import {
  agedUplink,
  uplinkFigures,
  uplinkSilenceMs,
  uplinkStates,
} from "../../resp/uplink-info.ts";
import type { Node } from "../node.ts";
import { textOf } from "./fields.ts";

export function uplink({ history, clock, replication }: Node): string {
  const standings = [...history.uplinks.values()].flatMap(({ standing, toldMs, wasReplica }) => {
    const elapsedMs = clock.steadyMs() - toldMs;
    // The tool reports to primaries, so its silence after a failover does not mean that it has stopped.
    const isDemoted = replication.isReplica && !wasReplica && elapsedMs >= uplinkSilenceMs;
    return isDemoted ? [] : agedUplink(standing, elapsedMs);
  });
  const [worst] = standings.sort(
    (a, b) => uplinkStates.indexOf(b.state) - uplinkStates.indexOf(a.state),
  );
  if (worst === undefined) return "";
  const lost = standings.reduce((sum, each) => sum + each.lost, 0);
  return textOf([
    `uplink_state:${worst.state}`,
    `uplink_reason:${escapeSeparators(worst.reason)}`,
    ...uplinkFigures.map((name) => `uplink_${name}:${name === "lost" ? lost : worst[name]}`),
  ]);
}
