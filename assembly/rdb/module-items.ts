/**
 * Writes and reads the items (numbers and strings) that make up a module value in an RDB file. Each item is preceded by
 * a type code: see `skip.ts`.
 */
import { RdbReader } from "./reader";
import { ModuleItem } from "./skip";
import { RdbWriter } from "./writer";

export class WriteItem {
  static unsigned(value: u64): void {
    RdbWriter.length(ModuleItem.Unsigned);
    RdbWriter.length64(value);
  }

  static double(value: f64): void {
    RdbWriter.length(ModuleItem.Double);
    RdbWriter.u64(reinterpret<u64>(value));
  }

  /** Writes no compressed string, so that the length of a value does not depend on `rdbcompression`. */
  static string(ptr: usize, length: u32): void {
    WriteItem.beginString(length);
    RdbWriter.bytes(ptr, length);
  }

  static beginString(length: u32): void {
    RdbWriter.length(ModuleItem.String);
    RdbWriter.length(length);
  }

  static end(): void {
    RdbWriter.length(ModuleItem.End);
  }
}

/**
 * Reads items one after the other. After the first failure nothing is read, so a caller asks `isOk` once for several.
 */
export class ReadItem {
  static isOk: bool = true;

  static begin(): void {
    ReadItem.isOk = true;
  }

  /** Refuses the data unless `isValid`. Returns `isOk`. */
  static require(isValid: bool): bool {
    if (ReadItem.isOk && !isValid) ReadItem.isOk = RdbReader.corrupt();
    return ReadItem.isOk;
  }

  static unsigned(): u64 {
    ReadItem.isOk = ReadItem.kind(ModuleItem.Unsigned) && RdbReader.length();
    return ReadItem.isOk ? RdbReader.value : 0;
  }

  static atMost(most: u64): u64 {
    const value = ReadItem.unsigned();
    return ReadItem.require(value <= most) ? value : 0;
  }

  static double(): f64 {
    ReadItem.isOk = ReadItem.kind(ModuleItem.Double) && RdbReader.skip(8);
    return ReadItem.isOk ? load<f64>(RdbReader.at - 8) : 0;
  }

  /** Reads a string into `RdbString`, whose `owned` the caller must free. Returns `isOk`. */
  static string(): bool {
    ReadItem.isOk = ReadItem.kind(ModuleItem.String) && RdbReader.string(1);
    return ReadItem.isOk;
  }

  static end(): bool {
    return ReadItem.kind(ModuleItem.End);
  }

  private static kind(kind: ModuleItem): bool {
    ReadItem.isOk = ReadItem.isOk && RdbReader.length();
    return ReadItem.require(RdbReader.value == <u64>kind);
  }
}
