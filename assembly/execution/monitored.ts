/**
 * Records executed commands as key events, from which the host feeds clients in MONITOR mode. This happens only while
 * `Gate.Monitored` is set. Commands that run in the host are recorded by the host itself, unless a script has called
 * them.
 */
import { ClientFlag, KeyEvent } from "../abi";
import { copyBytes } from "../base/bytes";
import { ClientState } from "../base/client";
import { Arg, argc, client, clientFlags, Streams } from "../base/frame";
import { CommandFlag } from "../command-ids";
import { CommandRow } from "../command-table";

/** Offset of the last record in the key events; -1: there is none. */
let lastRecord: i32 = -1;

/**
 * Records the current command for MONITOR. Call this before the command runs, because it may take ownership of its
 * arguments, and call `endRecord` afterwards.
 */
export function beginRecord(row: CommandRow, kind: KeyEvent): void {
  lastRecord = -1;
  const isHidden = (row.flags & (CommandFlag.SkipMonitor | CommandFlag.Admin)) != 0;
  if (isHidden || (clientFlags & ClientFlag.Internal) != 0) return;
  let body: u64 = 0;
  for (let index: u32 = 0; index < argc; index++) body += 4 + <u64>Arg.length(index);
  const events = Streams.events;
  // When memory is short, the command still runs, but MONITOR does not show it.
  if (body > MAX_BYTES || !events.reserve(<usize>body + 12)) return;
  let at = events.spaceFor(<usize>body + 12);
  lastRecord = <i32>events.length;
  events.length += <usize>body + 12;
  store<u32>(at, kind);
  store<u32>(at, <u32>body, 8);
  at += 12;
  for (let index: u32 = 0; index < argc; index++) {
    const length = Arg.length(index);
    store<u32>(at, length);
    copyBytes(at + 4, Arg.ptr(index), length);
    at += 4 + length;
  }
  setDatabase();
}

const MAX_BYTES: u64 = 1 << 30;

/** Stores the client's database in the record. This is repeated after the command, so SELECT shows its new database. */
function setDatabase(): void {
  store<u32>(Streams.events.base + lastRecord, ClientState.at(client).database, 4);
}

/** Completes the record after the command has run. */
export function endRecord(): void {
  if (lastRecord >= 0) setDatabase();
}

/** Changes the kind of the last record. `KeyEvent.None` drops it: the command will run again. */
export function changeRecord(kind: KeyEvent): void {
  if (lastRecord >= 0) store<u32>(Streams.events.base + lastRecord, kind);
}

/** Records that EXEC, which was recorded when it began, has ended. */
export function recordExecEnd(): void {
  const events = Streams.events;
  if (!events.reserve(12)) return;
  const at = events.spaceFor(12);
  store<u32>(at, KeyEvent.ExecEnd);
  store<u32>(at, ClientState.at(client).database, 4);
  store<u32>(at, 0, 8);
  events.length += 12;
}
