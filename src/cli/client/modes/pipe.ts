/** `--pipe`: sends standard input, which is in the Redis protocol, as fast as the server takes it. */
import { latin1 } from "../../../base/bytes/bytes.ts";
import type { Conversation } from "../conversation.ts";
import { readSome } from "../input.ts";
import { asPlainText } from "../text-input.ts";

const MARK_LENGTH = 20;
const TIMEOUT_POLL_MS = 100;

export async function pipeInput({ connection, options, output }: Conversation): Promise<number> {
  if (connection === undefined) return 1;
  const mark = crypto.getRandomValues(Buffer.alloc(MARK_LENGTH)).toString("latin1");
  let isAllSent = false;
  let errors = 0;
  let replies = 0;
  let lastReplyAt = Date.now();

  /** Counts replies up to that of the final ECHO. Returns false when the connection fails. */
  const countReplies = async (): Promise<boolean> => {
    for (;;) {
      const reply = await connection.reply().catch(() => undefined);
      if (reply === undefined) return false;
      lastReplyAt = Date.now();
      if (isAllSent && reply.type === "string" && reply.text === mark) return true;
      replies++;
      if (reply.type !== "error") continue;
      output.printError(`${reply.text}\n`);
      errors++;
    }
  };
  const sendInput = async (): Promise<void> => {
    const next = asPlainText(() => readSome("Error reading from stdin"));
    for (let bytes = await next(); bytes !== undefined; bytes = await next()) {
      connection.sendBytes(bytes);
      await connection.flushed();
      if (connection.failure !== undefined) return;
    }
    isAllSent = true;
    lastReplyAt = Date.now();
    // Redis ignores the empty line. It ends what may be incomplete before.
    connection.sendBytes(latin1("\r\n"));
    connection.send(["ECHO", mark]);
    output.print("All data transferred. Waiting for the last reply...\n");
    output.flush();
  };
  const waitTooLong = async (): Promise<"late"> => {
    const limitMs = options.pipeTimeoutSeconds * 1000;
    while (!isAllSent || limitMs === 0 || Date.now() - lastReplyAt <= limitMs) {
      await Bun.sleep(TIMEOUT_POLL_MS);
    }
    return "late";
  };

  const sending = sendInput();
  const counting = countReplies();
  // If the input cannot be read, that ends the wait.
  const result = await Promise.race([counting, sending.then(() => counting), waitTooLong()]);
  if (result === false) {
    output.printError("Error reading replies from server\n");
    return 1;
  }
  if (result === "late") {
    output.printError(`No replies for ${options.pipeTimeoutSeconds} seconds: exiting.\n`);
    errors++;
  } else {
    await sending;
    output.print("Last reply received from server.\n");
  }
  output.print(`errors: ${errors}, replies: ${replies}\n`);
  return errors > 0 ? 1 : 0;
}
