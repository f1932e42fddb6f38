/** Runs external programs for the build scripts. */
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

export const root = dirname(dirname(fileURLToPath(import.meta.url)));

interface Printed {
  readonly output: string;
  readonly errors: string;
}

/** Runs an installed package's command-line program with Node.js. The result and errors are as for `runProgram`. */
export function runTool(name: string, binary: string, ...args: string[]): Promise<Printed> {
  return runProgram(["node", join(root, "node_modules", name, "bin", binary), ...args]);
}

/** Returns what the program has printed. Throws an error with its messages if it fails. */
export async function runProgram(command: string[]): Promise<Printed> {
  const child = Bun.spawn(command, {
    cwd: root,
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
  });
  const [output, errors, status] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
    child.exited,
  ]);
  if (status !== 0) throw new Error(`${output}${errors}`.trim() || `exit code ${status}`);
  return { output, errors };
}
