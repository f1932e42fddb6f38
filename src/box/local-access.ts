/** Checks the path of `--plain-socket` before a box starts or restarts its nodes. */
import { fromByteText, toByteText } from "../base/bytes/bytes.ts";
import { socketFileProblem, socketUseProblem } from "../io/net/socket-file.ts";
import type { PlainSocket } from "./options.ts";

/** Returns why the first node could not create the socket. That node may be serving it now. */
export function plainSocketProblem(socket: PlainSocket | undefined): string | undefined {
  if (socket === undefined) return undefined;
  const { path, permissions, group = "" } = socket;
  return refusal(
    path,
    socketFileProblem({ path: toByteText(path), permissions, group: toByteText(group) }),
  );
}

/** Returns why a node that is about to start cannot have this path. */
export function takenSocketProblem(path: string | undefined): string | undefined {
  return path && refusal(path, socketUseProblem(toByteText(path)));
}

function refusal(path: string, problem: string | undefined): string | undefined {
  return problem && `cannot use --plain-socket ${path}: ${fromByteText(problem)}`;
}
