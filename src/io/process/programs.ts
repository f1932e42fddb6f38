/** Runs other programs: the scripts of a sentinel. */
import { accessSync, constants, statSync } from "node:fs";
import { constants as system } from "node:os";
import { attempt } from "../../base/attempt.ts";
import { absolutePath, pathBytes } from "../files/path.ts";
import { givenEnvironment } from "./daemon.ts";

export function isExecutable(path: string): boolean {
  const isFile = attempt(() => {
    accessSync(pathBytes(path), constants.X_OK);
    return statSync(pathBytes(path)).isFile();
  });
  return isFile === true;
}

/**
 * Starts a program without a shell and without a search in PATH. It gets our output, and no other descriptor. `signal`
 * is 0 if it has exited by itself. Returns undefined if it cannot be started.
 */
export function startProgram(
  [path = "", ...words]: readonly string[],
  onEnd: (code: number, signal: number) => void,
): { readonly pid: number; kill(): void } | undefined {
  // The runtime takes only text, which it encodes as UTF-8.
  const argv = [absolutePath(path), ...words].map((word) => Buffer.from(word, "latin1").toString());
  const child = attempt(() =>
    Bun.spawn(argv, { stdio: ["ignore", "inherit", "inherit"], env: givenEnvironment() }),
  );
  if (child === undefined) return undefined;
  void child.exited.then((code) => {
    const { signalCode } = child;
    if (signalCode === null) onEnd(code, 0);
    else onEnd(0, typeof signalCode === "number" ? signalCode : system.signals[signalCode]);
  });
  return { pid: child.pid, kill: () => child.kill("SIGKILL") };
}
