/** The command history of the interactive prompt. It is stored in ~/.rediscli_history, as in redis-cli. */
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../../../base/attempt.ts";
import { clientVariable } from "../../../terminal/environment.ts";

const LINES_MAX = 100;

export class History {
  private readonly entered: string[];

  /** Without a path, the history ends with the program. */
  constructor(private readonly path: string | undefined) {
    this.entered = readLines(path).slice(-LINES_MAX);
  }

  get lines(): readonly string[] {
    return this.entered;
  }

  /** Adds a line and saves all. A repeated line is added only once. */
  add(line: string): void {
    if (this.entered.at(-1) === line) return;
    this.entered.push(line);
    if (this.entered.length > LINES_MAX) this.entered.shift();
    if (this.path === undefined) return;
    try {
      writeFileSync(this.path, this.entered.map((each) => `${each}\n`).join(""), { mode: 0o600 });
      chmodSync(this.path, 0o600);
    } catch {
      // A history that cannot be saved must not disturb the work.
    }
  }
}

/** Returns the lines of a file that may be missing. */
export function readLines(path: string | undefined): string[] {
  const text = path === undefined ? "" : attempt(() => readFileSync(path, "utf8"));
  return text?.split(/\r?\n/).filter((line) => line !== "") ?? [];
}

/** Returns the path in the environment variable, or that of the file in the home directory. */
export function dotFile(variable: "HISTFILE" | "RCFILE", name: string): string | undefined {
  const chosen = clientVariable(variable);
  if (chosen === "/dev/null") return undefined;
  if (chosen !== undefined && chosen !== "") return chosen;
  const home = process.env["HOME"];
  return home === undefined || home === "" ? undefined : join(home, name);
}
