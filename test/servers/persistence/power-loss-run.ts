/**
 * Runs servers on disks that lose power, for `power-loss.slow.test.ts`: `power-loss-run.ts <first seed> <number of seeds>`.
 * Stops at the first seed that fails, and prints why.
 */
import { runSeeds } from "./simulated-files.ts";

// Imported only now, so that the server's classes get the functions of the simulated disk.
const { PowerLossRun } = await import("./power-loss.ts");

let writes = 0;
const count = runSeeds(
  (seed) => new PowerLossRun(seed, () => writes++),
  ({ log }) => log.join("\n"),
);
process.stdout.write(`${count} seeds, ${writes} writes\n`);
process.exit(0);
