/** Where backups are kept: a folder, or a place in a bucket. Names are relative to it, and texts are Unicode. */

/** Its message is a sentence for the user, without a full stop. It never has a key. */
export class BackupFault extends Error {
  /** `refused`: a store has answered, and would answer the same again. */
  constructor(
    message: string,
    readonly kind?: "full" | "refused" | undefined,
  ) {
    super(message);
  }
}

/** A listing may have so many objects: a terabyte of data. */
export const listedMax = 250_000;
/** The default of `--timeout`. */
export const requestMs = 20_000;

/** A request has its time once more for each 256 KB. By default that allows 13 KB a second. */
export function deadlineMs(timeoutMs: number, bytes: number): number {
  return Math.ceil(timeoutMs * (1 + bytes / 2 ** 18));
}

/** Each call has a deadline, and rejects with a `BackupFault`. */
export interface Store {
  readonly address: string;
  /** Set if the objects are files below this folder. */
  readonly folder?: string;
  /** Returns the sizes of the objects of one source, or of all. */
  list(source?: string): Promise<Map<string, number>>;
  /** `bytes` is the size from the listing. */
  read(name: string, bytes: number): Promise<Uint8Array>;
  /** The object appears whole or not at all, and is durable afterwards. */
  write(name: string, content: Uint8Array): Promise<void>;
  /** An object that is gone already is no error. */
  remove(name: string): Promise<void>;
}
