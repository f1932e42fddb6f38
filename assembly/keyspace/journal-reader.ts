/** Parses the commands in the journal, for `journal-slots.ts` and `slot-writes.ts`. They are always well formed. */

export class JournalReader {
  /** The position in the journal. */
  static at: usize = 0;
  /** The address and length of the argument that was read last. */
  static argument: usize = 0;
  static argumentLength: u32 = 0;

  /** Reads the number of a line such as `*3` or `$12`, and moves to the next line. */
  static readCount(): u32 {
    let at = JournalReader.at + 1;
    let value: u32 = 0;
    for (; load<u8>(at) != 13; at++) value = value * 10 + <u32>load<u8>(at) - 48;
    JournalReader.at = at + 2;
    return value;
  }

  /** Skips a `:<targets>` line (see `setJournalTargets`), if there is one. */
  static skipTargets(): void {
    if (load<u8>(JournalReader.at) == 58) JournalReader.readCount();
  }

  /** Reads the name of the next command, if it has one. Returns the number of its arguments, including the name. */
  static beginCommand(): u32 {
    JournalReader.skipTargets();
    const count = JournalReader.readCount();
    if (count > 0) JournalReader.readArgument();
    return count;
  }

  static readArgument(): void {
    JournalReader.argumentLength = JournalReader.readCount();
    JournalReader.argument = JournalReader.at;
    JournalReader.at += <usize>JournalReader.argumentLength + 2;
  }

  /** Reads `count` more arguments. Returns the end of the last one. */
  static skip(count: u32): usize {
    for (; count > 0; count--) JournalReader.readArgument();
    return JournalReader.at;
  }
}
