/** Checks the path of `--plain-socket` before a box starts or restarts its nodes. */
import { fromByteText, toByteText } from "../base/bytes/bytes.ts";
import { socketFileProblem, socketUseProblem } from "../io/net/socket-file.ts";
import type { PlainSocket } from "./options.ts";

/**
 * Returns why the box's first node would be unable to create the Unix socket. It is not an error if the socket is in
 * use, because that node may be serving it right now.
 */
export function plainSocketProblem(socket: PlainSocket | undefined): string | undefined {
  if (socket === undefined) return undefined;
  const { path, permissions, group = "" } = socket;
  return refusal(
    path,
    socketFileProblem({ path: toByteText(path), permissions, group: toByteText(group) }),
  );
}

/**
 * Returns an error text if the socket path is already taken, so that a node which is about to start could not listen on
 * it.
 */
export function takenSocketProblem(path: string | undefined): string | undefined {
  return path && refusal(path, socketUseProblem(toByteText(path)));
}

function refusal(path: string, problem: string | undefined): string | undefined {
  return problem && `cannot use --plain-socket ${path}: ${fromByteText(problem)}`;
}
