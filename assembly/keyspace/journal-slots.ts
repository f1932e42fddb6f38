/**
 * Filters the journal (the stream of write commands) down to the commands for given slots. A slot migration sends the
 * result to the node that takes over those slots.
 */
import { Frame } from "../abi";
import { copyBytes, equalsWord } from "../base/bytes";
import { ByteStream, publishFrame, Streams, setFrame } from "../base/frame";
import { CommandRow, findCommand, findSubcommand } from "../command-table";
import { keySlot } from "../protocol/crc16";
import { completeLength } from "./journal";
import { JournalReader } from "./journal-reader";

const outputPointer: usize = memory.data(16, 16);

/** Returns the end of the command that the engine has written at `start`. */
export function commandEnd(start: usize): usize {
  JournalReader.at = start;
  return JournalReader.skip(JournalReader.readCount());
}

/**
 * Copies each SELECT, and each command on a key in the bitmap `slots`, from the journal to a buffer that the host finds
 * at `Frame.OutputPtr`. Returns the length of the copy, -1 if memory is short, or -2 if the journal contains a flush.
 */
export function journalOfSlots(slots: usize): i32 {
  const output = changetype<ByteStream>(outputPointer);
  output.clear();
  const journal = Streams.journal;
  if (!output.reserve(journal.length + 1)) return -1;
  const end = journal.base + completeLength();
  JournalReader.at = journal.base;
  let unitStart: usize = 0;
  let unitBody: usize = 0;
  while (JournalReader.at < end) {
    // The targets are left out, because the slots' new owner needs every write.
    JournalReader.skipTargets();
    const start = JournalReader.at;
    const count = JournalReader.beginCommand();
    if (count == 0) continue;
    if (is("multi")) {
      unitStart = output.length;
      append(output, start, JournalReader.skip(count - 1));
      unitBody = output.length;
    } else if (is("exec")) {
      const after = JournalReader.skip(count - 1);
      if (output.length == unitBody) output.length = unitStart;
      else append(output, start, after);
    } else if (is("flushall") || is("flushdb")) return -2;
    else if (is("select")) append(output, start, JournalReader.skip(count - 1));
    else if (isOfSlots(slots, count)) append(output, start, JournalReader.at);
  }
  publishFrame();
  setFrame(Frame.OutputPtr, <u32>output.base);
  setFrame(Frame.OutputLength, <u32>output.length);
  return <i32>output.length;
}

function is(name: string): bool {
  return equalsWord(JournalReader.argument, JournalReader.argumentLength, name);
}

function append(output: ByteStream, start: usize, end: usize): void {
  copyBytes(output.base + output.length, start, <u32>(end - start));
  output.length += end - start;
}

/** Reads the rest of a command whose name was read. All its keys are in one slot, so the first one decides. */
function isOfSlots(slots: usize, count: u32): bool {
  const found = findCommand(JournalReader.argument, JournalReader.argumentLength);
  let row = changetype<CommandRow>(found);
  let left = count - 1;
  let index: u32 = 0;
  if (found != 0 && row.firstChild != 0 && left > 0) {
    JournalReader.readArgument();
    left--;
    index++;
    row = changetype<CommandRow>(
      findSubcommand(row, JournalReader.argument, JournalReader.argumentLength),
    );
  }
  const keyIndex: u32 = changetype<usize>(row) == 0 ? 0 : <u32>row.firstKey;
  let belongs = false;
  for (; left > 0; left--) {
    JournalReader.readArgument();
    index++;
    if (index == keyIndex) {
      const slot = keySlot(JournalReader.argument, <i32>JournalReader.argumentLength);
      belongs = (load<u8>(slots + (slot >> 3)) & (1 << (slot & 7))) != 0;
    }
  }
  return belongs;
}
