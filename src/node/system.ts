/** The operating system as the node uses it; `src/io/process/process.ts` provides it. */
export interface NodeSystem {
  /** Announces much work, so that the runtime compiles the code for it. */
  expectLoad?(): void;
  /** Is told how many bytes the host has allocated for a short time, and how many of them in large buffers. */
  readonly garbage?: {
    /** See `spareGarbageBytes`. */
    spareBytes?: number;
    add(bytes: number, bufferBytes?: number): void;
    /** For the end of such work: an idle node would keep the garbage. It takes some milliseconds. */
    collectAll(): void;
    /** For work that leaves much garbage within one turn. */
    collectIfDue(): void;
    /** For work near a bound: collects all if there is more garbage in large buffers. */
    collectAbove(bufferBytes: number): void;
  };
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
  /** Returns the size of the process in memory, at most a millisecond ago. */
  residentBytes(): number;
  readonly totalMemoryBytes: number;
  /** Stays at 0 where the runtime's loop serves the clients. */
  readonly loopCounts: LoopCounts;
  /**
   * Replaces a file atomically (temporary file, fsync, rename, fsync of the directory). Returns the reason if that
   * fails.
   */
  replaceFile(path: string, text: string): string | undefined;
  after(milliseconds: number, action: () => void): void;
  /** Makes the next cron call come on time: there is new work that the cron may have to continue. */
  hurryCron(): void;
  /** Ends the cron's sleep because the process is awake anyway. The sleep after that round may last slightly longer. */
  wakeCron(): void;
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

/** The turns of the event loop, and their time without the waiting. */
export interface LoopCounts {
  turns: number;
  busyMs: number;
}

export interface ProcessUsage {
  readonly userSeconds: number;
  readonly systemSeconds: number;
  readonly mainUserSeconds: number;
  readonly mainSystemSeconds: number;
}

/** One kind of work in a turn. */
export interface TurnPart {
  readonly name: string;
  readonly count: number;
  readonly cpuMs: number;
}

export interface TurnReport {
  readonly turns: number;
  /** Wall time of the longest turn, in milliseconds. */
  readonly longestMs: number;
  /** Largest processor time of the thread in one turn, in milliseconds. */
  readonly longestCpuMs: number;
  /** The recorded work of the turn with the most processor time, longest first. */
  readonly parts: readonly TurnPart[];
  /** Page faults in that turn. */
  readonly pageFaults: number;
  /** True if the host's garbage was collected in that turn. */
  readonly collected: boolean;
}

/** Measures how long turns of the event loop take, for DEBUG TURN-LENGTH. */
export interface TurnMeter {
  /** Starts a new measurement. Until `stop` the event loop does not sleep, so it uses a whole processor. */
  start(): void;
  stop(): TurnReport;
  /** Returns for each kind of work in how many turns it was done since `start`. */
  counts(): readonly { readonly name: string; readonly turns: number }[];
  /** Returns the thread's processor time so far. */
  cpuMs(): number;
  /** Records work of the current turn. */
  note(name: string, cpuMs: number): void;
}

/** Roughly the bytes of objects that a step leaves, and how often the host copies what passes through it. */
const garbagePerStep = 256;
const copiesPerStep = 3;
const largeBufferBytes = 64 * 1024;

/**
 * Counts a step of the host that has handled `bytes`. A script or a transaction may take any number within one turn.
 */
export function noteGarbage({ garbage }: Pick<NodeSystem, "garbage">, bytes: number): void {
  const copied = bytes < garbagePerStep ? 0 : copiesPerStep * bytes;
  garbage?.add(garbagePerStep + copied, bytes < largeBufferBytes ? 0 : copied);
  garbage?.collectIfDue();
}
