/** `atoll licenses`: prints Atoll's license, and the notices of the third-party software in the executable. */
import { readFileSync } from "node:fs";
import noticesPath from "../../build/out/notices.txt" with { type: "file" };
import type { CommandTable } from "../base/tools/option-rows.ts";
import { readArguments } from "./shared/option-table.ts";

export const licensesTable = {
  name: "licenses",
  usage: [""],
  about: `Prints Atoll's license, and the notices and licenses of the other software in this executable.`,
  options: {},
} satisfies CommandTable;

/** Returns the exit code, when the text is written: it is more than a pipe holds. */
export async function licenses(words: readonly string[]): Promise<number> {
  const command = readArguments(licensesTable, words);
  if (typeof command === "number") return command;
  const text = readFileSync(noticesPath);
  await new Promise((resolve) => process.stdout.write(text, resolve));
  return 0;
}
