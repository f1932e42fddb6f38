/** `atoll licenses`: prints Atoll's license and the notices of all that is inside the executable. */
import { readFileSync } from "node:fs";
import noticesPath from "../../build/out/notices.txt" with { type: "file" };

const HELP = `usage: atoll licenses

Prints Atoll's license, and the notices and licenses of the other software in this executable.
`;

/** Returns the exit code, when the text is written: it is more than a pipe holds. */
export async function licenses(words: readonly string[]): Promise<number> {
  const [first] = words;
  if (first !== undefined && first !== "--help" && first !== "-h") {
    process.stderr.write(`atoll licenses: it takes no arguments\n${HELP}`);
    return 1;
  }
  const text = first === undefined ? readFileSync(noticesPath) : HELP;
  await new Promise((resolve) => process.stdout.write(text, resolve));
  return 0;
}
