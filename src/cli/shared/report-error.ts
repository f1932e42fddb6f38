/** Prints an error in the format that all of Atoll's own subcommands use. */
import { writeText } from "../../terminal/visible.ts";

/** Prints an error of a tool. Returns the exit code. */
export function reportError(tool: string, text: string): number {
  writeText(2, `atoll ${tool}: ${text}\n`);
  return 1;
}
