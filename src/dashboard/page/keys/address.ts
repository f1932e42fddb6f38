/** What the address of the view says: the search, and the open key. */
import { hrefOf } from "../data/route.ts";
import { escapedText, unescaped } from "./escapes.ts";

export interface Address {
  /** Of a sentinel. */
  readonly group: string | undefined;
  readonly database: number;
  /** As typed. */
  readonly pattern: string;
  readonly type: string;
  /** Bytes. The empty name is a key, too. */
  readonly key: string | undefined;
  /** As typed, for the elements of the key. */
  readonly find: string;
}

export function addressOf(query: URLSearchParams): Address {
  const key = query.get("key");
  return {
    group: query.get("group") ?? undefined,
    database: Number(/^\d{1,9}$/.exec(query.get("db") ?? "")?.[0] ?? 0),
    pattern: query.get("pattern") ?? "",
    type: query.get("type") ?? "",
    key: key === null ? undefined : unescaped(key),
    find: query.get("find") ?? "",
  };
}

export function hrefTo({ group, database, pattern, type, key, find }: Address): string {
  return hrefOf("keys", {
    group,
    db: database === 0 ? undefined : `${database}`,
    pattern: pattern || undefined,
    type: type || undefined,
    key: key === undefined ? undefined : escapedText(key),
    find: find || undefined,
  });
}

export function hrefToKey(address: Address, key: string | undefined): string {
  return hrefTo({ ...address, key, find: "" });
}
