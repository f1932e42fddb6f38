/** The file that a box runs. An upgrade replaces it, or the link that leads to it, while the box continues. */

import { resolve } from "node:path";
import { messageOf } from "../base/attempt.ts";
import { atollVersion, releaseIn, versionNumber } from "../base/version.ts";
import { execAgain, ownCommand, RUNNING_PROGRAM } from "../io/process/own-program.ts";
import { isSameFile } from "../supervisor/processes.ts";

const CHECK_WITHIN_MS = 20_000;

export class Executable {
  /** The path by which the user started the program. Links are not resolved, so a restart follows a changed link. */
  readonly path: string;

  constructor(private readonly serverCommand: readonly string[] = []) {
    const { argv0, execPath } = process;
    const called = argv0.includes("/") ? resolve(argv0) : Bun.which(argv0);
    this.path = called !== null && isSameFile(called, RUNNING_PROGRAM) ? called : execPath;
  }

  /**
   * If the file was replaced, nodes start from the running program instead. So they have the box's version until it
   * restarts, and never run a half-written file.
   */
  get nodeCommand(): readonly string[] {
    const [program = "", ...words] = this.serverCommand;
    const isReplaced = program === process.execPath && !isSameFile(program, RUNNING_PROGRAM);
    return isReplaced ? [RUNNING_PROGRAM, ...words] : this.serverCommand;
  }

  /** Returns the command line that runs the file which is at the path now. */
  command(words: readonly string[]): string[] {
    return ownCommand(words, this.path);
  }

  /** Returns why that file cannot run a box with the options in `words`. */
  async problem(
    isEncrypted: boolean,
    isDurable = false,
    words: readonly string[] = [],
  ): Promise<string | undefined> {
    try {
      const release = releaseIn(await this.outputOf("--version"));
      if (release !== undefined && versionNumber(release) >= versionNumber(atollVersion))
        return undefined;
      // Later releases keep all features. An earlier one shows in its help text which of them it has.
      const help = await this.outputOf("up", "--help");
      if (isEncrypted && !help.includes("--require-tls"))
        return `${this.path} is a release without TLS, and this site is encrypted`;
      if (isDurable && !help.includes("--durable"))
        return `${this.path} is a release without the durable mode, which this site has`;
      if (!help.includes("--join")) return `${this.path} is a version without atoll up --join`;
      const unknown = words.find((word) => word.startsWith("--") && !help.includes(word));
      return unknown && `${this.path} is a release without ${unknown}, which this box uses`;
    } catch (error) {
      return `${this.path} does not run (${messageOf(error)})`;
    }
  }

  private async outputOf(...words: string[]): Promise<string> {
    const child = Bun.spawn(this.command(words), {
      stdio: ["ignore", "pipe", "ignore"],
      // The default is the environment at the start, which includes the variables of `quiet-runtime.ts`.
      env: process.env,
      timeout: CHECK_WITHIN_MS,
      killSignal: "SIGKILL",
    });
    const [text, code] = await Promise.all([child.stdout.text(), child.exited]);
    if (code !== 0) throw new Error(`${child.signalCode ?? `exit code ${code}`}`);
    return text;
  }

  /** Replaces this process, which keeps its ID and its arguments. Returns only if that fails, with the reason. */
  runAgain(): string {
    try {
      execAgain(process.env, this.path);
      return `cannot run ${this.path}`;
    } catch (error) {
      return `cannot run ${this.path}: ${messageOf(error)}`;
    }
  }
}
