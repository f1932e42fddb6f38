/** The configuration that a server starts with: from files, standard input and the command line. */
import { readFileSync, readSync } from "node:fs";
import { latin1Text, toByteText } from "../base/bytes/bytes.ts";
import { Logger } from "../base/log.ts";
import { CommandTable, sentinelRows } from "../commands/table.ts";
import { parseCommandLine } from "../config/command-line.ts";
import { Configuration } from "../config/configuration.ts";
import { databaseProblems } from "../config/database-count.ts";
import type { ConfigEnvironment, Outcome } from "../config/directive.ts";
import { type LoadFailure, loadFailureText } from "../config/errors.ts";
import { loadConfiguration } from "../config/load.ts";
import { startProblems } from "../config/unsupported-settings.ts";
import { configEnvironment } from "../io/files/disk.ts";
import { absolutePath, isInDeletedDirectory, workingDirectory } from "../io/files/path.ts";
import { readSettingsText } from "../io/files/settings-text.ts";
import { isDaemon, receiveInput, type StartInput } from "../io/process/daemon.ts";
import { type LogSystem, loadLogSystem } from "../io/process/log-system.ts";
import { memoryBound } from "../io/process/machine-memory.ts";
import { logWriter } from "../io/process/process.ts";
import { systemErrorText } from "../io/system-error.ts";

/** A loaded configuration with related results. */
export interface StartConfiguration {
  readonly configuration: Configuration;
  readonly commands: CommandTable;
  readonly configFile: string;
  /** The working directory before `dir` was applied. */
  readonly directory: string;
  /** False if the server was started without any argument. */
  readonly given: boolean;
  /** The input that a second process needs to start the same server. */
  readonly input: StartInput;
}

/** Loads the configuration. If it cannot be used, prints the reason and returns the exit code. */
export function loadStart(
  givenWords: readonly string[],
  isSentinel = false,
): StartConfiguration | number {
  const received = isDaemon() ? receiveInput() : undefined;
  const words = received?.words ?? argumentBytes(givenWords);
  const directory = workingDirectory();
  const commands = new CommandTable(isSentinel ? sentinelRows() : undefined);
  const files: Record<string, string> = { ...received?.files };
  const environment = configEnvironment((name) => commands.lookup(name) !== undefined);
  const remembering = rememberFiles(environment, files);
  const configuration = new Configuration(
    { directory, isSentinel },
    { environment: remembering.environment },
  );
  const line = parseCommandLine(words);
  let standardInput = received?.standardInput;
  if (standardInput === undefined && line.readsStandardInput) {
    const read = readStandardInput();
    if (!read.ok) return refuse({ code: "unreadable", path: "-", reason: read.error });
    standardInput = read.value;
  }
  const { loadWarnings } = configuration;
  if (line.path === "") loadWarnings.push("WARNING: the path of the configuration file is empty.");
  // Made absolute now, because `dir` changes the directory while the file is read.
  const configFile = line.path ? absolutePath(line.path) : "";
  const failure = loadConfiguration(configuration, {
    path: configFile === "" ? undefined : configFile,
    standardInput,
    options: line.options,
  });
  remembering.end();
  if (failure !== undefined) return refuse(failure);
  const problems = [
    ...startProblems(configuration),
    ...databaseProblems(configuration, memoryBound().bytes),
  ];
  if (configuration.get("save").length > 0 && isInDeletedDirectory()) {
    problems.push("The current directory was deleted, so nothing could be saved. Set 'dir'.");
  }
  if (problems.length > 0) {
    const reason = problems.join("\n");
    return refuse({ code: "whole", error: { code: "refused", reason } });
  }
  // The mistake may be in the name of the log file.
  if (configuration.get("logfile") !== "" && received === undefined) {
    for (const warning of loadWarnings) process.stderr.write(Buffer.from(`${warning}\n`, "latin1"));
  }
  for (const { source, target } of configuration.fileOnly.renames) commands.rename(source, target);
  // The daemon reads the same relative paths, so it must start in the original directory.
  if (configuration.get("daemonize") && received === undefined)
    environment.changeDirectory(directory);
  const input = { words, standardInput, files };
  return { configuration, commands, configFile, directory, given: words.length > 0, input };
}

export function startLogger({ localTime }: LogSystem, path: () => string): Logger {
  const modules = { nowMs: () => Date.now(), localTime, write: logWriter(path) };
  return new Logger({ pid: process.pid }, modules);
}

/** Prints why the start fails, and returns the exit code. */
export function refuse(failure: LoadFailure): number {
  const { sink, text } = loadFailureText(failure);
  if (sink === "stderr") process.stderr.write(Buffer.from(text, "latin1"));
  else startLogger(loadLogSystem(), () => "").warning(text);
  return 1;
}

/** Stores the content of files in `files` and reads each file only once, until the start is complete. */
function rememberFiles(environment: ConfigEnvironment, files: Record<string, string>) {
  let loading = true;
  const readFile: ConfigEnvironment["readFile"] = (path) => {
    if (!loading) return environment.readFile(path);
    const name = absolutePath(path);
    const known = files[name];
    if (known !== undefined) return { ok: true, value: known };
    const file = environment.readFile(path);
    if (file.ok) files[name] = file.value;
    return file;
  };
  const end = (): void => {
    loading = false;
  };
  return { environment: { ...environment, readFile }, end };
}

/**
 * Returns the arguments as bytes, one per code unit. The runtime provides them as text, which cannot represent all
 * bytes.
 */
function argumentBytes(words: readonly string[]): readonly string[] {
  if (!words.some((word) => word.includes("\ufffd"))) return words.map(toByteText);
  try {
    const all = latin1Text(readFileSync("/proc/self/cmdline")).split("\0").slice(0, -1);
    return all.slice(all.length - words.length);
  } catch {
    return words.map(toByteText);
  }
}

const inputRetryMs = 5;

/** Returns all of standard input, which is empty if it is closed, or the reason why it cannot be read. */
function readStandardInput(): Outcome<string, string> {
  try {
    return readSettingsText(readInputPiece);
  } catch (reason) {
    return { ok: false, error: systemErrorText(reason) };
  }
}

function readInputPiece(piece: Uint8Array): number {
  for (;;) {
    try {
      return readSync(0, piece);
    } catch (reason) {
      const { code } = reason as { readonly code?: string };
      if (code === "EBADF") return 0;
      if (code !== "EAGAIN") throw reason;
      // Another program has made the input non-blocking, and its writer is slow.
      Bun.sleepSync(inputRetryMs);
    }
  }
}
