/** Runs the uplink's model in a process of its own, because it replaces the runtime's clocks, sockets and files. */
import { join } from "node:path";
import { buildServerModules } from "../../support/servers/server-modules.ts";

const runtimeOptions = {
  // The runtime has only a few fast memories, and would collect all garbage whenever a simulated server starts.
  BUN_JSC_useWasmFastMemory: "0",
  // The optimizing compilers cost more than they save in a short run.
  BUN_JSC_useFTLJIT: "0",
  BUN_JSC_useOMGJIT: "0",
};

/** Takes the arguments of `model-run.ts`, and returns its output without the seeds that have passed. */
export async function runModel(...args: (string | number)[]): Promise<string> {
  await buildServerModules();
  const command = [process.execPath, join(import.meta.dir, "model-run.ts"), ...args.map(String)];
  const child = Bun.spawn(command, { env: { ...process.env, ...runtimeOptions } });
  return (await new Response(child.stdout).text()).replace(/^seed \d+ passed\n/gm, "");
}
