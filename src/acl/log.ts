/** ACL LOG: the latest refused commands and failed logins. */

export type DenialReason = "auth" | "command" | "key" | "channel" | "database" | "tls-cert";

export interface Denied {
  readonly reason: DenialReason;
  readonly context: "toplevel" | "multi" | "lua";
  /** The command, key, channel or database. */
  readonly object: string;
  readonly username: string;
  /** The client's line of CLIENT LIST. */
  readonly clientInfo: string;
}

export interface AclLogEntry extends Denied {
  readonly id: number;
  readonly count: number;
  /** Wall clock times in milliseconds. */
  readonly createdMs: number;
  readonly updatedMs: number;
}

/** As in Redis, a denial is added to an equal one among the last ten, if that is at most a minute old. */
const groupedEntries = 10;
const groupedMs = 60_000;

export class AclLog {
  /** The newest first. */
  readonly entries: AclLogEntry[] = [];
  /** Denials since the start or CONFIG RESETSTAT. */
  readonly counts = new Map<DenialReason, number>();
  private nextId = 0;

  add(denied: Denied, nowMs: number, lengthMax: number): void {
    const { entries, counts } = this;
    counts.set(denied.reason, (counts.get(denied.reason) ?? 0) + 1);
    const at = entries
      .slice(0, groupedEntries)
      .findIndex((entry) => isSame(entry, denied) && nowMs - entry.updatedMs <= groupedMs);
    const [earlier] = at < 0 ? [] : entries.splice(at, 1);
    const { id, count, createdMs } = earlier ?? { id: this.nextId++, count: 0, createdMs: nowMs };
    entries.unshift({ ...denied, id, count: count + 1, createdMs, updatedMs: nowMs });
    entries.splice(lengthMax);
  }

  clear(): void {
    this.entries.length = 0;
  }
}

function isSame(left: Denied, right: Denied): boolean {
  const fields = ["reason", "context", "object", "username"] as const;
  return fields.every((field) => left[field] === right[field]);
}
