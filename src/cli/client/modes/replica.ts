/** `--replica`: prints the commands that the server sends to its replicas. */

import type { ServerConnection } from "../../../remote/connection.ts";
import { receiveRdb, startSync } from "../../../remote/rdb-transfer.ts";
import { ReplyReader } from "../../../resp/reader.ts";
import type { Conversation } from "../conversation.ts";
import { formatReply } from "../format.ts";
import { fail, sendReplconf } from "./rdb-transfer.ts";

const ONLINE_AFTER_MS = 1000;

export async function followAsReplica(conversation: Conversation): Promise<number> {
  const { connection, output } = conversation;
  if (connection === undefined) return 1;
  await sendReplconf(connection, output, "capa", "eof");
  await sendReplconf(connection, output, "rdb-filter-only", "");
  return printReplication(connection, conversation);
}

/** Sends SYNC, discards the file, and prints commands until the connection ends. */
export async function printReplication(
  connection: ServerConnection,
  { options, output }: Conversation,
): Promise<never> {
  const end = await startSync(connection, (reason) => fail(output, reason));
  const what = "mark" in end ? "bytes of bulk transfer until EOF marker" : "";
  output.printError(
    what === "" && "length" in end
      ? `SYNC with master, discarding ${end.length} bytes of bulk transfer...\n`
      : `SYNC with master, discarding ${what}...\n`,
  );
  const length = await receiveRdb(
    connection,
    end,
    () => {},
    () => fail(output, "Error reading RDB payload while SYNCing"),
  );
  const after = "mark" in end ? ` after ${length + end.mark.length} bytes` : "";
  output.printError(`SYNC done${after}. Logging commands from master.\n`);
  if ("mark" in end) {
    // Redis makes the replica active only after its first acknowledgement.
    await Bun.sleep(ONLINE_AFTER_MS);
    output.printError("sending REPLCONF ACK 0\n");
    connection.send(["REPLCONF", "ACK", "0"]);
  }
  const reader = new ReplyReader();
  while (reader.fault === undefined) {
    const bytes = (await connection.bytes()) ?? fail(output, `Error: ${connection.failure}`);
    for (const reply of reader.read(bytes))
      output.print(formatReply(reply, "csv", options.delimiters));
    output.flush();
  }
  fail(output, `Error: ${reader.fault.text}`);
}
