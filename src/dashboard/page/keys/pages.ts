/** Reads the elements of a collection page by page, and adapts the page size to the size of the elements. */
import { elementScanCountMax, elementScansMax, wholeValueBytesMax } from "../../../base/limits.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Words } from "../../protocol.ts";
import { patternOf } from "./escapes.ts";
import { scanStep } from "./scan.ts";
import { accepted, isTooLong, type Store, StoreError } from "./store.ts";

export interface Item {
  /** The index in a list, or the ID in a stream; else the same as the first value. */
  readonly id: string;
  /** One for each input of the type. In a stream, fields and values alternate. */
  readonly values: readonly string[];
  /** Set if the last value is too large to load, and so is missing: its length, or 0 if that is unknown. */
  readonly missingBytes?: number;
  /** Of a field. */
  readonly ttlMs?: number;
  /** In a list: what shows that the index still means this element. */
  readonly around?: { readonly first: number; readonly values: Words; readonly length: number };
}

export interface Position {
  /** Of a scan, an index, or an ID. Empty: the beginning. */
  readonly cursor: string;
  /** Of a scan: the COUNT of its step, and how many of that step's elements earlier pages had. */
  readonly within?: { readonly count: number; readonly skip: number };
}

export interface Page {
  readonly items: readonly Item[];
  readonly next: Position | undefined;
  readonly hasSkipped?: boolean;
  /** True for a hash on a server that lets fields expire. */
  readonly hasTtls?: boolean;
}

export interface PageQuery {
  readonly store: Store;
  readonly key: string;
  readonly position: Position;
  /** What the user has typed to find elements. */
  readonly find: string;
  readonly count: number;
}

const usualCount = 50;

/** A node builds a whole reply before its size is known, so large elements are asked for a few at a time. */
export function pageCountOf(memoryBytes: number | undefined, length: number): number {
  const fitting = Math.floor((wholeValueBytesMax * length) / (memoryBytes || 1));
  return Math.max(1, Math.min(usualCount, fitting));
}

const textsOf = ({ items }: Reply): string[] => items.map(({ text }) => text);

/** Tries smaller pages while the reply is too long. Returns undefined if even one element is. */
async function shrinking(
  count: number,
  read: (count: number) => Promise<Page>,
): Promise<Page | undefined> {
  try {
    return await read(count);
  } catch (error) {
    if (!isTooLong(error)) throw error;
    return count > 1 ? shrinking(Math.ceil(count / 8), read) : undefined;
  }
}

/** For lists and sorted sets, whose elements have positions. */
async function ranged(
  { store, key, count }: PageQuery,
  first: number,
  [lengthCommand, command, ...options]: Words,
  itemsOf: (words: string[], length: number) => Item[],
): Promise<Page> {
  const length = Number((await store.read([lengthCommand!, key])).text);
  const pageOf = (items: Item[], size: number): Page => ({
    items,
    next: first + size < length ? { cursor: `${first + size}` } : undefined,
  });
  const page = await shrinking(count, async (size) => {
    const reply = await store.read([command!, key, `${first}`, `${first + size - 1}`, ...options]);
    return pageOf(itemsOf(textsOf(reply), length), size);
  });
  return page ?? pageOf([{ id: `${first}`, values: [], missingBytes: 0 }], 1);
}

export async function listPage(query: PageQuery): Promise<Page> {
  const start = query.position.cursor || query.find || "0";
  if (!/^\d{1,15}$/.test(start)) throw new Error("The index must be a whole number of at least 0.");
  const first = Number(start);
  return ranged(query, first, ["LLEN", "LRANGE"], (words, length) =>
    words.map((value, at) => {
      const from = Math.max(0, at - 1);
      const around = { first: first + from, values: words.slice(from, at + 2), length };
      return { id: `${first + at}`, values: [value], around };
    }),
  );
}

function itemsOf(words: Words, width: number): Item[] {
  return Array.from({ length: words.length / width }, (_, at) => ({
    id: words[at * width]!,
    values: words.slice(at * width, (at + 1) * width),
  }));
}

/**
 * A step of a scan may return any number of elements: a small collection comes whole. The rest is for the next page.
 */
async function scanned(
  { store, key, position, find, count }: PageQuery,
  [command, ...flags]: Words,
  width: number,
  cut: (items: Item[]) => Promise<Item[]> = async (items) => items,
): Promise<Page> {
  let { cursor, within } = { ...position, cursor: position.cursor || "0" };
  const usual = find === "" || count < usualCount ? count : elementScanCountMax;
  const ask = (options: Words): Promise<Reply> =>
    store.read([command!, key, cursor, ...options, ...flags]);
  const items: Item[] = [];
  let hasSkipped = false;
  for (let scans = 0; scans < elementScansMax; scans++) {
    const step = await scanStep(ask, patternOf(find).glob, within?.count ?? usual);
    const skip = within?.skip ?? 0;
    const found = itemsOf(step.words, width).slice(skip);
    // A scan can end with empty steps, so a full page looks ahead before it offers another.
    const isFull = items.length * 2 >= count;
    const taken = isFull ? [] : await cut(found.slice(0, 2 * usualCount - items.length));
    items.push(...taken);
    hasSkipped ||= step.hasSkipped;
    within = undefined;
    if (taken.length < found.length) {
      const next = { cursor, within: { count: step.count, skip: skip + taken.length } };
      return { items, next, hasSkipped };
    }
    cursor = step.cursor;
    if (cursor === "0") return { items, next: undefined, hasSkipped };
  }
  return { items, next: { cursor }, hasSkipped };
}

