/** `atoll config`: shows and changes the users and settings that all boxes of a site share. */

import { openSync, readSync } from "node:fs";
import { isatty } from "node:tty";
import { messageOf } from "../../base/attempt.ts";
import { fromByteText } from "../../base/bytes/bytes.ts";
import { holdsBox, SERVICE_DIRECTORY } from "../../box/paths.ts";
import { askForShare } from "../../io/net/box-socket.ts";
import { sharedTextBytesMax } from "../../keeper/limits.ts";
import type { ShareReply, ShareRequest } from "../../resp/site-orders.ts";
import { DIRECTORY } from "../../supervisor/directory.ts";
import { writeText } from "../../terminal/visible.ts";
import { readLine } from "../client/input.ts";
import { reportError } from "../shared/own-options.ts";
import { readCommand } from "./command.ts";

const HELP = `usage: atoll config show [--dir PATH]
       atoll config apply FILE [--dry-run] [--yes] [--dir PATH]

Shows or replaces the users and settings of all boxes of a site, in the syntax of redis.conf. Run it
on any box. apply checks the file first, needs the majority of the boxes, and says what has changed.
What the file does not name is removed, so begin with the output of show. "-" is standard input.

  --dry-run     only check the file, and say what would change
  --yes         do not ask before a change that deletes keys or backups, stops writes, or
                makes the uplink send everything again
  --dir PATH    the directory of this box (default ./${DIRECTORY}, or else ${SERVICE_DIRECTORY})
`;

/** Comments are not stored, so a file may be longer than the text. */
const fileBytesMax = 4 * sharedTextBytesMax;

/** Returns the exit code. */
export async function config(argv: readonly string[]): Promise<number> {
  const words: string[] = [];
  const flag = { type: "boolean" } as const;
  const command = readCommand("config", argv, HELP, { "dry-run": flag, yes: flag }, words);
  if (typeof command === "number") return command;
  const { directory, values } = command;
  const request = requestOf(words, values["dry-run"] === true);
  if (typeof request === "string") return reportError("config", request);
  if (!holdsBox(directory))
    return reportError("config", `there is no box in ${directory}; set its directory with --dir`);
  const ask = (isConfirmed: boolean): Promise<ShareReply> =>
    askForShare(directory, request.kind === "apply" ? { ...request, isConfirmed } : request);
  let reply = await ask(values.yes === true);
  const mayAsk = request.kind === "apply" && isatty(0) && words[1] !== "-";
  if (mayAsk && reply.refusal !== undefined && reply.dangers?.length) {
    const { lines } = await askForShare(directory, { ...request, isTrial: true });
    const question = `Careful: ${reply.dangers.join("; ")}.\nApply it? (type 'yes' to accept): `;
    writeText(2, fromByteText([...lines, question].join("\n")));
    if ((await readLine()).trim() !== "yes")
      return reportError("config", "the change was not confirmed. Nothing was changed");
    reply = await ask(true);
  }
  const { refusal, lines, warnings, dangers = [] } = reply;
  if (values["dry-run"]) for (const danger of dangers) reportError("config", `warning: ${danger}`);
  for (const warning of warnings) reportError("config", fromByteText(warning));
  if (refusal !== undefined) return reportError("config", fromByteText(refusal));
  const done = values["dry-run"]
    ? "The file is valid. It was not applied."
    : "The majority of the boxes has stored it.";
  const end = request.kind === "show" ? [] : [lines.length === 0 ? "Nothing changes." : done];
  writeText(1, `${fromByteText([...lines, ...end].join("\n"))}\n`);
  // The exit would drop what a pipe has not taken yet, and a cut text deletes users when it is applied.
  await new Promise<void>((resolve) => process.stdout.end(resolve));
  return 0;
}

function requestOf(
  [action, file, extra]: readonly string[],
  isTrial: boolean,
): ShareRequest | string {
  if (action === "show" && file === undefined) return { kind: "show" };
  if (action !== "apply" || file === undefined || extra !== undefined)
    return "it takes show, or apply and a file; see atoll config --help";
  const bytes = Buffer.alloc(fileBytesMax + 1);
  let length = 0;
  try {
    const descriptor = file === "-" ? 0 : openSync(file, "r");
    for (let read = 1; read > 0 && length < bytes.length; length += read)
      read = readSync(descriptor, bytes, length, bytes.length - length, null);
  } catch (error) {
    return `cannot read ${file}: ${messageOf(error)}`;
  }
  if (length > fileBytesMax) return `${file} has more than ${fileBytesMax / 1024} KB`;
  return { kind: "apply", text: bytes.toString("latin1", 0, length), isTrial };
}
