/**
 * The liveness check behind `atoll ping --dir`. It ignores the other boxes, because a supervisor must not restart this
 * box when another one has failed.
 */
import { resolve } from "node:path";
import { probeBox } from "./control-socket.ts";

/**
 * Returns what is wrong, or undefined if the box and all its nodes answer. A box that is still waiting to join a site
 * has no nodes, so it passes.
 */
export async function healthProblem(directory: string): Promise<string | undefined> {
  const reply = await probeBox(resolve(directory));
  if (!("state" in reply)) return reply.problem;
  const { phase, boxes } = reply.state;
  if (phase !== "running") return `the box is ${phase}`;
  const absent = boxes.find(({ isOwn }) => isOwn)?.absent[0];
  return absent && `the node on port ${absent.port} is ${absent.reason}`;
}
