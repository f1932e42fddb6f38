/**
 * The heartbeat loop that a box runs instead of full rounds while nothing changes (a "rest", see `src/keeper/rest.ts`).
 * This is nearly all the work of a healthy box, and it runs with cold CPU caches, so it uses a single timer and no
 * promises.
 */
import type { Keeper } from "../keeper/core.ts";
import { essenceOf } from "../keeper/report.ts";
import type { BoxNodes } from "./nodes.ts";
import type { Peers } from "./peers/peers.ts";

export interface RestModules {
  readonly keeper: Keeper;
  readonly nodes: BoxNodes;
  readonly peers: Peers;
  /** Does the box's periodic housekeeping. Returns true if it has found something that requires a full round. */
  readonly housekeep: (nowMs: number) => boolean;
  readonly wake: () => void;
}

/**
 * Exchanges heartbeats until a full round is needed, and then calls `wake`. Returns a function that stops the
 * heartbeats earlier.
 */
export function startHeartbeats(modules: RestModules): () => void {
  const { keeper, nodes, peers, housekeep, wake } = modules;
  const { rest } = keeper;
  const links = nodes.answering;
  let uplink = keeper.uplink.report;

  // Watch the uplink's status, because the uplink process is the only part of the box that changes the box's report
  // between rounds.
  const hasUplinkChanged = (): boolean => {
    const before = uplink;
    uplink = keeper.uplink.report;
    return uplink !== before && essenceOf(uplink) !== essenceOf(before);
  };

  const mayRestOn = (): boolean => {
    const startMs = performance.now();
    if (housekeep(startMs) || nodes.hasDiskTrouble(startMs) || hasUplinkChanged()) return false;
    peers.readHeartbeats();
    // Read the clock again, because a hanging disk may have delayed the checks above.
    const nowMs = performance.now();
    const wallOffsetMs = Date.now() - nowMs;
    let ageMs = 0;
    let changeCount = 0;
    for (const { page } of links) {
      if (page === undefined) return false;
      ageMs = Math.max(ageMs, page.nodeAgeMs);
      changeCount += page.changeCount;
    }
    const reason = rest.check({ changeCount, nodesHeardMs: nowMs - ageMs, wallOffsetMs }, nowMs);
    if (reason === "changed node") for (const link of links) link.suspectSync();
    if (reason !== undefined) return false;
    keeper.readiness.confirm(nowMs);
    peers.sendHeartbeats(nowMs + wallOffsetMs);
    for (const { page } of links) page?.beatAsBox(performance.now() - rest.confirmedMs);
    return true;
  };

  const schedule = (): Timer => setTimeout(beat, Math.max(1, rest.checkMs - performance.now()));
  const beat = (): void => {
    if (mayRestOn()) timer = schedule();
    else wake();
  };
  let timer = schedule();
  return () => clearTimeout(timer);
}
