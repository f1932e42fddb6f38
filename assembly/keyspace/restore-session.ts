/**
 * CLIENT RESTORING: the connection of `atoll restore`, which has checked that its data fits. The backup of a full server
 * needs all of `maxmemory`, and buffers on top of that. So this connection may write beyond the limit for data, though
 * not beyond the budget, and no key is evicted meanwhile.
 */
import { Stat } from "../abi";
import { client, Settings } from "../base/frame";
import { Stats } from "../base/stats";
import { Setting } from "../settings";

/** The client that restores; 0: none. */
let owner: usize = 0;
/** The count of changes, and `maxmemory`, when the last session ended. */
let changesAtEnd: f64 = -1;
let limitAtEnd: f64 = 0;

/** Begins or ends the session of a client. A new session replaces an earlier one, whose tool may have lost its network. */
export function clientSetRestoring(ptr: usize, on: i32): void {
  if (on != 0) owner = ptr;
  else if (owner == ptr) {
    owner = 0;
    changesAtEnd = Stats.get(Stat.Dirty);
    limitAtEnd = Settings.value(Setting.MaxMemory);
  }
}

export class RestoreSession {
  static get isOpen(): bool {
    return owner != 0;
  }

  /** Whether the current command belongs to the session. */
  static get isCurrent(): bool {
    return owner != 0 && owner == client;
  }

  /** Whether the data and `maxmemory` are as the last session left them. A cache keeps all its keys for that long. */
  static get isUntouched(): bool {
    return changesAtEnd == Stats.get(Stat.Dirty) && limitAtEnd == Settings.value(Setting.MaxMemory);
  }
}
