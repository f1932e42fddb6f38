/** The checksum of the file that is being loaded. It is updated once per chunk, and before input is discarded early. */
import { crc64 } from "./crc64";
import { RdbReader } from "./reader";

export class LoadChecksum {
  static value: u64 = 0;
  /** The address of the first byte that it does not cover yet. */
  static at: usize = 0;

  /** Adds the bytes that have been read. */
  static update(): void {
    const from = LoadChecksum.at;
    if (RdbReader.at <= from) return;
    LoadChecksum.value = crc64(LoadChecksum.value, from, <i32>(RdbReader.at - from));
    LoadChecksum.at = RdbReader.at;
  }
}
