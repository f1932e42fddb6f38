/** The payload of the Open and Login frames in a tunnel to one of several owners. It is a JSON array. */
import { attempt } from "../../base/attempt.ts";
import { utf8, utf8Text } from "../../base/bytes/bytes.ts";
import type { Protocol } from "../../base/redis/reply.ts";
import type { Login } from "../../node/clients/plain-client.ts";
import { isAddress } from "./frames.ts";

export interface ChannelLogin {
  readonly remoteAddress: string;
  /** Without a password, the owner must take the forwarding node's word. */
  readonly login: Login;
  readonly protocol: Protocol;
  readonly database: number;
  readonly noTouch: boolean;
}

export function encodeChannelLogin(wanted: ChannelLogin): Uint8Array {
  const { remoteAddress, login, protocol, database, noTouch } = wanted;
  const address = isAddress(remoteAddress) ? remoteAddress : "unix:0";
  const password = login.password ?? null;
  return utf8(JSON.stringify([address, login.user, password, protocol, database, noTouch]));
}

/** Returns undefined if the payload is invalid. */
export function decodeChannelLogin(bytes: Uint8Array): ChannelLogin | undefined {
  const fields: unknown = attempt(() => JSON.parse(utf8Text(bytes)));
  if (!Array.isArray(fields)) return undefined;
  const [remoteAddress, user, password, protocol, database, noTouch]: unknown[] = fields;
  if (!isAddress(remoteAddress) || typeof user !== "string") return undefined;
  if (password !== null && typeof password !== "string") return undefined;
  if ((protocol !== 2 && protocol !== 3) || typeof noTouch !== "boolean") return undefined;
  if (typeof database !== "number" || !Number.isInteger(database) || database < 0) return undefined;
  const login = { user, password: password ?? undefined };
  return { remoteAddress, login, protocol, database, noTouch };
}
