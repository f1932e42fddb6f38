/** The process as the operating system sees it: title, pid file, log output, signals, resource usage. */

import { readFileSync, writeFileSync, writeSync } from "node:fs";
import { arch, release, totalmem, type } from "node:os";
import { latin1 } from "../../base/bytes/bytes.ts";
import { processTitleBytesMax } from "../../base/limits.ts";
import type { NodeSystem, ProcessUsage } from "../../node/system.ts";
import type { EventLoop } from "../event-loop.ts";
import { failureOf, replaceFile } from "../files/disk.ts";
import { withFile } from "../files/disk-steps.ts";
import { pathBytes } from "../files/path.ts";
import { luaModule } from "../wasm/lua-module.ts";
import { rawCommandLine } from "./command-line.ts";
import { runAgain } from "./daemon.ts";
import { TrafficGarbage } from "./garbage-collection.ts";
import { releaseMemory } from "./release-memory.ts";
import { LoopTurnMeter } from "./turn-meter.ts";

/** Returns the operating system for the node. */
export function nodeSystem(options: {
  readonly executable: string;
  readonly configFile: string;
  readonly startDirectory: string;
  readonly loop: EventLoop;
  readonly supervisor: string;
  readonly hurryCron: () => void;
  readonly wakeCron: () => void;
  readonly expectLoad: () => void;
  /** Serves what the loop does not, while a script runs long. */
  readonly serveDuringScript?: () => void;
}): NodeSystem {
  const { loop } = options;
  return {
    pid: process.pid,
    executable: options.executable,
    configFile: options.configFile,
    supervisor: options.supervisor,
    operatingSystem: `${type()} ${release()} ${machineName()}`,
    randomHex: (length) =>
      crypto
        .getRandomValues(new Uint8Array(Math.ceil(length / 2)))
        .toHex()
        .slice(0, length),
    sleepSync: (milliseconds) => Bun.sleepSync(milliseconds),
    abort: () => process.removeAllListeners("SIGABRT").kill(process.pid, "SIGABRT"),
    restart: () => runAgain(options.startDirectory),
    usage: processUsage,
    residentBytes: residentBytesReader(),
    totalMemoryBytes: totalmem(),
    loopCounts: loop.counts ?? { turns: 0, busyMs: 0 },
    replaceFile: (path, text) => replaceFile(path, latin1(text)),
    soon: (action) => loop.soon(action),
    after: (milliseconds, action) => loop.after(milliseconds, action),
    hurryCron: options.hurryCron,
    wakeCron: options.wakeCron,
    expectLoad: options.expectLoad,
    garbage: new TrafficGarbage((action) => loop.soon(action)),
    luaModule,
    serveClients: () => {
      options.serveDuringScript?.();
      loop.serveNow();
    },
    releaseMemory,
    turnMeter: new LoopTurnMeter(loop),
  };
}

function machineName(): string {
  return { x64: "x86_64", arm64: "aarch64" }[arch() as string] ?? arch();
}

function processUsage(): ProcessUsage {
  // The thread is read first, so that its time never exceeds that of the process.
  const main = process.threadCpuUsage();
  const whole = process.cpuUsage();
  return {
    userSeconds: whole.user / 1e6,
    systemSeconds: whole.system / 1e6,
    mainUserSeconds: main.user / 1e6,
    mainSystemSeconds: main.system / 1e6,
  };
}

/** The runtime reads a file for this number, which takes as long as the rest of INFO. */
function residentBytesReader(): () => number {
  let bytes = 0;
  let validUntilMs = 0;
  return () => {
    if (performance.now() < validUntilMs) return bytes;
    bytes = process.memoryUsage.rss();
    validUntilMs = performance.now() + 1;
    return bytes;
  };
}

/** Returns the fields of a stat file from the third on. The second may contain spaces. */
function statFields(path: string): string[] {
  const text = readFileSync(path, "latin1");
  return text.slice(text.lastIndexOf(")") + 2).split(" ");
}

/**
 * Sets the title that `ps -o args` shows. Like setproctitle, it overwrites the process's own arguments. They lie
 * between arg_start and arg_end, directly followed by the environment. A title longer than the arguments may continue
 * in the environment if the last byte of the arguments is not zero (the kernel's get_mm_cmdline). Does nothing without
 * /proc, or if it is not allowed.
 */
export function setProcessTitle(title: string): void {
  try {
    // The first call keeps the original for later readers.
    rawCommandLine();
    const fields = statFields("/proc/self/stat");
    const [argStart = 0, argEnd = 0, envStart = 0, envEnd = 0] = fields.slice(48 - 3).map(Number);
    const argLength = argEnd - argStart;
    if (argLength <= 1) return;
    const room = (envStart === argEnd ? envEnd : argEnd) - argStart;
    const text = Buffer.from(title.slice(0, Math.min(room - 1, processTitleBytesMax)), "latin1");
    const area = Buffer.alloc(Math.max(argLength, text.length + 1));
    text.copy(area);
    withFile("/proc/self/mem", "r+", (memory) => writeSync(memory, area, 0, area.length, argStart));
  } catch {
    // The server works without a title.
  }
}

/** Writes the pid file. Returns the reason if that fails. */
export function writePidFile(path: string): string | undefined {
  return failureOf(() => writeFileSync(pathBytes(path), `${process.pid}\n`));
}

/**
 * Returns a function that appends lines to the log file, or to standard output if `path` is empty. It never fails.
 * Texts are bytes, one per code unit.
 */
export function logWriter(path: () => string): (line: string) => void {
  return (line) => {
    try {
      const file = path();
      if (file === "") {
        writeSync(1, latin1(line));
        return;
      }
      // Opened for each line, so that the file may be renamed (log rotation), as with Redis.
      withFile(file, "a", (descriptor) => writeSync(descriptor, latin1(line)));
    } catch {
      // A full disk or a closed pipe must not end the server.
    }
  };
}

/**
 * Handles signals. SIGTERM and SIGINT start an orderly shutdown; a second SIGINT ends the process at once
 * (sigShutdownHandler in Redis's server.c). SIGHUP is ignored; SIGALRM is logged.
 */
export function handleSignals(
  onSignal: (signal: "SIGTERM" | "SIGINT") => void,
  onAlarm: () => void,
): void {
  process.on("SIGTERM", () => onSignal("SIGTERM"));
  process.on("SIGINT", () => onSignal("SIGINT"));
  process.on("SIGHUP", () => undefined);
  process.on("SIGALRM", onAlarm);
}