/** Looks a name without wildcards up directly. Returns undefined for a pattern. */
async function lookedUp(
  { find }: PageQuery,
  read: (name: string) => Promise<Item[]>,
): Promise<Page | undefined> {
  const { exact, names } = patternOf(find);
  const items = (await Promise.all(names.map(read))).flat();
  return exact === undefined && items.length === 0 ? undefined : { items, next: undefined };
}

export async function setPage(query: PageQuery): Promise<Page> {
  const direct = await lookedUp(query, async (name) => {
    const { text } = await query.store.read(["SISMEMBER", query.key, name]);
    return text === "1" ? itemsOf([name], 1) : [];
  });
  return direct ?? scanned(query, ["SSCAN"], 1);
}

export async function sortedSetPage(query: PageQuery): Promise<Page> {
  if (query.find === "") {
    const first = Number(query.position.cursor);
    return ranged(query, first, ["ZCARD", "ZRANGE", "WITHSCORES"], (words) => itemsOf(words, 2));
  }
  const direct = await lookedUp(query, async (name) => {
    const { type, text } = await query.store.read(["ZSCORE", query.key, name]);
    return type === "nil" ? [] : itemsOf([name, text], 2);
  });
  return direct ?? scanned(query, ["ZSCAN"], 2);
}

/** Adds the values to fields, for as many as fit a page. Their lengths are asked first, so that no huge one is read. */
async function withValues({ store, key }: PageQuery, fields: Item[]): Promise<Item[]> {
  const lengths = await store.ask(fields.map(({ id }) => ["HSTRLEN", key, id]));
  const items: Item[] = [];
  let bytes = 0;
  for (const [at, field] of fields.entries()) {
    const length = Number(accepted(lengths[at]!).text);
    const isHuge = length > wholeValueBytesMax;
    bytes += isHuge ? 0 : length;
    if (bytes > wholeValueBytesMax) break;
    items.push(isHuge ? { ...field, missingBytes: length } : field);
  }
  const small = items.filter(({ missingBytes }) => missingBytes === undefined);
  const values = await store.ask(small.map(({ id }) => ["HGET", key, id]));
  return items.map((item) =>
    small.includes(item)
      ? { ...item, values: [item.id, accepted(values[small.indexOf(item)]!).text] }
      : item,
  );
}

export async function hashPage(query: PageQuery): Promise<Page> {
  const { store, key } = query;
  const complete = (fields: Item[]): Promise<Item[]> => withValues(query, fields);
  const direct = await lookedUp(query, async (name) => {
    const { text } = await store.read(["HEXISTS", key, name]);
    return text === "1" ? complete(itemsOf([name], 1)) : [];
  });
  const page =
    direct ??
    (await scanned({ ...query, count: usualCount }, ["HSCAN", "NOVALUES"], 1, complete).catch(
      (error) => {
        // Servers before Redis 7.4 lack NOVALUES.
        if (!(error instanceof StoreError && /syntax/.test(error.message))) throw error;
        return scanned(query, ["HSCAN"], 2);
      },
    ));
  const fields = page.items.map(({ id }) => id);
  if (fields.length === 0) return page;
  const [ttls] = await store.ask([["HPTTL", key, "FIELDS", `${fields.length}`, ...fields]]);
  if (ttls!.type === "error") return page;
  const items = page.items.map((item, at) => ({ ...item, ttlMs: Number(ttls!.items[at]?.text) }));
  return { ...page, items, hasTtls: true };
}

/** The newest entry comes first. */
export async function streamPage({ store, key, position, find, count }: PageQuery): Promise<Page> {
  const start = position.cursor || find || "+";
  const page = await shrinking(count, async (size) => {
    // One more entry shows whether a page follows. Two very large ones would not fit a reply.
    const asked = size > 1 ? size + 1 : 1;
    const reply = await store.read(["XREVRANGE", key, start, "-", "COUNT", `${asked}`]);
    const items = reply.items.slice(0, size).map(({ items: [id, words] }) => ({
      id: id!.text,
      values: textsOf(words!),
    }));
    const isLast = reply.items.length < asked;
    return { items, next: isLast ? undefined : { cursor: `(${items.at(-1)!.id}` } };
  });
  if (page !== undefined) return page;
  throw new Error("The next entry is too large to show. To get past it, start at an older ID.");
}
