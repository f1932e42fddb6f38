/**
 * The state of a RESTORE that decodes a large value over several time slices. The partial value lives in `Loading`, so
 * only one such RESTORE can run at a time, and none while a file is being loaded.
 */
import { dropLoading } from "./read-value";

export class Restoring {
  /** The client whose command it is; 0: there is none. */
  static client: usize = 0;
  /** How many bytes of the payload are in `checksum`. */
  static checked: u32 = 0;
  static checksum: u64 = 0;
  /** Offset in the payload where reading continues; 0: it has not begun. */
  static at: u32 = 0;

  /** Frees the value, because its command has ended: it was refused, its client is gone, or others need `Loading`. */
  static drop(): void {
    if (Restoring.client != 0 && Restoring.at != 0) dropLoading();
    Restoring.client = 0;
  }
}
