/**
 * Access control for the HTTP port: the checks for `http-token` and `http-auth`, and the rules that the REST API and
 * the dashboard share.
 */
import type { Context, MiddlewareHandler } from "hono";
import { Region } from "../../assembly/abi.ts";
import type { Denied } from "../acl/log.ts";
import { acceptsPassword, hashOf, isOpen } from "../acl/user.ts";
import { latin1 } from "../base/bytes/bytes.ts";
import type { HttpPeer } from "../base/net/http-peer.ts";
import { isIpv4, isLoopback } from "../base/net/ip.ts";
import { tokenNames } from "../config/unsupported-settings.ts";
import type { BareNode } from "../node/bare-node.ts";
import { attemptsOf, tooManyAttemptsText } from "./attempts.ts";
import type { HttpEnv } from "./context.ts";

/** Admits requests that have the token or, if none is set, those of an ACL user who may run the command. */
export function requireCommand(node: BareNode, command: string): MiddlewareHandler<HttpEnv> {
  return async (context, next) => {
    const token = node.configuration.get("http-token");
    if (token === "" && node.configuration.get("http-auth") === "none") return next();
    const judge = (): Response | undefined =>
      token === "" ? userRefusal(context, node, command) : tokenRefusal(context, token);
    const isAttempt = credentials(context, token === "" ? "Basic" : "Bearer") !== undefined;
    return (isAttempt ? judgeAttempt(context, node, judge) : judge()) ?? next();
  };
}

/**
 * Returns the ACL user of a request that `requireCommand` has admitted. A token and `http-auth none` involve no user.
 */
export function admittedUser(
  context: Context<HttpEnv>,
  { configuration }: BareNode,
): string | undefined {
  const usesAcl =
    configuration.get("http-token") === "" && configuration.get("http-auth") === "acl";
  return usesAcl ? basicLogin(credentials(context, "Basic")).name : undefined;
}

/** An address that has sent too many wrong credentials does not learn whether these are right. */
function judgeAttempt(
  context: Context<HttpEnv>,
  node: BareNode,
  judge: () => Response | undefined,
): Response | undefined {
  const attempts = attemptsOf(node);
  const { remoteIp } = context.env;
  const nowMs = node.clock.steadyMs();
  const isFamiliar = attempts.isProven(remoteIp);
  const seconds = Math.ceil(attempts.waitMs(remoteIp, isFamiliar, nowMs) / 1000);
  if (seconds > 0)
    return context.text(`${tooManyAttemptsText(seconds)}\n`, 429, { "Retry-After": `${seconds}` });
  const refusal = judge();
  if (refusal === undefined) attempts.addSuccess(remoteIp);
  else if (refusal.status === 401) attempts.addFailure(remoteIp, isFamiliar, nowMs);
  return refusal;
}

function tokenRefusal(context: Context<HttpEnv>, token: string): Response | undefined {
  if (isSameSecret(credentials(context, "Bearer") ?? "", token)) return undefined;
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
  const { name, password } = basicLogin(encoded);
  const log = (denied: Pick<Denied, "reason" | "object">): void =>
    logDenied(node, name, `addr=${remoteIp}`, denied);
  const isKnown =
    encoded === undefined ? needsNoLogin : acceptsPassword(access.user(name), password);
  if (!isKnown) {
    if (encoded !== undefined) log(wrongPassword);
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

function basicLogin(encoded = ""): { name: string; password: string } {
  const [name, ...rest] = Buffer.from(encoded, "base64").toString("latin1").split(":");
  return { name: name || "default", password: rest.join(":") };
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

/** Hashes have the same length, so the time of the comparison tells nothing. */
export function isSameSecret(left: string, right: string): boolean {
  return crypto.timingSafeEqual(latin1(hashOf(left)), latin1(hashOf(right)));
}

/** Returns a function that tells whether the user is enabled and has this password. */
export function passwordCheck({ access }: BareNode, name: string, password: string): () => boolean {
  const hash = hashOf(password);
  return () => {
    const user = access.user(name);
    return user?.isEnabled === true && user.passwords !== "nopass" && user.passwords.has(hash);
  };
}

/** A user without a password admits anyone, unless the operator has set a token for this port. */
export function admitsAnyone({ access, configuration }: BareNode, name: string): boolean {
  const user = access.user(name);
  return user !== undefined && isOpen(user) && tokenNames.every((it) => !configuration.get(it));
}

/** Returns true if the client port refuses all clients from other machines. */
export function isProtected({ access, configuration }: BareNode): boolean {
  return configuration.get("protected-mode") && access.defaultUser.passwords === "nopass";
}

/** Returns the header `Host` in lower case and without the port. */
export function hostOf(headers: Headers): string {
  return (headers.get("host") ?? "localhost").replace(/:\d*$/, "").toLowerCase();
}

/** Whoever owns a name can point it at this node. The browser then takes the node for that owner's site. */
export function isNobodysName(host: string): boolean {
  return isIpv4(host) || /^(?:localhost|\[[\da-f:.]+\])$/.test(host);
}

const wrongPassword = { reason: "auth", object: "AUTH" } as const;

export function logWrongPassword(node: BareNode, name: string, peer: HttpPeer): void {
  logDenied(node, name, `addr=${peer.remoteAddress} laddr=${peer.localAddress}`, wrongPassword);
}

function logDenied(
  { access }: BareNode,
  name: string,
  addresses: string,
  denied: Pick<Denied, "reason" | "object">,
): void {
  // Some programs send a token in the place of the name, and people type their password there.
  const username = access.user(name) === undefined ? "(unknown)" : name.slice(0, Region.DeniedName);
  access.addToLog({
    ...denied,
    context: "toplevel",
    username,
    clientInfo: `${addresses} name=http`,
  });
}
