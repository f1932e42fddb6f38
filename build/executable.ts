/**
 * Builds the executable: engine, host and runtime in one file.
 *
 *   build/out/atoll            for this system
 *   build/out/atoll-<target>   with --all, or for the given targets
 *   build/out/draft/atoll      for a single test file, while the engine is only a draft
 *
 * An output whose inputs have not changed is not built again.
 */
import { mkdtempSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { buildPage } from "./dashboard.ts";
import { prepareIdentity } from "./identity.ts";
import { isCurrent, produce, variantOf } from "./outputs.ts";
import {
  fetchRuntime,
  hostTarget,
  linkOtherNames,
  TARGETS,
  type Target,
  targetNamed,
} from "./targets.ts";
import { root, runProgram } from "./tools.ts";
import { buildStale, modulePath, outputDirectory, quiet, type Say, serverModules } from "./wasm.ts";

/** Returns the path of the executable, whether or not it exists. Without a target, the one for this system. */
export function executablePath(target?: Target): string {
  return join(outputDirectory, target === undefined ? "atoll" : `atoll-${target}`);
}

/** Builds the executable unless it is current, and returns its path. Without a target, builds for this system. */
export async function buildExecutable(target?: Target, say = quiet): Promise<string> {
  await buildStale(serverModules, "optimized", say);
  return await link(executablePath(target), target, say);
}

/** Returns the path of a current executable without waiting for the optimizer. Only tests may use it. */
export async function buildDraftExecutable(): Promise<string> {
  await buildStale(serverModules, "draft");
  return await link(hasDrafts() ? draftPath : executablePath(), undefined, quiet);
}

const draftPath = join(outputDirectory, "draft", "atoll");

function hasDrafts(): boolean {
  return serverModules.some((name) => variantOf(modulePath(name)) !== "optimized");
}

async function link(output: string, target: Target | undefined, say: Say): Promise<string> {
  await buildPage();
  const identity = prepareIdentity();
  if (isCurrent(output)) return output;

  const startedMs = Date.now();
  const flags =
    target === undefined
      ? []
      : [`--target=bun-${target}`, `--compile-executable-path=${await fetchRuntime(target, say)}`];
  say("compiling the server and putting all into one file (bun build)...");
  await produce({
    outputs: [output],
    script: import.meta.path,
    make: async (temporary) => {
      const read = await bundle([...flags, ...identity], temporary(output));
      if (output !== draftPath && hasDrafts())
        throw new Error("a test replaced the engine with a draft during the build: build again");
      return read;
    },
  });
  const megabytes = (statSync(output).size / 1e6).toFixed(1);
  const seconds = ((Date.now() - startedMs) / 1000).toFixed(1);
  say(`${output.slice(root.length + 1)}  ${megabytes} MB in ${seconds} s`);
  return output;
}

/** Writes an executable, and returns the files that it is made from. */
async function bundle(flags: readonly string[], output: string): Promise<string[]> {
  // The source maps are in the executable, but Bun leaves copies beside it.
  const work = mkdtempSync(join(outputDirectory, "bundle-"));
  const program = join(work, "atoll");
  const metafile = join(work, "meta.json");
  try {
    const entry = join(root, "src", "main.ts");
    const files = [`--outfile=${program}`, `--metafile=${metafile}`];
    await runProgram([process.execPath, "build", entry, ...SHARED_FLAGS, ...flags, ...files]);
    renameSync(program, output);
    const { inputs }: Bun.BuildMetafile = JSON.parse(readFileSync(metafile, "utf8"));
    // The bundler reads its settings from this file, but does not list it.
    return [...Object.keys(inputs), "tsconfig.json"];
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

const SHARED_FLAGS = [
  "--compile",
  // Leave out Bun's own command line, which has about 70 MB and would run any script under BUN_BE_BUN.
  "--trim",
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
  // The environment cannot open a debugger or load other code: docs/reference/security.md. And only with an argument of
  // its own does the runtime start in a directory that was deleted.
  "--compile-exec-argv=--disallow-code-generation-from-strings=strict",
];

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
