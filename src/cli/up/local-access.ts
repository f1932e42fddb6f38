/**
 * Parses the options of `atoll up --join` for programs on the box itself: the plain socket, and logins without a
 * password.
 */
import { resolve } from "node:path";
import { isLoopback, normalIp } from "../../base/net/ip.ts";
import { BadArgument } from "../../base/tools/option-rows.ts";
import type { BoxOptions, PlainSocket } from "../../box/options.ts";
import { defaultText } from "../../config/directives.ts";
import { localUserProblem } from "../../config/local-access.ts";
import type { OptionValues } from "./option-values.ts";

const SOCKET_OPTIONS = ["socket-permissions", "socket-group", "socket-user"] as const;
const LOCAL_ACCESS_OPTIONS = ["plain-socket", ...SOCKET_OPTIONS, "loopback-user"] as const;

/** Throws `BadArgument`, also for an option that could have no effect. */
export function parseLocalAccess(
  values: OptionValues,
  hasPlainPort: boolean,
): Pick<BoxOptions, "plainSocket" | "loopbackUser"> {
  // On the command line of a node, "-" would stand for the standard input.
  const empty = LOCAL_ACCESS_OPTIONS.find((name) => values[name] === "" || values[name] === "-");
  if (empty !== undefined) throw new BadArgument(`--${empty} needs a value`);
  for (const name of ["socket-user", "loopback-user"] as const) {
    const problem = localUserProblem(values[name] ?? "");
    if (problem !== undefined) throw new BadArgument(`--${name} ${problem}`);
  }
  return {
    plainSocket: parseSocket(values),
    loopbackUser: parseLoopbackUser(values, hasPlainPort),
  };
}

function parseSocket(values: OptionValues): PlainSocket | undefined {
  const path = values["plain-socket"];
  if (path === undefined) {
    const idle = SOCKET_OPTIONS.find((name) => values[name] !== undefined);
    if (idle !== undefined) throw new BadArgument(`--${idle} needs --plain-socket`);
    return undefined;
  }
  if (path.endsWith("/"))
    throw new BadArgument(`--plain-socket must name a file, such as ${path}atoll.sock`);
  const permissions =
    values["socket-permissions"] ?? defaultText("cluster-plain-socket-permissions");
  if (!/^0?[0-7]{3}$/.test(permissions)) {
    throw new BadArgument(
      `--socket-permissions must be three octal digits, such as 660, not "${permissions}"`,
    );
  }
  return {
    path: resolve(path),
    permissions: Number.parseInt(permissions, 8),
    group: values["socket-group"],
    user: values["socket-user"],
  };
}

function parseLoopbackUser(values: OptionValues, hasPlainPort: boolean): string | undefined {
  const { bind, "loopback-user": user } = values;
  if (user === undefined) return undefined;
  if (!hasPlainPort)
    throw new BadArgument("--loopback-user needs --plain-port, because it applies only there");
  if (bind === undefined || isLoopback(normalIp(bind) ?? bind)) return user;
  throw new BadArgument(
    `--loopback-user needs the loopback address, which --bind ${bind} excludes; remove --bind, ` +
      "or use --plain-socket with --socket-user",
  );
}
