/** Runs simulations in processes of their own, because they replace the runtime's functions for files. */
import { expect } from "bun:test";
import { join } from "node:path";
import { buildServerModules } from "../../support/servers/server-modules.ts";

async function run(script: string, seed: number, count: number): Promise<string> {
  await buildServerModules();
  const command = [process.execPath, join(import.meta.dir, script), String(seed), String(count)];
  const child = Bun.spawn(command, { stdout: "pipe", stderr: "inherit" });
  const output = await new Response(child.stdout).text();
  expect(output).toStartWith(`${count} `);
  return output;
}

/** Lets a number of disks lose power. */
export function losePower(firstSeed: number, count: number): Promise<string> {
  return run("power-loss-run.ts", firstSeed, count);
}

/** Interrupts the saving of single files on a number of disks. */
export function interruptSaves(firstSeed: number, count: number): Promise<string> {
  return run("interrupted-saves-run.ts", firstSeed, count);
}

/** Runs the chosen cases of syncs that fail. */
export function failSyncs(): Promise<string> {
  return run("append-file-run.ts", 0, 2);
}

/** Loads append-only files with a number of random damages. */
export function loadDamaged(seed: number, count: number): Promise<string> {
  return run("aof-damage-run.ts", seed, count);
}
