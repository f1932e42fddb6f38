/**
 * `atoll up`: starts a whole cluster, or a Sentinel setup, on this machine with one command. This file checks
 * everything that can be checked before a node is started; `run.ts` does the rest.
 */

import { existsSync, fstatSync, readFileSync, writeSync } from "node:fs";
import { join, resolve } from "node:path";
import { attempt, messageOf } from "../../base/attempt.ts";
import { toByteText } from "../../base/bytes/bytes.ts";
import { BOX_FILE } from "../../box/paths.ts";
import { Orphans } from "../../io/process/orphans.ts";
import { ownCommand } from "../../io/process/own-program.ts";
import { setProcessTitle } from "../../io/process/process.ts";
import { lockDirectory, lockedText } from "../../supervisor/lock.ts";
import { fail, type UpModules } from "../../supervisor/modules.ts";
import { NodeProcess } from "../../supervisor/node.ts";
import { plainPortProblem, portProblem } from "../../supervisor/ports.ts";
import { directoryProblem, suggest } from "../../supervisor/texts.ts";
import { outputColumns } from "../../terminal/status-line.ts";
import { writeText } from "../../terminal/visible.ts";
import { helpText } from "../shared/option-help.ts";
import { errorText } from "../shared/option-table.ts";
import { updateAppendOnly } from "./config-file.ts";
import { exposureProblem } from "./exposure.ts";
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
import { upTable } from "./option-values.ts";
import { parseUpArguments, type UpOptions } from "./options.ts";
import { UpRun } from "./run.ts";

/**
 * Returns the exit code: 0 after the user has stopped the cluster, 1 after an error, 130 when stopped before the
 * cluster was running.
 */
export async function up(argv: readonly string[], given?: UpModules): Promise<number> {
  const orphans = Orphans.ofThisProcess();
  if (orphans !== undefined) setInterval(() => orphans.check(performance.now()), 1000).unref();
  if (given === undefined) hideServerArguments(argv);
  const parsed = parseUpArguments(argv);
  const modules = given ?? processModules("options" in parsed && parsed.options.detach);
  if (parsed.kind === "help") {
    modules.write(helpText(upTable));
    return 0;
  }
  if (parsed.kind === "error") return fail(modules, errorText(parsed));
  const { options } = parsed;
  const problem = directoryProblem(options.directory);
  if (problem !== undefined) return fail(modules, problem);
  if (parsed.kind === "box")
    return (await import("../../box/start.ts")).startBox(parsed.options, modules);
  if (existsSync(join(options.directory, BOX_FILE))) {
    return fail(modules, (await import("../../box/folder.ts")).plainUpRefusal(options.directory));
  }
  const lock = lockDirectory(resolve(options.directory));
  if (!lock.held)
    return fail(
      modules,
      lockedText(options.directory, lock.holder, nounOf(findLayout(options.directory) ?? {})),
    );
  try {
    return await startIn(parsed.options, modules);
  } finally {
    lock.release();
  }
}

async function startIn(options: UpOptions, modules: UpModules): Promise<number> {
  const found = readLayout(options);
  if (!found.ok) return fail(modules, found.reason);
  const { directory, layout } = found;
  const exposure = exposureProblem(directory, layout, options.serverArguments);
  if (exposure !== undefined) return fail(modules, exposure);
  const running = placesOf(directory, layout).flatMap((place) => NodeProcess.find(place) ?? []);
  if (found.isUnfinished && running.length > 0) {
    return fail(
      modules,
      `the last start failed before the ${nounOf(layout)} was created, but some of its nodes are still running; ` +
        `run ${suggest("down", options.directory)}`,
    );
  }
  const taken = new Set(running.map(({ place }) => place.port));
  const free = placesOf(directory, layout).filter(({ port }) => !taken.has(port));
  const ports = free.map(({ port }) => port);
  // Running nodes open other plain ports without a restart.
  const opening =
    layout.plainPort === findLayout(directory)?.plainPort ? free : placesOf(directory, layout);
  const busy =
    portProblem(layout.host, ports, { hasBus: !layout.sentinel }) ?? plainPortProblem(opening);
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
    for (const place of free) updateAppendOnly(place, options.serverArguments);
    if (layout.formed && options.plainPort !== undefined) updatePlainPorts(directory, layout);
    else if (layout.formed && options.dashboardPort !== undefined) saveRecord(directory, layout);
  } catch (error) {
    return fail(modules, `cannot write to ${directory}: ${messageOf(error)}`);
  }
  return await new UpRun(options, layout, directory, running, modules).run();
}

/**
 * Removes the words after `--` from the process list, because they may contain passwords and tokens. The nodes set
 * titles of their own.
 */
function hideServerArguments(argv: readonly string[]): void {
  const end = argv.indexOf("--");
  if (end >= 0) setProcessTitle(toByteText([process.argv0, "up", ...argv.slice(0, end)].join(" ")));
}

/** Returns the modules for the real process. */
function processModules(detaches: boolean): UpModules {
  const { stdout, stderr } = process;
  return {
    serverCommand: ownCommand(["server"]),
    write: (text) => void stdout.write(text),
    writeToFile: attempt(() => fstatSync(1).isFile())
      ? (text) => void attempt(() => writeSync(1, text))
      : undefined,
    writeError: (text) => writeText(2, text),
    columns: outputColumns,
    onStop: (stop) => {
      for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, stop);
      if (!ignoresHangup()) process.on("SIGHUP", stop);
      // The program that read the output has ended. Nodes that run in the background do not need it.
      for (const stream of [stdout, stderr]) stream.on("error", () => detaches || stop());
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
