/**
 * `atoll up`: starts a whole cluster, or a Sentinel setup, on this machine with one command. This file checks
 * everything that can be checked before a node is started; `session.ts` does the rest.
 */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { messageOf } from "../../base/attempt.ts";
import { serverCommand } from "../shared/environment.ts";
import { errorText } from "../shared/own-options.ts";
import { writeText } from "../shared/visible.ts";
import {
  clearUnfinished,
  findLayout,
  nounOf,
  placesOf,
  readLayout,
  saveRecord,
  updateDirectories,
  updatePlainPorts,
  writeLayout,
} from "./layout.ts";
import { lockDirectory } from "./lock.ts";
import { NodeProcess } from "./node.ts";
import { parseUpArguments, UP_HELP, type UpOptions } from "./options.ts";
import { plainPortProblem, portProblem } from "./ports.ts";
import { fail, type UpModules, UpSession } from "./session.ts";
import { directoryProblem, suggest } from "./suggestion.ts";

/**
 * Returns the exit code: 0 after the user has stopped the cluster, 1 after an error, 130 when stopped before the
 * cluster was running.
 */
export async function up(
  argv: readonly string[],
  modules: UpModules = processModules(),
): Promise<number> {
  const parsed = parseUpArguments(argv);
  if (parsed.kind === "help") {
    modules.write(UP_HELP);
    return 0;
  }
  if (parsed.kind === "error") return fail(modules, errorText(parsed));
  const { options } = parsed;
  const problem = directoryProblem(options.directory);
  if (problem !== undefined) return fail(modules, problem);
  const lock = lockDirectory(resolve(options.directory));
  if (!lock.held) return fail(modules, lockedText(options.directory, lock.holder));
  try {
    return await startIn(options, modules);
  } finally {
    lock.release();
  }
}

function lockedText(directory: string, holder: number | undefined): string {
  const who = holder === undefined ? "another atoll" : `another atoll (process ${holder})`;
  return (
    `${who} is running the ${nounOf(findLayout(directory) ?? {})} in ${directory}; ` +
    `${suggest("status", directory)} shows it, ${suggest("down", directory)} stops it`
  );
}

async function startIn(options: UpOptions, modules: UpModules): Promise<number> {
  const found = readLayout(options);
  if (!found.ok) return fail(modules, found.reason);
  const { directory, layout } = found;
  const running = placesOf(directory, layout).flatMap((place) => NodeProcess.find(place) ?? []);
  if (found.isUnfinished && running.length > 0) {
    return fail(
      modules,
      `the last start failed before the ${nounOf(layout)} was created, but some of its nodes are still running; run ${suggest("down", options.directory)}`,
    );
  }
  const taken = new Set(running.map(({ place }) => place.port));
  const free = placesOf(directory, layout).filter(({ port }) => !taken.has(port));
  const ports = free.map(({ port }) => port);
  // Running nodes open other plain ports without a restart.
  const opening =
    layout.plainPort === findLayout(directory)?.plainPort ? free : placesOf(directory, layout);
  const busy = portProblem(layout.host, ports, !layout.sentinel) ?? plainPortProblem(opening);
  if (busy !== undefined) return fail(modules, busy);

  try {
    if (found.isUnfinished) {
      modules.write(
        `The last start failed before the ${nounOf(layout)} was created. Starting from the beginning.\n`,
      );
      clearUnfinished(directory);
    }
    if (layout.formed) updateDirectories(directory, layout);
    else writeLayout(directory, layout, options.nodeTimeoutMs);
    if (layout.formed && options.plainPort !== undefined) updatePlainPorts(directory, layout);
    else if (layout.formed && options.dashboardPort !== undefined) saveRecord(directory, layout);
  } catch (error) {
    return fail(modules, `cannot write to ${directory}: ${messageOf(error)}`);
  }
  return await new UpSession(options, layout, directory, running, modules).run();
}

/** Returns the modules for the real process. */
function processModules(): UpModules {
  const { stdout, stderr } = process;
  return {
    serverCommand: serverCommand(),
    write: (text) => void stdout.write(text),
    writeError: (text) => writeText(2, text),
    columns: () => (stdout.isTTY ? stdout.getWindowSize()[0] || 80 : undefined),
    onStop: (stop) => {
      for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, stop);
      if (!ignoresHangup()) process.on("SIGHUP", stop);
      // The program that read the output has ended.
      stdout.on("error", stop);
      stderr.on("error", stop);
    },
    onExit: (leave) => process.on("exit", leave),
  };
}

/**
 * Returns true when this process was started with nohup, which makes it ignore SIGHUP: see SigIgn in proc(5), whose
 * lowest bit is signal 1.
 */
function ignoresHangup(): boolean {
  const [, lastDigit = "0"] =
    /^SigIgn:.*(.)$/m.exec(readFileSync("/proc/self/status", "latin1")) ?? [];
  return (Number.parseInt(lastDigit, 16) & 1) === 1;
}
