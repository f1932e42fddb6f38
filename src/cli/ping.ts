/** `atoll ping`: checks whether a server responds. Containers use it as their health check. */

import { writeSync } from "node:fs";
import { messageOf } from "../base/attempt.ts";
import { fromByteText } from "../base/bytes/bytes.ts";
import { PORT_MAX } from "../base/net/ip.ts";
import { RespClient } from "../remote/resp-client.ts";
import { TlsOptions, tlsOptionNames, tlsUsage } from "../remote/tls-options.ts";
import { isStatus } from "../resp/reply.ts";
import { clientVariable } from "../terminal/environment.ts";
import { errorText, isBad, readOptions, reportError } from "./shared/own-options.ts";

const TIMEOUT_MS = 3_000;

const HELP = `usage: atoll ping [-h host] [-p port] [--user name] [-a password] [--tls ...]
       atoll ping --dir PATH

Sends PING. The exit code is 0 when the server replies PONG, otherwise 1.
The environment variables ATOLL_PORT and REDISCLI_AUTH (or VALKEYCLI_AUTH) set the default port and
password. Without ATOLL_PORT the port is 6379.

With --dir it asks the box of atoll up --join in PATH, and needs no password. The exit code is 0
when the box and its own nodes answer, whatever the other boxes do.

${tlsUsage}
`;

/** Returns the exit code: 0 after PONG, else 1 with one line on standard error. */
export async function ping(argv: readonly string[]): Promise<number> {
  const { tls, rest } = TlsOptions.extract(argv);
  const options = {
    host: { type: "string", short: "h", default: "127.0.0.1" },
    port: { type: "string", short: "p", default: process.env["ATOLL_PORT"] ?? "6379" },
    password: { type: "string", short: "a" },
    user: { type: "string" },
    dir: { type: "string" },
    help: { type: "boolean" },
  } as const;
  const values = readOptions(
    "ping",
    rest.join() === "-h" ? ["--help"] : rest,
    options,
    tlsOptionNames,
  );
  if (isBad(values)) return reportError("ping", errorText(values));
  if (values.help) {
    process.stdout.write(HELP);
    return 0;
  }
  const port = Number(values.port);
  if (!Number.isInteger(port) || port < 1 || port > PORT_MAX) {
    return reportError("ping", `"${values.port}" is not a port`);
  }
  Object.assign(values, tls.loginInsteadOf(values.user, values.password));
  const password = values.password ?? clientVariable("AUTH") ?? "";
  const credentials =
    values.user === undefined ? [password].filter(Boolean) : [values.user, password];
  const problem =
    values.dir === undefined
      ? await ask(values.host, port, credentials, tls)
      : await (await import("../box/health.ts")).healthProblem(values.dir);
  if (problem !== undefined) return reportError("ping", problem);
  // To create `process.stdout` takes as long as all the rest.
  writeSync(1, "PONG\n");
  return 0;
}

async function ask(
  host: string,
  port: number,
  credentials: readonly string[],
  tls: TlsOptions,
): Promise<string | undefined> {
  let client: RespClient | undefined;
  try {
    client = await RespClient.connect({ host, port, tls, timeoutMs: TIMEOUT_MS });
    if (credentials.length > 0) await client.call("AUTH", ...credentials);
    const reply = await client.send(["PING"]);
    if (reply.type === "error") return fromByteText(reply.text);
    return isStatus(reply, "PONG") ? undefined : "the reply is not PONG";
  } catch (error) {
    return messageOf(error);
  } finally {
    client?.close();
  }
}
