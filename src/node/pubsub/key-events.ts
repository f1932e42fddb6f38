/** Decodes the key events that the engine records during a call, such as keyspace notifications. */
import { KeyEvent, Logged, type Notify } from "../../../assembly/abi.ts";
import type { Engine } from "../../engine/engine.ts";
import type { LoggedCommand } from "../stats/command-log.ts";

/** Receives key events. Keys are views that are valid only during the call. */
export interface KeyEventSink {
  onReady(database: number, key: Uint8Array): void;
  onFlushed(isAll: boolean): void;
  onDenied?(details: number, name: Uint8Array): void;
  onRefused?(rdbType: number, key: Uint8Array): void;
  onSplitRule?(destination: Uint8Array): void;
  /**
   * A command for clients in MONITOR mode, with the kind of its record. The engine runs no other command meanwhile.
   */
  onCommand?(kind: KeyEvent, database: number, argv: readonly Uint8Array[]): void;
  onNotify(database: number, key: Uint8Array, kind: Notify, event: string): void;
  onInvalidated?(key: Uint8Array, writer: number, readers: readonly number[]): void;
  onChanged?(key: Uint8Array, writer: number): void;
  onReplaced?(database: number): void;
  onSampled?(database: number, key: Uint8Array): void;
  onSlotUsed?(slot: number, requestBytes: number, replyBytes: number): void;
  onLarge?(kind: KeyEvent, bytes: number, command: LoggedCommand): void;
}

/** Returns copies of the arguments in the record of a command. */
function argumentsIn(record: Uint8Array): Uint8Array[] {
  const words = new DataView(record.buffer, record.byteOffset, record.length);
  const argv: Uint8Array[] = [];
  for (let at = 0; at < record.length;) {
    const end = at + 4 + words.getUint32(at, true);
    argv.push(record.slice(at + 4, end));
    at = end;
  }
  return argv;
}

function loggedCommandIn(record: Uint8Array): LoggedCommand {
  const words = new DataView(record.buffer, record.byteOffset, record.length);
  const argv: Uint8Array[] = [];
  const lengths: number[] = [];
  for (let at = 4; at < record.length;) {
    const length = words.getUint32(at, true);
    const end = at + 4 + Math.min(length, Logged.ArgumentBytes);
    argv.push(record.subarray(at + 4, end));
    lengths.push(length);
    at = end;
  }
  return { argv, lengths, count: words.getUint32(0, true) };
}

/** Takes the key events out of the engine and reports them in order. `KeyEvent` in `abi.ts` describes the records. */
export function takeKeyEvents(engine: Engine, sink: KeyEventSink): void {
  const events = engine.eventsView();
  const start = events.byteOffset;
  const words = new DataView(events.buffer, start, events.length);
  for (let at = 0; at < events.length;) {
    const kind = words.getUint32(at, true);
    const database = words.getUint32(at + 4, true);
    const keyEnd = at + 12 + words.getUint32(at + 8, true);
    const key = events.subarray(at + 12, keyEnd);
    at = keyEnd;
    if (kind === KeyEvent.Ready) sink.onReady(database, key);
    else if (kind === KeyEvent.Flushed) sink.onFlushed(database === 1);
    else if (kind === KeyEvent.Denied) sink.onDenied?.(database, key);
    else if (kind === KeyEvent.Refused) sink.onRefused?.(database, key);
    else if (kind === KeyEvent.SplitRule) sink.onSplitRule?.(key);
    else if (kind === KeyEvent.Changed) sink.onChanged?.(key, database);
    else if (kind === KeyEvent.Replaced) sink.onReplaced?.(database | 0);
    else if (kind === KeyEvent.Sampled) sink.onSampled?.(database, key);
    else if (kind === KeyEvent.SlotUsed) {
      sink.onSlotUsed?.(database, words.getUint32(at - 8, true), words.getUint32(at - 4, true));
    } else if (kind === KeyEvent.LargeRequest || kind === KeyEvent.LargeReply) {
      sink.onLarge?.(kind, database, loggedCommandIn(key));
    } else if (kind === KeyEvent.Invalidated) {
      const readers: number[] = [];
      const end = keyEnd + 4 + 4 * words.getUint32(keyEnd, true);
      for (at += 4; at < end; at += 4) readers.push(words.getUint32(at, true));
      sink.onInvalidated?.(key, database, readers);
    } else if (kind === KeyEvent.Notify) {
      const nameEnd = keyEnd + 8 + words.getUint32(keyEnd + 4, true);
      const name = engine.memory.text(start + keyEnd + 8, nameEnd - keyEnd - 8);
      sink.onNotify(database, key, words.getUint32(keyEnd, true), name);
      at = nameEnd;
    } else if (kind !== KeyEvent.None) sink.onCommand?.(kind, database, argumentsIn(key));
  }
  engine.clearEvents();
}
