/**
 * Stores a site's shared configuration in a backup, and reads it back. It is a field of the manifest.
 */
import * as z from "zod/mini";
import { attempt } from "../base/attempt.ts";
import { utf8 } from "../base/bytes/bytes.ts";
import type { Manifest, Packer } from "./format.ts";
import { BackupFault } from "./store.ts";

const savedSchema = z.object({
  /** The shared configuration, in the syntax of redis.conf. */
  text: z.string(),
  /** The names of the lines that were left out, because they contained a credential. */
  omitted: z.array(z.string()),
  /** The own settings and users of the boxes, which a restore only names and compares. */
  local: z.array(z.object({ name: z.string(), value: z.optional(z.string()) })),
  isLocalComplete: z.boolean(),
});

/** Its strings have one character for each byte. */
export type SavedConfiguration = z.infer<typeof savedSchema>;

/** The RDB files count from 0, so this index gives a nonce that no piece has. */
const FILE_INDEX = -1;

export function packConfiguration(packer: Packer, saved: SavedConfiguration): string {
  return Buffer.concat(packer.pack(utf8(JSON.stringify(saved)), FILE_INDEX, 0)).toString("base64");
}

export function unpackConfiguration(
  packer: Packer,
  { configuration, number }: Manifest,
): SavedConfiguration {
  if (configuration === undefined)
    throw new BackupFault(
      `Backup ${number} has no configuration. ` +
        "Choose another from atoll backup --list, or leave out --with-configuration",
    );
  const saved = attempt(() => {
    const bytes = packer.unpack(Buffer.from(configuration, "base64"), FILE_INDEX, 0);
    return z.parse(savedSchema, JSON.parse(new TextDecoder().decode(bytes)));
  });
  if (saved === undefined) throw new BackupFault(`Backup ${number} has a damaged configuration`);
  return saved;
}

/** Returns true if a new backup would add nothing. While a box is silent, its own settings do not count as removed. */
export function isUpToDate(saved: SavedConfiguration, present: SavedConfiguration): boolean {
  if (saved.text !== present.text || !Bun.deepEquals(saved.omitted, present.omitted)) return false;
  const areAllSaved = present.local.every(({ name, value }) =>
    saved.local.some((each) => each.name === name && each.value === value),
  );
  return areAllSaved && (!present.isLocalComplete || present.local.length === saved.local.length);
}
