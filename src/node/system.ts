import type { TurnMeter } from "./turn-meter.ts";

/** The operating system as the node uses it; `src/io/process/process.ts` provides it. */
export interface NodeSystem {
  /** Announces much work, so that the runtime compiles the code for it. */
  expectLoad?(): void;
  readonly pid: number;
  readonly executable: string;
  /** Absolute path of the configuration file; empty if there is none. */
  readonly configFile: string;
  /** The supervisor that is notified of start and end: `systemd`, `upstart` or `no`. */
  readonly supervisor: string;
  /** For example `Linux 6.1.0 x86_64`. */
  readonly operatingSystem: string;
  /** Returns `length` random lower-case hex digits. */
  randomHex(length: number): string;
  /** Blocks the whole process, for DEBUG SLEEP. */
  sleepSync(milliseconds: number): void;
  /** Ends the process at once by SIGABRT, without a crash report. */
  abort(): void;
  /** Replaces the process by a new run of the same command line. */
  restart(): void;
  usage(): ProcessUsage;
  /**
   * Replaces a file atomically (temporary file, fsync, rename, fsync of the directory). Returns the reason if that
   * fails.
   */
  replaceFile(path: string, text: string): string | undefined;
  after(milliseconds: number, action: () => void): void;
  /** Makes the next cron call come on time: there is new work that the cron may have to continue. */
  cancelSlack(): void;
  /** Runs `action` after all sockets that are readable now have been read. */
  soon(action: () => void): void;
  /** Returns the compiled Lua, which is loaded when the first script comes. */
  luaModule(): WebAssembly.Module;
  /** Serves clients' sockets that are ready, while a script runs that takes long. */
  serveClients(): void;
  readonly turnMeter?: TurnMeter;
  /** Returns pages of the engine's memory to the operating system; undefined where that is not supported. */
  readonly releaseMemory?:
    | ((memory: Uint8Array, address: number, length: number) => boolean)
    | undefined;
}

export interface ProcessUsage {
  readonly residentBytes: number;
  readonly totalMemoryBytes: number;
  readonly userSeconds: number;
  readonly systemSeconds: number;
  readonly mainUserSeconds: number;
  readonly mainSystemSeconds: number;
}
