/** Keyspace notifications (notify.c). The engine writes records, and the host sends them to the subscribers. */
import { KeyEvent, Notify, Region } from "../abi";
import { copyBytes, writeText } from "../base/bytes";
import { notifyEvents, Streams } from "../base/frame";
import { HiddenSlots } from "./hidden-slots";

/** Longest name of an event, in bytes. */
const NAME_MAX: u32 = 64;
const DENIALS_BYTES_MAX: usize = 1 << 20;

/** Writes a notification about the key, if its class `kind` (a `Notify` bit) is enabled. `event` must be a literal. */
export function notify(kind: Notify, event: string, database: u32, key: usize, length: u32): void {
  if ((notifyEvents & <u32>kind) == 0 || HiddenSlots.hasKey(key, length)) return;
  const events = Streams.events;
  const bytes = <usize>length + 20 + NAME_MAX;
  // Notifications are not guaranteed: without memory this one is lost.
  if (!events.reserve(bytes)) return;
  const at = events.spaceFor(bytes);
  store<u32>(at, KeyEvent.Notify);
  store<u32>(at, database, 4);
  store<u32>(at, length, 8);
  copyBytes(at + 12, key, length);
  const following = at + 12 + length;
  store<u32>(following, kind);
  const name = writeText(following + 8, event);
  store<u32>(following, name, 4);
  events.length += 20 + length + name;
}

/** Notifies the host that one database or all were emptied, so that it can end migrations and update its files. */
export function notifyFlushed(all: bool): void {
  writeEvent(KeyEvent.Flushed, <u32>all, 0, 0);
}

/** Notifies the host that RESTORE has rejected the value for a key, so that the host can log the reason. */
export function notifyRefused(rdbType: u32, key: usize, length: u32): void {
  writeEvent(KeyEvent.Refused, rdbType, key, length);
}

/**
 * Notifies the host that ACL rules have denied a command. The events are capped, so that a script that retries in an
 * endless loop cannot fill the memory.
 */
export function notifyDenied(details: u32, name: usize, length: u32): void {
  if (Streams.events.length > DENIALS_BYTES_MAX) return;
  writeEvent(KeyEvent.Denied, details, name, min<u32>(length, Region.DeniedName));
}

/** Writes a key event, unless memory is short. */
export function writeEvent(kind: KeyEvent, word: u32, key: usize, length: u32): void {
  const events = Streams.events;
  const bytes = <usize>length + 12;
  if (!events.reserve(bytes)) return;
  const at = events.spaceFor(bytes);
  store<u32>(at, kind);
  store<u32>(at, word, 4);
  store<u32>(at, length, 8);
  copyBytes(at + 12, key, length);
  events.length += bytes;
}
