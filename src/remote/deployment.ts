/**
 * Connects the collector in `src/deployment/` to servers and sentinels through `RespClient`, so that command-line tools
 * can gather a deployment's state.
 */

import { lookup } from "node:dns/promises";
import { networkInterfaces } from "node:os";
import { attempt } from "../base/attempt.ts";
import { fromByteText } from "../base/bytes/bytes.ts";
import { memoize } from "../base/memoize.ts";
import { type Address, addressText, splitAddress } from "../base/net/address.ts";
import { isLoopback, normalIp } from "../base/net/ip.ts";
import { collectFrom, type ListeningSource } from "../deployment/collect/entry.ts";
import {
  firstReply,
  type LoginKind,
  type Reading,
  refusalOf,
  silence,
  type Words,
} from "../deployment/collect/source.ts";
import type { Fleet } from "../deployment/fleet.ts";
import { type Place, THIS_MACHINE } from "../deployment/groups.ts";
import { isProblem, type Problem } from "../deployment/problem.ts";
import { isError, type Reply } from "../resp/reply.ts";
import { CallFailure, PASSWORD_ORIGIN } from "./call-failure.ts";
import { type Access, authCommand, type Login } from "./login.ts";
import { RespClient, type RespClientOptions } from "./resp-client.ts";

export interface DeploymentAccess extends Access {
  /** Without this login, sentinels get the password of the servers. */
  readonly sentinels?: Login | undefined;
  /** True if the user has typed a password for sentinels, and so allows it to go to an address that may not be one. */
  readonly expectsSentinels?: boolean;
  /** For each connection and each reply. */
  readonly timeoutMs: number;
  /** Where the user gives the password, for messages. By default, they name the options. */
  readonly passwordOrigin?: string;
  /** See `Source.reachesAllNodes`. */
  readonly reachesAllNodes?: boolean;
  /** See `Source.renamed`. */
  readonly renamed?: ReadonlyMap<string, string> | undefined;
}

const PASSWORD_OPTIONS = {
  server: PASSWORD_ORIGIN,
  sentinel: "--sentinel-password",
} as const;

/** A sentinel announces itself at this interval. */
const HELLO_EVERY_MS = 2_000;

/** Returns the state of the deployment that `address` belongs to, or why that node could not be asked. */
export async function collectDeployment(
  address: Address,
  access: DeploymentAccess,
): Promise<Fleet | Problem> {
  await using source = new RemoteSource(access);
  return await collectFrom(source, addressText(address));
}

/** It serves one collection. Each node is connected to once, so a frozen node costs one timeout. */
export class RemoteSource implements ListeningSource {
  readonly isThorough = true;
  readonly renamed: DeploymentAccess["renamed"];
  readonly reachesAllNodes: boolean;
  readonly followsAnnouncements: boolean;
  readonly triesSentinelLogin: boolean;
  private readonly logins: Readonly<Record<LoginKind, Login>>;
  private readonly clients = new Map<string, Promise<RespClient | Problem>>();
  private readonly ipOf = memoize((host: string) => this.resolve(host));
  private readonly ownIps = new Set(
    Object.values(attempt(networkInterfaces) ?? {}).flatMap((all = []) =>
      all.map(({ address }) => address),
    ),
  );

  constructor(private readonly access: DeploymentAccess) {
    this.renamed = access.renamed;
    this.reachesAllNodes = access.reachesAllNodes ?? false;
    const { password, sentinels = { password }, expectsSentinels = false } = access;
    this.logins = { server: access, sentinel: sentinels };
    this.followsAnnouncements = expectsSentinels || !(password || sentinels.password);
    this.triesSentinelLogin =
      expectsSentinels || !sentinels.password || sentinels.password === password;
  }

  nowMs(): number {
    return Date.now();
  }

  async locate({ host, port }: Address, namedBy?: Place): Promise<Place> {
    const ip = await this.ipOf(host);
    if (isLoopback(ip)) return { host, port, ip, machine: namedBy?.machine ?? THIS_MACHINE };
    return { host, port, ip, machine: this.ownIps.has(ip) ? THIS_MACHINE : ip };
  }

