/**
 * Records how the tools of a release behave, in a file beside this one:
 *
 *   node build/run.mjs bun test/servers/released-tools/record.ts /path/to/released/atoll
 */
import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { acceptedLines, subcommandsOf } from "./flags.ts";
import { play, scenarios } from "./scenarios.ts";
import { Transcript } from "./transcript.ts";

const [path] = process.argv.slice(2);
if (path === undefined) throw new Error("Give the path of a released executable.");
await using tools = new Transcript(resolve(path));
const [, release] = /\(Atoll (.*)\)/.exec(await tools.must("--version"))!;
const subcommands = await subcommandsOf(tools);
const rows: unknown[][] = subcommands.map((name) => ["subcommand", name]);
for (const name of Object.keys(scenarios))
  for (const entry of Object.entries(await play(name, tools.program))) rows.push([name, ...entry]);
for (const line of await acceptedLines(tools, subcommands)) rows.push(["flags", line]);
writeFileSync(
  join(import.meta.dir, `${release}.jsonl`),
  rows.map((row) => `${JSON.stringify(row)}\n`).join(""),
);
