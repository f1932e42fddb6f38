/**
 * Runs the AssemblyScript compiler for `compiler.ts`, once for each argument, which is a JSON list of flags. One
 * process serves several modules, because the compiler needs seconds to warm up. It prints a JSON list of the files
 * that it read.
 */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { main } from "assemblyscript/asc";

const read = new Set();

function readFile(name, directory) {
  const path = resolve(directory, name);
  try {
    const text = readFileSync(path, "utf8");
    read.add(path);
    return text;
  } catch {
    // The compiler tries several places for an import, and reports it if none has the file.
    return null;
  }
}

for (const flags of process.argv.slice(2)) {
  const { error } = await main(JSON.parse(flags), { stderr: process.stderr, readFile });
  if (error) {
    process.exitCode = 1;
    break;
  }
}
if (!process.exitCode) process.stdout.write(JSON.stringify([...read]));
