/**
 * Builds the executable: engine, host and runtime in one file.
 *
 *   build/out/atoll            for this system
 *   build/out/atoll-<target>   with --all, or for the given targets
 *
 * An output that is newer than all sources is not built again.
 */
import { mkdirSync, renameSync, rmSync, statSync, utimesSync } from "node:fs";
import { join } from "node:path";
import { buildPage } from "./dashboard.ts";
import { NOTICES_FILE, prepareIdentity } from "./identity.ts";
import {
  fetchRuntime,
  hostTarget,
  linkOtherNames,
  TARGETS,
  type Target,
  targetNamed,
} from "./targets.ts";
import { root, runProgram } from "./tools.ts";
import { buildStale, modifiedAt, outputDirectory, quiet, type Say, serverModules } from "./wasm.ts";

/** Returns the path of the executable, whether or not it exists. Without a target, the one for this system. */
export function executablePath(target?: Target): string {
  return join(outputDirectory, target === undefined ? "atoll" : `atoll-${target}`);
}

/** Builds the executable if a source is newer, and returns its path. Without a target, builds for this system. */
export async function buildExecutable(target?: Target, say = quiet): Promise<string> {
  const output = executablePath(target);
  await buildStale(serverModules, say);
  await buildPage();
  const identity = prepareIdentity();
  const builtAt = modifiedAt(output);
  if (builtAt > newestInput()) return output;

  const startedAt = new Date();
  mkdirSync(outputDirectory, { recursive: true });
  const flags =
    target === undefined
      ? []
      : [`--target=bun-${target}`, `--compile-executable-path=${await fetchRuntime(target, say)}`];
  const fresh = `${output}.${process.pid}.tmp`;
  say("compiling the server and putting all into one file (bun build)...");
  try {
    const entry = join(root, "src", "main.ts");
    await runProgram([
      process.execPath,
      "build",
      entry,
      ...SHARED_FLAGS,
      ...flags,
      ...identity,
      "--outfile",
      fresh,
    ]);
    // Sets the time of the start, so that sources edited during the build count as newer.
    utimesSync(fresh, startedAt, startedAt);
    renameSync(fresh, output);
  } finally {
    rmSync(fresh, { force: true });
    // The source maps are in the executable. Bun leaves copies beside it.
    for (const map of new Bun.Glob("*.map").scanSync({ cwd: outputDirectory, absolute: true })) {
      rmSync(map, { force: true });
    }
  }
  const megabytes = (statSync(output).size / 1e6).toFixed(1);
  const seconds = ((Date.now() - startedAt.getTime()) / 1000).toFixed(1);
  say(`${output.slice(root.length + 1)}  ${megabytes} MB in ${seconds} s`);
  return output;
}

const SHARED_FLAGS = [
  "--compile",
  // Bytecode fits every processor, for one version of the runtime. With splitting, a server does not load the tools.
  "--bytecode",
  "--format=esm",
  "--splitting",
  // Compile almost nothing until there is load: src/io/process/compiler-policy.ts.
  "--compile-jit-policy=1000",
  "--minify",
  // Stack traces in crash reports name the source files and lines.
  "--sourcemap",
  "--no-compile-autoload-dotenv",
  "--no-compile-autoload-bunfig",
  // The environment cannot open a debugger or load other code: docs/reference/security.md. And only with an argument of its own
  // does the runtime start in a directory that was deleted.
  "--compile-exec-argv=--disallow-code-generation-from-strings=strict",
];

function newestInput(): number {
  const inputs = ["package-lock.json", "tsconfig.json", "build/targets.ts", "build/executable.ts"];
  for (const name of new Bun.Glob("src/**/*").scanSync(root)) inputs.push(name);
  for (const name of serverModules) inputs.push(`build/out/${name}.wasm`);
  inputs.push(NOTICES_FILE);
  return Math.max(...inputs.map((name) => modifiedAt(join(root, name))));
}

/** Builds all targets with `--all`, else the given ones, else only the one for this system. */
async function main(args: readonly string[]): Promise<number> {
  const say: Say = (line) => process.stdout.write(`atoll: ${line}\n`);
  const wanted = args.includes("--all") ? TARGETS.filter((each) => each !== hostTarget()) : [];
  for (const arg of args) {
    if (arg === "--all") continue;
    const target = targetNamed(arg);
    if (target === undefined) {
      process.stderr.write(`atoll: no target "${arg}"; there are ${TARGETS.join(", ")}\n`);
      return 1;
    }
    wanted.push(target);
  }
  try {
    await buildExecutable(undefined, say);
    for (const target of wanted) await buildExecutable(target, say);
    linkOtherNames(args);
    return 0;
  } catch (error) {
    process.stderr.write(`atoll: ${error instanceof Error ? error.message : String(error)}\n`);
    return 1;
  }
}

if (import.meta.main) process.exit(await main(process.argv.slice(2)));
