/**
 * Runs a page's examples as its reader would: unchanged, one after the other, in one shell on a terminal. The shell has
 * namespaces of its own. So the documented ports are free, no example reaches another server, and when the shell ends,
 * the kernel ends all that it has started.
 */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { scaled } from "../support/run/machine-speed.ts";
import type { Needs } from "../support/run/needs.ts";
import { pythonWithRedis } from "../support/workloads/writers.ts";
import { type Example, root } from "./markdown.ts";

/** For a page that hangs. */
export const PAGE_MS_MAX = scaled(180_000);

const ISOLATED = "unshare --map-root-user --net --pid --mount-proc --kill-child".split(" ");
/** A daemon without `pidfile` writes to /run. */
const SET_UP = "ip link set lo up; mount -t tmpfs none /run";
const STRICT = `set -eo pipefail; trap 'echo "failed: $BASH_COMMAND"' ERR`;
const SEPARATOR = "--- end of the example ---";
/** These leave the exit code 0: error replies in `atoll cli` and `atoll cluster call`, and findings of the latter. */
const COMPLAINT = /^.*(?:\(error\)|\[ERR\]|\[WARNING\]).*|^[\d.]+:\d+: [A-Z]{3,} .*/m;

const python = pythonWithRedis();

/** Returns what the machine needs for these examples. */
export function needsOf(examples: readonly Example[]): Needs {
  const isUsed = (program: string) => examples.some(({ commands }) => commands.includes(program));
  const used = ["curl", "redis-server"].filter(isUsed);
  // No program has the name of Debian's package, so the reason for the skip names it.
  if (isUsed("python3")) used.push(python ?? "python3-redis");
  return {
    programs: ["bash", "unshare", "ip", ...used],
    probe: { command: [...ISOLATED, "sh", "-ec", SET_UP], what: "user namespaces" },
  };
}

/** Returns what is wrong with the examples, each with its line and output. */
export async function problemsOf(examples: readonly Example[], atoll: string): Promise<string[]> {
  const steps = examples.map(({ commands }) => `${commands}echo '${SEPARATOR}'`);
  const outputs = (await runShell(steps.join("\n"), atoll)).split(`${SEPARATOR}\n`);
  const completed = outputs.length - 1;
  return examples.slice(0, completed + 1).flatMap((example, index) => {
    const output = outputs[index] ?? "";
    const problem = index < completed ? problemIn(output, example) : "does not complete";
    return problem === undefined ? [] : [`line ${example.line} ${problem}:\n${output}`];
  });
}

function problemIn(output: string, { shownOutput }: Example): string | undefined {
  if (COMPLAINT.test(output)) return "gets an error";
  if (shownOutput === undefined) return undefined;
  const pattern = shownOutput.split("...\n").map(RegExp.escape).join("(?:.*\n)*");
  return new RegExp(`^${pattern}$`).test(output) ? undefined : "prints something else";
}

/** Returns what the terminal shows, up to the first command that fails. */
async function runShell(script: string, atoll: string): Promise<string> {
  const home = mkdtempSync(join(tmpdir(), "atoll-examples-"));
  const bin = join(home, ".bin");
  mkdirSync(bin);
  symlinkSync(atoll, join(bin, "atoll"));
  // In place of the client libraries that the reader installs.
  symlinkSync(join(root, "node_modules"), join(home, "node_modules"));
  if (python !== undefined) symlinkSync(python, join(bin, "python3"));
  const chunks: Buffer[] = [];
  const closed = Promise.withResolvers<void>();
  const shell = Bun.spawn([...ISOLATED, "bash", "-c", [STRICT, SET_UP, script].join("\n")], {
    cwd: home,
    env: { HOME: home, PATH: `${bin}:${process.env["PATH"]}`, TERM: "xterm" },
    timeout: PAGE_MS_MAX,
    killSignal: "SIGKILL",
    terminal: {
      data: (_, chunk) => void chunks.push(Buffer.from(chunk)),
      exit: () => closed.resolve(),
    },
  });
  await Promise.all([shell.exited, closed.promise]);
  shell.terminal?.close();
  rmSync(home, { recursive: true, force: true });
  return stripVTControlCharacters(Buffer.concat(chunks).toString()).replaceAll("\r", "");
}
