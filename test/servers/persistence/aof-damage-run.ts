/**
 * Loads damaged append-only files, for `aof-damage.test.ts`: `aof-damage-run.ts <seed> <number of damages>`. Prints how
 * many were loaded.
 */
import { useDisk } from "./simulated-files.ts";

// Imported only now, so that the server's classes get the functions of the simulated disk.
const { DamageRun } = await import("./aof-damage.ts");

const [seed = 0, count = 1] = process.argv.slice(2).map(Number);
const run = new DamageRun(seed);
useDisk(run.disk);
process.stdout.write(`${count} damages, ${run.run(count)} loaded\n`);
process.exit(0);
