/** Writes the expiry times of a hash's fields. Neighbours with the same time share one HPEXPIREAT. */
import { CommandWriter } from "./command-writer";

const NAMES_BYTES: u32 = 2048;
/** The names that wait, each after its length: the command must first say how many there are. */
const names: usize = memory.data(NAMES_BYTES);
let namesLength: u32 = 0;
let count: u32 = 0;
let sharedTime: i64 = 0;

export function addExpiry(at: i64, name: usize, length: u32): void {
  if (at != sharedTime || namesLength + 4 + length > NAMES_BYTES) endExpiries();
  sharedTime = at;
  if (length + 4 > NAMES_BYTES) {
    begin(1);
    CommandWriter.bytes(name, length);
    CommandWriter.end();
    return;
  }
  store<u32>(names + namesLength, length);
  memory.copy(names + namesLength + 4, name, length);
  namesLength += length + 4;
  count++;
}

/** Must be called before anything else is written. */
export function endExpiries(): void {
  if (count == 0) return;
  begin(count);
  for (let at = names; at < names + namesLength; at += load<u32>(at) + 4)
    CommandWriter.bytes(at + 4, load<u32>(at));
  CommandWriter.end();
  count = 0;
  namesLength = 0;
}

function begin(fieldCount: u32): void {
  CommandWriter.keyed("HPEXPIREAT");
  CommandWriter.int(sharedTime);
  CommandWriter.word("FIELDS");
  CommandWriter.int(fieldCount);
}
