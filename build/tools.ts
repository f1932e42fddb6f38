import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

export const root = dirname(dirname(fileURLToPath(import.meta.url)));

/**
 * Runs a JavaScript program of an installed package in Node.js. Returns what it has written to its standard error.
 * Throws an error with its messages if it fails.
 */
export async function runTool(name: string, binary: string, ...args: string[]): Promise<string> {
  const program = join(root, "node_modules", name, "bin", binary);
  const child = Bun.spawn(["node", program, ...args], {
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
  return errors;
}
