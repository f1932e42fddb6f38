/** `--rdb` and `--functions-rdb`: writes an RDB file of the server to a file or to standard output. */

import { closeSync, fsyncSync, openSync } from "node:fs";
import { narrowAccess, privateMode } from "../../../io/files/permissions.ts";
import type { ServerConnection } from "../../../remote/connection.ts";
import { receiveRdb, startSync } from "../../../remote/rdb-transfer.ts";
import { systemText } from "../../../remote/system-text.ts";
import type { Conversation } from "../conversation.ts";
import { Exit } from "../exit.ts";
import { type Output, writeAll } from "../output.ts";
import { fail, sendReplconf } from "./rdb-transfer.ts";

export async function fetchRdb({ connection, options, output }: Conversation): Promise<number> {
  if (connection === undefined) return 1;
  await sendReplconf(connection, output, "capa", "eof");
  await sendReplconf(connection, output, "rdb-only", "1");
  if (
    options.mode === "functions-rdb" &&
    !(await sendReplconf(connection, output, "rdb-filter-only", "functions"))
  ) {
    fail(output, "Failed requesting functions only RDB from server, aborting");
  }
  await saveRdb(connection, output, options.modeValue);
  return 0;
}

/** Writes to the file at `path`, or to standard output if that is "-". Closes the connection. */
export async function saveRdb(
  connection: ServerConnection,
  output: Output,
  path: string,
): Promise<void> {
  const end = await startSync(connection, (reason) => fail(output, reason));
  output.printError(
    "mark" in end
      ? `SYNC sent to master, writing bytes of bulk transfer until EOF marker to '${path}'\n`
      : `SYNC sent to master, writing ${end.length} bytes to '${path}'\n`,
  );
  const file = path === "-" ? 1 : openFile(path, output);
  const write = (bytes: Buffer): void => {
    try {
      writeAll(file, bytes);
    } catch (error) {
      if (error instanceof Exit) throw error;
      fail(output, `Error writing data to file: ${systemText(error)}`);
    }
  };
  const length = await receiveRdb(connection, end, write, () =>
    fail(output, "I/O Error reading RDB payload from socket"),
  );
  const after = "mark" in end ? ` after ${length} bytes` : ".";
  output.printError(`Transfer finished with success${after}\n`);
  connection.close();
  if (file === 1) return;
  try {
    fsyncSync(file);
  } catch (error) {
    fail(output, `Fail to fsync '${path}': ${systemText(error)}`);
  }
  closeSync(file);
}

function openFile(path: string, output: Output): number {
  try {
    const file = openSync(Buffer.from(path, "latin1"), "w", privateMode(path));
    narrowAccess(file, path);
    return file;
  } catch (error) {
    fail(output, `Error opening '${path}': ${systemText(error)}`);
  }
}