  async ask(
    address: string,
    commands: readonly Words[],
    login: LoginKind,
  ): Promise<Reply[] | Problem> {
    const key = `${login} ${address}`;
    const connecting = this.clients.get(key) ?? this.connect(address, login);
    this.clients.set(key, connecting);
    const client = await connecting;
    if (isProblem(client)) return client;
    const renamed = login === "server" ? this.renamed : undefined;
    const send = ([name = "", ...rest]: Words): Promise<Reply> =>
      client.send([renamed?.get(name) ?? name, ...rest.map(fromByteText)]);
    return Promise.all(commands.map(send)).catch(problemOf);
  }

  async read(address: string, login: LoginKind): Promise<Reading> {
    const askedMs = performance.now();
    const reply = firstReply("INFO", await this.ask(address, [["INFO"]], login));
    return isProblem(reply) ? reply : { info: reply.text, askedMs, answeredMs: performance.now() };
  }

  async listen(address: string, channel: string): Promise<string | Problem> {
    const { promise, resolve } = Promise.withResolvers<string | Problem>();
    const client = await this.connect(address, "server", ({ items }) =>
      resolve(fromByteText(items[2]?.text ?? "")),
    );
    if (isProblem(client)) return client;
    const waitMs = HELLO_EVERY_MS + this.access.timeoutMs;
    const timer = setTimeout(
      resolve,
      waitMs,
      silence(`nothing was published on ${channel} within ${waitMs} ms`),
    );
    client.call("SUBSCRIBE", channel).catch((error) => resolve(problemOf(error)));
    const message = await promise;
    clearTimeout(timer);
    client.close();
    return message;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of await Promise.all(this.clients.values()))
      if (!isProblem(client)) client.close();
  }

  private async connect(
    address: string,
    kind: LoginKind,
    onMessage?: (reply: Reply) => void,
  ): Promise<RespClient | Problem> {
    const { tls, timeoutMs } = this.access;
    const client = await RespClient.connect({
      ...splitAddress(address),
      tls,
      timeoutMs,
      onMessage,
    }).catch(problemOf);
    if (isProblem(client)) return client;
    const origin = this.access.passwordOrigin ?? PASSWORD_OPTIONS[kind];
    const problem = await logIn(client, this.logins[kind], origin).catch(problemOf);
    if (problem !== undefined) client.close();
    return problem ?? client;
  }

  private async resolve(host: string): Promise<string> {
    const ip = normalIp(host);
    if (ip !== null) return ip;
    const found = lookup(host, { family: 4 }).catch(() => lookup(host).catch(() => undefined));
    const late = new Promise<undefined>((end) => setTimeout(end, this.access.timeoutMs).unref());
    return (await Promise.race([found, late]))?.address ?? host;
  }
}

/** Logs in exactly as a collection does, so that a tool acts as the same user that has read the state. */
export async function connectLikeCollector({
  user,
  password,
  ...options
}: RespClientOptions): Promise<RespClient> {
  const client = await RespClient.connect(options);
  const problem = await logIn(client, { user, password }, PASSWORD_OPTIONS.server);
  if (problem === undefined) return client;
  client.close();
  throw new Error(`cannot log in to ${addressText(options)}: ${problem.text}`);
}

/** Without a user, only a server that asks for a password gets it. */
async function logIn(
  client: RespClient,
  { user, password }: Login,
  origin: string,
): Promise<Problem | undefined> {
  const pong = await client.send(["PING"]);
  // The server closes the connection after these errors.
  if (isError(pong, /^(?:DENIED|ERR max number)/)) return refusalOf("the connection", pong);
  if (user === undefined && !isError(pong, /^NOAUTH/)) return undefined;
  const auth = authCommand({ user, password: user === undefined ? password : (password ?? "") });
  if (auth === undefined)
    return { code: "denied", text: `it needs a password; give it with ${origin}` };
  // An error may quote the command, and with it the password.
  if ((await client.send(auth)).type !== "error") return undefined;
  return { code: "denied", text: `it refuses the password; give the right one with ${origin}` };
}

function problemOf(error: unknown): Problem {
  const { code, message, detail } = CallFailure.from(error);
  return {
    ...silence(message),
    ...(code === "unreachable" && { shortText: detail }),
    ...(code === "timeout" && { isStalled: true }),
  };
}
