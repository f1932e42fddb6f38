/**
 * Defines `Store`, the interface to the place where backups are kept: a folder, or a prefix in an S3 bucket. File names
 * are relative to that place, and strings are Unicode, not byte strings.
 */

/** Its message is a sentence for the user, without a full stop. It never has a key. */
export class BackupFault extends Error {
  /** `refused`: a store has answered, and would answer the same again. `silent`: it may answer later. */
  constructor(
    message: string,
    readonly kind?: "full" | "refused" | "silent" | undefined,
  ) {
    super(message);
  }
}

/** A listing may have so many objects: a terabyte of data. */
export const listedMax = 250_000;
/** The default of `--timeout`. */
export const requestMs = 20_000;

/** Each call ends after a `Silence`, and rejects with a `BackupFault`. */
export interface Store {
  readonly address: string;
  /** Set if the objects are files below this folder. */
  readonly folder?: string;
  /**
   * Returns the sizes of the objects of one source, or of all. Those of all include a single backup, or a single
   * source, at the top.
   */
  list(source?: string): Promise<Map<string, number>>;
  /** `bytes` is the size from the listing. */
  read(name: string, bytes: number): Promise<Uint8Array>;
  /** The object appears whole or not at all, and is durable afterwards. */
  write(name: string, content: Uint8Array): Promise<void>;
  /** An object that is gone already is no error. */
  remove(name: string): Promise<void>;
}
