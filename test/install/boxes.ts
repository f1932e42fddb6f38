/** Three boxes in one scratch root. Each has an address of the loopback network, and its own mounts and processes. */
import { untilTool } from "../support/tools/status.ts";
import type { ScratchRoot } from "./scratch-root.ts";

export const boxAddresses = ["127.0.0.2", "127.0.0.3", "127.0.0.4"];

export interface InstalledBox {
  /** Runs a script as root, beside the box. */
  sh(script: string): Promise<string>;
  /** Waits until a script succeeds there. */
  until(script: string): Promise<void>;
  /** The exit code. */
  readonly ended: Promise<number>;
  /** Sends SIGTERM to the box alone. */
  stop(): Promise<number>;
}

/** `script` makes the box's mounts, changes to its directory, and becomes the box, as process 1. */
export async function startBox(
  system: ScratchRoot,
  script: string,
  ...args: readonly string[]
): Promise<InstalledBox> {
  const marker = `/tmp/box-${crypto.randomUUID()}`;
  const ended = system.run(
    `echo $$ > ${marker}; exec unshare --pid --fork --mount-proc sh -ec "$@"`,
    ...[script, "sh", ...args],
  );
  let output: string | undefined;
  void ended.then((run) => {
    output = run.output + run.errors;
  });
  const own = `$(cat /proc/$(cat ${marker})/task/*/children)`;
  const enter = `exec nsenter --target ${own} --mount --pid --root --wd sh -ec "$1"`;
  const waitFor = async (outer: string, inner = ""): Promise<void> => {
    let last = "";
    const succeeds = async () => {
      if (output !== undefined) throw new Error(`the box has ended:\n${output}`);
      const run = await system.run(outer, inner);
      last = run.output + run.errors;
      return run.code === 0;
    };
    await untilTool(succeeds, 60_000, () => `${outer} ${inner}\n${last}`);
  };
  await waitFor(`grep -qx atoll /proc/$(echo ${own})/comm`);
  const code = ended.then((run) => run.code);
  return {
    sh: (inner) => system.sh(enter, inner),
    until: (inner) => waitFor(enter, inner),
    ended: code,
    stop: () => system.sh(`kill ${own}`).then(() => code),
  };
}

/** Returns the command of a client of the box at `address`, with the password that follows from `secretFile`. */
export function client(address: string, secretFile: string): string {
  return `REDISCLI_AUTH=$(atoll secret --password ${secretFile}) atoll cli -e -c -h ${address} -p 7000`;
}
