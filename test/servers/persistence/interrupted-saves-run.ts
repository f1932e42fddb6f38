/**
 * Runs `interrupted-saves.ts` for `power-loss.slow.test.ts`: `interrupted-saves-run.ts <first seed> <number of seeds>`. Stops
 * at the first seed that fails, and prints why.
 */
import { runSeeds } from "./simulated-files.ts";

// Imported only now, so that the server's classes get the functions of the simulated disk.
const { InterruptedSaves } = await import("./interrupted-saves.ts");

const count = runSeeds(
  (seed) => new InterruptedSaves(seed),
  ({ scenario }) => scenario,
);
process.stdout.write(`${count} seeds\n`);
process.exit(0);
