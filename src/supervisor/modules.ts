/** Defines `UpModules`, the dependencies that the hosting process passes to `atoll up` and to a box. */

/** Access to the process and the terminal, which tests replace. */
export interface UpModules {
  /** The server program, with the arguments before its configuration file. */
  readonly serverCommand: readonly string[];
  readonly write: (text: string) => void;
  /** Defined if the output is a file. Unlike `write`, it survives a full disk. */
  readonly writeToFile?: ((text: string) => void) | undefined;
  readonly writeError: (text: string) => void;
  /** Returns the terminal's current width, or undefined when there is none. */
  readonly columns: () => number | undefined;
  /** Registers a function that is called whenever the user wants to stop: at each Ctrl-C, SIGTERM or SIGHUP. */
  readonly onStop: (stop: () => void) => void;
  /** Registers a function that is called just before this process ends for any reason. */
  readonly onExit: (leave: () => void) => void;
}

/** Prints the reason as one line, and returns exit code 1. */
export function fail(modules: UpModules, reason: string): number {
  modules.writeError(`atoll up: ${reason}\n`);
  return 1;
}
