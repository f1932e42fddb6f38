/** How `atoll sentinel check` reaches sentinels and servers: addresses, passwords and deadlines. */

import { lookup } from "node:dns/promises";
import { networkInterfaces } from "node:os";
import { attempt } from "../../base/attempt.ts";
import { fromByteText } from "../../base/bytes/bytes.ts";
import type { Address } from "../../base/net/address.ts";
import { isLoopback, normalIp } from "../../base/net/ip.ts";
import { CallFailure } from "../../remote/call-failure.ts";
import { RespClient } from "../../remote/resp-client.ts";
import type { TlsOptions } from "../../remote/tls-options.ts";
import { isError, type Reply } from "../../resp/reply.ts";
import type { Missing, Place } from "./facts.ts";

export interface Login {
  readonly user: string | undefined;
  readonly password: string | undefined;
  /** The option that sets the password. */
  readonly option: string;
}

export interface AccessOptions {
  readonly sentinels: Login;
  readonly servers: Login;
  readonly tls: TlsOptions;
  readonly timeoutMs: number;
  /** The names that the sentinels use for the servers' commands, by the usual name in capitals. */
  readonly renamed: ReadonlyMap<string, string>;
}

const THIS_MACHINE = "this machine";

export class Access {
  private readonly ips = new Map<string, Promise<string>>();
  private readonly ownIps = new Set(
    Object.values(attempt(networkInterfaces) ?? {}).flatMap((all = []) =>
      all.map(({ address }) => address),
    ),
  );

  constructor(readonly options: AccessOptions) {}

  /** A loopback address is one of the machine that names it. */
  async locate(address: Address, namedBy?: Place): Promise<Place> {
    const { host } = address;
    if (!this.ips.has(host)) this.ips.set(host, this.resolve(host));
    const ip = await this.ips.get(host)!;
    if (isLoopback(ip)) return { ...address, ip, machine: namedBy?.machine ?? THIS_MACHINE };
    return { ...address, ip, machine: this.ownIps.has(ip) ? THIS_MACHINE : ip };
  }

  /** Connects, logs in if that is needed, and runs `ask`. */
  async visit<Result>(
    place: Place,
    login: Login,
    ask: (client: RespClient) => Promise<Result>,
  ): Promise<Result | Missing> {
    // Whatever has this address here is a stranger, and must not get the password.
    if (isLoopback(place.ip) && place.machine !== THIS_MACHINE)
      return { cause: "remote", text: `it is a loopback address of ${place.machine}` };
    const { tls, timeoutMs } = this.options;
    let client: RespClient | undefined;
    try {
      client = await RespClient.connect({ host: place.host, port: place.port, tls, timeoutMs });
      return (await logIn(client, login)) ?? (await ask(client));
    } catch (error) {
      const { code, message: text, detail } = CallFailure.from(error);
      if (code === "unreachable") return { cause: "silent", text, shortText: detail };
      return { cause: client?.isOpen ? "refused" : "silent", text };
    } finally {
      client?.close();
    }
  }

  private async resolve(host: string): Promise<string> {
    const ip = normalIp(host);
    if (ip !== null) return ip;
    const found = lookup(host, { family: 4 }).catch(() => lookup(host).catch(() => undefined));
    const late = new Promise<undefined>((end) => setTimeout(end, this.options.timeoutMs).unref());
    return (await Promise.race([found, late]))?.address ?? host;
  }
}

async function logIn(client: RespClient, login: Login): Promise<Missing | undefined> {
  const { user, password, option } = login;
  if (user === undefined && !isError(await client.send(["PING"]), /^NOAUTH/)) return undefined;
  if (user === undefined && password === undefined)
    return { cause: "refused", text: `it needs a password; give it with ${option}` };
  const reply = await client.send(["AUTH", ...(user === undefined ? [] : [user]), password ?? ""]);
  // An error may quote the command, and with it the password.
  if (reply.type !== "error") return undefined;
  return { cause: "refused", text: `it refuses the password; give the right one with ${option}` };
}

export function refusal(command: string, { text }: Reply): Missing {
  const reason = /^ERR unknown/.test(text)
    ? "is disabled or renamed"
    : `is refused (${fromByteText(text.slice(0, 200))})`;
  return { cause: "refused", text: `${command} ${reason}` };
}
