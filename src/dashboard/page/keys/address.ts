/** Parses and builds the URL of the key browser, which holds the current search and the selected key. */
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
  /** As typed: filters for the time series that are drawn while no key is open. */
  readonly labels?: string | undefined;
  /** Of the curves of time series. */
  readonly span?: string | undefined;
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
    labels: query.get("labels") ?? undefined,
    span: query.get("span") ?? undefined,
  };
}

export function hrefTo(address: Address): string {
  const { group, database, pattern, type, key, find, labels, span } = address;
  return hrefOf("keys", {
    group,
    db: database === 0 ? undefined : `${database}`,
    pattern: pattern || undefined,
    type: type || undefined,
    key: key === undefined ? undefined : escapedText(key),
    find: find || undefined,
    labels,
    span,
  });
}

export function hrefToKey(address: Address, key: string | undefined): string {
  return hrefTo({ ...address, key, find: "", labels: undefined });
}

export function go(address: Address): void {
  location.hash = hrefTo(address);
}
