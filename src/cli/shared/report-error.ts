/** The form in which Atoll's own subcommands print an error. */
import { writeText } from "../../terminal/visible.ts";

/** Prints an error of a tool. Returns the exit code. */
export function reportError(tool: string, text: string): number {
  writeText(2, `atoll ${tool}: ${text}\n`);
  return 1;
}
