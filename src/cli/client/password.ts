/** Reads a password for --askpass. */

import { fromByteText } from "../../base/bytes/bytes.ts";
import { isTerminal } from "../../terminal/environment.ts";
import { Exit } from "./exit.ts";
import { readLine } from "./input.ts";
import { Output } from "./output.ts";

export const passwordPrompt = "Please input password: ";

/**
 * From a terminal the password is read without showing it, else it is the first line of standard input. The result has
 * one character for each byte.
 */
export async function readPassword(prompt: string, output: Output): Promise<string> {
  if (!isTerminal(0)) return readLine();
  return (await import("./terminal/interactive.ts")).askPassword(prompt, output);
}

/** For tools other than the client. The prompt goes to standard error, and Ctrl-C ends the process. */
export async function readLoginPassword(): Promise<string> {
  try {
    return fromByteText(await readPassword(passwordPrompt, new Output(2)));
  } catch (error) {
    if (error instanceof Exit) process.exit(error.code);
    throw error;
  }
}
