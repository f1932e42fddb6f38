/**
 * Helpers for the client modes that connect as a replica, such as `--rdb` and `--replica`. They send REPLCONF and
 * report a failed transfer.
 */
import type { ServerConnection } from "../../../remote/connection.ts";
import { Exit } from "../exit.ts";
import type { Output } from "../output.ts";

/** Sends REPLCONF. Returns false after an error reply, which older servers give. */
export async function sendReplconf(
  connection: ServerConnection,
  output: Output,
  name: string,
  value: string,
): Promise<boolean> {
  output.printError(`sending REPLCONF ${name} ${value}\n`);
  const reply = await connection.call("REPLCONF", name, value).catch(() => undefined);
  if (reply === undefined) fail(output, "\nI/O error");
  if (reply.type !== "error") return true;
  output.printError(`REPLCONF ${name} error: ${reply.text}\n`);
  return false;
}

export function fail(output: Output, reason: string): never {
  output.printError(`${reason}\n`);
  throw new Exit(1);
}
