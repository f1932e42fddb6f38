/**
 * The note that a node of a site leaves in its directory when it cannot load its files. The server writes it, and its
 * box reads it (`src/supervisor/damaged-files.ts`).
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { DamagedPart } from "../../persistence/fault.ts";

export const damageNoteName = "atoll-damage.json";

/** All names are relative to the node's directory. */
export interface DamageNote {
  /** One line. */
  readonly reason: string;
  readonly kind: DamagedPart;
  /** The manifest, the RDB file or nodes.conf. */
  readonly file: string;
  readonly clusterFile: string;
  /** The files and directories that a start may load. */
  readonly dataFiles: readonly string[];
}

/** Throws the file system's errors. The note need not be durable, because each start writes it again. */
export function leaveDamageNote(directory: string, note: DamageNote): void {
  writeFileSync(join(directory, damageNoteName), `${JSON.stringify(note)}\n`);
}
