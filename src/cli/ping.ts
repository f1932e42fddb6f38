/** `atoll ping`: checks whether a server responds. Containers use it as their health check. */

import { writeSync } from "node:fs";
import { messageOf } from "../base/attempt.ts";
import { fromByteText } from "../base/bytes/bytes.ts";
import { PORT_MAX } from "../base/net/ip.ts";
import { type CommandTable, text, withDefault } from "../base/tools/option-rows.ts";
import { withLoginAdvice } from "../remote/call-failure.ts";
import { withOptionalPassword } from "../remote/login.ts";
import { RespClient } from "../remote/resp-client.ts";
import { isStatus } from "../resp/reply.ts";
import { loginOptions, readLogin } from "./shared/login-options.ts";
import { readArguments } from "./shared/option-table.ts";
import { reportError } from "./shared/report-error.ts";

const TIMEOUT_MS = 3_000;

export const pingTable = {
  name: "ping",
  usage: ["[-h HOST] [-p PORT] [options]", "--dir PATH"],
  about: `Sends PING. The exit code is 0 when the server replies PONG, otherwise 1.

With --dir it asks the box of atoll up --join in PATH, and needs no password. The exit code is 0
when the box and its own nodes answer, whatever the other boxes do.`,
  options: {
    host: withDefault("127.0.0.1", text("HOST", "the server's name or address", { short: "h" })),
    port: text("PORT", "the server's port (default: ATOLL_PORT in the environment, or 6379)", {
      short: "p",
    }),
    dir: text("PATH", "ask the box in this directory instead of a server"),
    ...loginOptions,
  },
} satisfies CommandTable;

/** Returns the exit code: 0 after PONG, else 1 with one line on standard error. */
export async function ping(argv: readonly string[]): Promise<number> {
  const command = readArguments(pingTable, argv);
  if (typeof command === "number") return command;
  const { values } = command;
  const portText = values.port ?? process.env["ATOLL_PORT"] ?? "6379";
  const port = Number(portText);
  if (!Number.isInteger(port) || port < 1 || port > PORT_MAX) {
    return reportError("ping", `"${portText}" is not a port`);
  }
  const { tls, ...login } = await readLogin(values);
  const server = { host: values.host, port, tls, timeoutMs: TIMEOUT_MS };
  const problem =
    values.dir === undefined
      ? await RespClient.once({ ...server, ...withOptionalPassword(login) }, ask).catch(messageOf)
      : await (await import("../box/health.ts")).healthProblem(values.dir);
  if (problem !== undefined) return reportError("ping", withLoginAdvice(problem));
  // To create `process.stdout` takes as long as all the rest.
  writeSync(1, "PONG\n");
  return 0;
}

async function ask(client: RespClient): Promise<string | undefined> {
  const reply = await client.send(["PING"]);
  if (reply.type === "error") return fromByteText(reply.text);
  return isStatus(reply, "PONG") ? undefined : "the reply is not PONG";
}
