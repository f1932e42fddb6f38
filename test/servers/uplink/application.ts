/** The application at the model's site. It keeps its own record of everything that it has written. */
import type { Host } from "./host.ts";
import type { Runtime } from "./runtime.ts";

export interface KeyKind {
  readonly name: string;
  readonly isSeries: boolean;
  /** The arguments with which the application limits the key at the site. */
  readonly bound?: readonly (string | number)[];
}

/** A worker deletes the entries of this stream with ACKED. It is the only key that an outbox covers. */
export const jobs: KeyKind = { name: "r:jobs", isSeries: false };
export const keyKinds: readonly KeyKind[] = [
  jobs,
  { name: "r:log", isSeries: false },
  { name: "r:capped", isSeries: false, bound: ["MAXLEN", 40] },
  { name: "r:series", isSeries: true },
  { name: "r:recent", isSeries: true, bound: ["RETENTION", 600_000] },
];

export interface Item {
  /** The unique value of the entry or sample. */
  readonly value: number;
  /** The true time of the write. */
  readonly writtenMs: number;
  /** The timestamp that the application has given it. */
  readonly timeMs: number;
  /** True if the site has undone the write or the user has deleted it, so that no centre needs to have it. */
  isWithdrawn: boolean;
  /** True if its key was deleted at the site. It may then be impossible to count the item. */
  isDeleted?: boolean;
}

/** With `appendfsync everysec`, a power cut can undo the writes of about a second, plus the time of a sync. */
const unsyncedMsMax = 2500;
const padding = "x".repeat(100);

export class Application {
  readonly items: ReadonlyMap<KeyKind, Item[]>;
  count = 0;

  constructor(
    private readonly runtime: Runtime,
    private readonly site: Host,
    readonly keys: readonly KeyKind[],
  ) {
    this.items = new Map(keys.map((key) => [key, []]));
  }

  /** Creates the keys, with three days of history in those that the site does not limit. */
  begin() {
    if (this.keys.includes(jobs)) this.createQueue();
    for (const key of this.keys)
      for (let hours = key.bound ? 0 : 72; hours >= 0; hours -= 4)
        this.write(key, this.site.wallMs - hours * 3_600_000);
  }

  createQueue() {
    this.site.must("XGROUP", "CREATE", jobs.name, "workers", 0, "MKSTREAM");
  }

  write(key: KeyKind, timeMs = this.site.wallMs) {
    const { name, bound = [] } = key;
    const value = ++this.count;
    const reply = key.isSeries
      ? this.site.call("TS.ADD", name, timeMs, value, ...bound)
      : this.site.call("XADD", name, ...bound, "*", "value", value, "padding", padding);
    if (!(reply instanceof Error))
      this.items
        .get(key)
        .push({ value, timeMs, writtenMs: this.runtime.nowMs, isWithdrawn: false });
  }

  processJobs() {
    const reply = this.site.call("XREADGROUP", "GROUP", "workers", "w", "STREAMS", jobs.name, ">");
    const ids = reply?.[0]?.[1].map(([id]) => id) ?? [];
    if (ids.length > 0)
      this.site.call("XACKDEL", jobs.name, "workers", "ACKED", "IDS", ids.length, ...ids);
  }

  /** Called when the site has started after a power cut at `cutMs`. */
  withdrawUnsynced(cutMs: number) {
    for (const [key, items] of this.items) {
      const kept = valuesAt(this.site, "", key);
      for (const item of items)
        item.isWithdrawn ||= item.writtenMs > cutMs - unsyncedMsMax && !kept.has(item.value);
    }
  }
}

export function valuesAt(host: Host, prefix: string, { name, isSeries }: KeyKind): Set<number> {
  if (host.must("EXISTS", prefix + name) === 0) return new Set();
  const items = host.must(isSeries ? "TS.RANGE" : "XRANGE", prefix + name, "-", "+");
  return new Set(items.map(([, content]) => Number(isSeries ? content : content[1])));
}
