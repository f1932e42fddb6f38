/**
 * Reports the sizes of requests and replies as key events: large ones for COMMANDLOG, and all for CLUSTER SLOT-STATS.
 * The host measures its own commands.
 */
import { ClientFlag, KeyEvent, Logged } from "../abi";
import { copyBytes } from "../base/bytes";
import {
  Arg,
  argc,
  clientFlags,
  largeReplyBytes,
  largeRequestBytes,
  replyAt,
  replyMark,
  Settings,
  scratchPointer,
} from "../base/frame";
import { CommandRow } from "../command-table";
import { writeEvent } from "../keyspace/notify";
import { keySlot } from "../protocol/crc16";
import { Setting } from "../settings";
import { Keys } from "./command-keys";

/** Called after the current command has run, if there may be something to report. */
export function reportSizes(row: CommandRow): void {
  if ((clientFlags & ClientFlag.Internal) != 0) return;
  let request = headerBytes(argc);
  for (let index: u32 = 0; index < argc; index++) {
    request += headerBytes(Arg.length(index)) + Arg.length(index) + 2;
  }
  if (request >= largeRequestBytes) reportLarge(KeyEvent.LargeRequest, request);
  const reply = <u32>(replyAt - replyMark);
  if (reply >= largeReplyBytes) reportLarge(KeyEvent.LargeReply, reply);
  if (Settings.isOn(Setting.SlotStats)) reportSlotUse(row, request, reply);
}

function reportSlotUse(row: CommandRow, requestBytes: u32, replyBytes: u32): void {
  Keys.of(row);
  const key = Keys.first;
  if (key <= 0 || key > Keys.last) return;
  const slot = keySlot(Arg.ptr(key), <i32>Arg.length(key));
  store<u32>(scratchPointer, requestBytes);
  store<u32>(scratchPointer, (clientFlags & ClientFlag.Primary) != 0 ? 0 : replyBytes, 4);
  writeEvent(KeyEvent.SlotUsed, slot, scratchPointer, 8);
}

/** Returns the length of a RESP header such as `$12`, including its CRLF. */
function headerBytes(value: u32): u32 {
  let bytes: u32 = 4;
  for (; value >= 10; value /= 10) bytes++;
  return bytes;
}

function reportLarge(kind: KeyEvent, bytes: u32): void {
  store<u32>(scratchPointer, argc);
  let at = scratchPointer + 4;
  for (let index: u32 = 0; index < min<u32>(argc, Logged.Arguments); index++) {
    const kept = min<u32>(Arg.length(index), Logged.ArgumentBytes);
    store<u32>(at, Arg.length(index));
    copyBytes(at + 4, Arg.ptr(index), kept);
    at += 4 + kept;
  }
  writeEvent(kind, bytes, scratchPointer, <u32>(at - scratchPointer));
}
