/**
 * Tracks the executable file that a box runs, for starting nodes and for `atoll restart`. An upgrade may replace the
 * file, or a symbolic link to it, while the box is running.
 */

import { messageOf } from "../base/attempt.ts";
import { atollVersion, isAtLeast, previousRelease, releaseIn } from "../base/version.ts";
import { calledPath, execAgain, ownCommand, RUNNING_PROGRAM } from "../io/process/own-program.ts";
import { isSameFile } from "../supervisor/processes.ts";

const CHECK_WITHIN_MS = 20_000;

export class Executable {
  /** The path by which the user started the program. Links are not resolved, so a restart follows a changed link. */
  readonly path: string = calledPath();

  constructor(private readonly serverCommand: readonly string[] = []) {}

  /**
   * The command that starts a node. If the executable was replaced on disk, it uses the image of the running process
   * instead. Nodes therefore have the same version as the box until it restarts, and never run a half-written file.
   */
  get nodeCommand(): readonly string[] {
    const [program = "", ...words] = this.serverCommand;
    const isReplaced = program === process.execPath && !isSameFile(program, RUNNING_PROGRAM);
    return isReplaced ? [RUNNING_PROGRAM, ...words] : this.serverCommand;
  }

  /** Returns a command line that runs whichever executable is now at `path`, which may be a different release. */
  command(words: readonly string[]): string[] {
    return ownCommand(words, this.path);
  }

  /** Test-runs the executable that is now at `path`. Returns why it cannot take this one's place, or undefined. */
  async problem(): Promise<string | undefined> {
    try {
      const release = releaseIn(await this.versionLine());
      if (release === undefined) return `${this.path} is not Atoll`;
      if (isAtLeast(release, previousRelease)) return undefined;
      return `${this.path} is Atoll ${release}, and a box of ${atollVersion} can go back only to ${previousRelease}`;
    } catch (error) {
      return `${this.path} does not run (${messageOf(error)})`;
    }
  }

  private async versionLine(): Promise<string> {
    const child = Bun.spawn(this.command(["--version"]), {
      stdio: ["ignore", "pipe", "ignore"],
      // Pass the current environment explicitly. By default the child would get the environment that this process
      // started with, including the variables set by `quiet-runtime.ts`.
      env: process.env,
      timeout: CHECK_WITHIN_MS,
      killSignal: "SIGKILL",
    });
    const [text, code] = await Promise.all([child.stdout.text(), child.exited]);
    if (code !== 0) throw new Error(`${child.signalCode ?? `exit code ${code}`}`);
    return text;
  }

  /**
   * Replaces this process with the executable at `path`, keeping the process ID and the arguments. Returns only on
   * failure, with the reason.
   */
  runAgain(): string {
    try {
      execAgain(process.env, this.path);
      return `cannot run ${this.path}`;
    } catch (error) {
      return `cannot run ${this.path}: ${messageOf(error)}`;
    }
  }
}
