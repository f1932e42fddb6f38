/**
 * A reply of another server, in RESP2 or RESP3. The replies that this server sends are in `src/base/redis/reply.ts`.
 */

export type ScalarType =
  "status" | "error" | "integer" | "string" | "verbatim" | "double" | "number" | "bool" | "nil";
export type ListType = "array" | "set" | "map" | "push";

export interface Reply {
  readonly type: ScalarType | ListType;
  /** The value of a scalar, with one character for each byte. Numbers are as the server wrote them. */
  readonly text: string;
  /** The elements of a list. In a map, keys and values alternate. */
  readonly items: readonly Reply[];
}

/** `*-1` is always this object, so that it can be told from `$-1`. */
export const nilArray: Reply = { type: "nil", text: "", items: [] };

/** Returns true for an error whose text matches. */
export function isError(reply: Reply, pattern: RegExp): boolean {
  return reply.type === "error" && pattern.test(reply.text);
}

export function isStatus(reply: Reply, text: string): boolean {
  return reply.type === "status" && reply.text === text;
}

/** Returns a list in which names and values alternate as a map. */
export function fieldsOf({ items }: Reply): Map<string, Reply> {
  const fields = new Map<string, Reply>();
  for (let at = 0; at + 1 < items.length; at += 2) fields.set(items[at]!.text, items[at + 1]!);
  return fields;
}

/** Returns the maps in an array, each with its fields by name. */
export function recordsIn(reply: Reply | undefined): Map<string, string>[] {
  return (reply?.items ?? []).map(({ items }) => {
    const fields = new Map<string, string>();
    for (let at = 0; at + 1 < items.length; at += 2) {
      fields.set(items[at]!.text, items[at + 1]!.text);
    }
    return fields;
  });
}
