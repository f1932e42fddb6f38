/** `atoll ping --dir`. It ignores the other boxes: a supervisor must not restart this box because another has failed. */
import { resolve } from "node:path";
import { askBox } from "./control-socket.ts";

/** Returns undefined if the box and its own nodes answer. A box that waits for its site has no nodes. */
export async function healthProblem(directory: string): Promise<string | undefined> {
  const reply = await askBox(resolve(directory), undefined, true);
  if (!("state" in reply)) return reply.problem;
  const { phase, boxes } = reply.state;
  if (phase !== "running") return `the box is ${phase}`;
  const absent = boxes.find(({ isOwn }) => isOwn)?.absent[0];
  return absent && `the node on port ${absent.port} is ${absent.reason}`;
}
