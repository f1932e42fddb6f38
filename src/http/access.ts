/** Who may use the HTTP port: `http-token` and `http-auth`. */
import type { Context, MiddlewareHandler } from "hono";
import { Region } from "../../assembly/abi.ts";
import type { Denied } from "../acl/log.ts";
import { acceptsPassword, isOpen } from "../acl/user.ts";
import { latin1 } from "../base/bytes.ts";
import { isLoopback } from "../base/ip.ts";
import type { BareNode } from "../node/bare-node.ts";
import type { HttpEnv } from "./context.ts";

/** Admits requests that have the token or, if none is set, those of an ACL user who may run the command. */
export function requireCommand(node: BareNode, command: string): MiddlewareHandler<HttpEnv> {
  return async (context, next) => {
    const token = node.configuration.get("http-token");
    if (token !== "") return tokenRefusal(context, token) ?? next();
    if (node.configuration.get("http-auth") === "none") return next();
    return userRefusal(context, node, command) ?? next();
  };
}

function tokenRefusal(context: Context<HttpEnv>, token: string): Response | undefined {
  // Hashes have the same length, so the time of the comparison tells nothing.
  const hash = (text: string) => Bun.CryptoHasher.hash("sha256", latin1(text));
  if (crypto.timingSafeEqual(hash(credentials(context, "Bearer") ?? ""), hash(token)))
    return undefined;
  return challenge(context, "Bearer", "Send the value of http-token as a bearer token.");
}

/** Applies the rules of the client port: without credentials, a request is that of the user `default`. */
function userRefusal(
  context: Context<HttpEnv>,
  node: BareNode,
  command: string,
): Response | undefined {
  const { access, configuration } = node;
  const { remoteIp } = context.env;
  const needsNoLogin = isOpen(access.defaultUser);
  if (needsNoLogin && configuration.get("protected-mode") && !isLoopback(remoteIp)) {
    return context.text(
      "Protected mode admits only local clients. Set a password, http-token, or 'http-auth none'.\n",
      403,
    );
  }
  const encoded = credentials(context, "Basic");
  const [given, ...rest] = Buffer.from(encoded ?? "", "base64")
    .toString("latin1")
    .split(":");
  const name = given || "default";
  const log = (denied: Pick<Denied, "reason" | "object">): void => {
    const username = name.slice(0, Region.DeniedName);
    access.addToLog({
      ...denied,
      context: "toplevel",
      username,
      clientInfo: `addr=${remoteIp} name=http`,
    });
  };
  const isKnown =
    encoded === undefined ? needsNoLogin : acceptsPassword(access.user(name), rest.join(":"));
  if (!isKnown) {
    if (encoded !== undefined) log({ reason: "auth", object: "AUTH" });
    return challenge(context, "Basic", "Send the name and password of an ACL user.");
  }
  const row = node.commands.lookup(command);
  if (row === undefined) {
    return context.text(`'${command}' is renamed or disabled. Use http-token.\n`, 403);
  }
  const denied = access.dryRun(name, row, [latin1(command)], 0);
  if (denied === undefined) return undefined;
  log(denied);
  return context.text(`This user has no permission to run '${command}'.\n`, 403);
}

type Scheme = "Basic" | "Bearer";

function credentials(context: Context<HttpEnv>, scheme: Scheme): string | undefined {
  const [, given = "", value] =
    /^(\w+) +(.*)$/.exec(context.req.header("Authorization") ?? "") ?? [];
  return given.toLowerCase() === scheme.toLowerCase() ? value : undefined;
}

function challenge(context: Context<HttpEnv>, scheme: Scheme, advice: string): Response {
  return context.text(`${advice}\n`, 401, { "WWW-Authenticate": `${scheme} realm="atoll"` });
}
