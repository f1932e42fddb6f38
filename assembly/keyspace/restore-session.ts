/**
 * Tracks the connection of `atoll restore` (CLIENT RESTORING), which has already checked that its data fits. Restoring
 * the backup of a full server takes all of `maxmemory`, plus buffers. This connection may therefore exceed the limit
 * for data, though not the node's memory budget, and no key is evicted meanwhile. Other clients may only use memory
 * that the restore has not reserved.
 */
import { Stat } from "../abi";
import { client, Settings, setOwnGate } from "../base/frame";
import { Stats } from "../base/stats";
import { Gate, Setting } from "../settings";

/** The client that restores; 0: none. */
let owner: usize = 0;
let reserved: f64 = 0;
/** The count of changes, and `maxmemory`, when the last session ended. */
let changesAtEnd: f64 = -1;
let limitAtEnd: f64 = 0;

/** Begins or ends a client's restore session. A new session replaces an open one, whose connection may be dead. */
export function clientSetRestoring(ptr: usize, on: i32, reservedBytes: f64): void {
  if (on != 0) {
    owner = ptr;
    reserved = reservedBytes;
  } else if (owner == ptr) {
    owner = 0;
    reserved = 0;
    changesAtEnd = Stats.get(Stat.Dirty);
    limitAtEnd = Settings.value(Setting.MaxMemory);
  }
  setOwnGate(Gate.MaxMemory, owner != 0 || Stats.get(Stat.NearlyFull) != 0);
}

export function restoringClient(): usize {
  return owner;
}

export class RestoreSession {
  /** The memory for the data that is still to come. */
  static get reservedBytes(): f64 {
    return reserved;
  }

  static get isOpen(): bool {
    return owner != 0;
  }

  /** Whether the current command belongs to the session. */
  static get isCurrent(): bool {
    return owner != 0 && owner == client;
  }

  /**
   * Whether the data and `maxmemory` are unchanged since the last restore. Eviction is suspended until either changes.
   */
  static get isUntouched(): bool {
    return changesAtEnd == Stats.get(Stat.Dirty) && limitAtEnd == Settings.value(Setting.MaxMemory);
  }
}
