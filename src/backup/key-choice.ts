/** Keeps `atoll backup` from storing unencrypted data unless the user has chosen that. */
import { type Entry, newestManifest } from "./catalog.ts";
import type { Place } from "./open.ts";
import { BackupFault } from "./store.ts";

/**
 * Throws if a backup without a key would be the first in a bucket, or would follow an encrypted one. The files in a
 * folder are readable only by their owner, like those of the server. `sequences` has the entries of each name under
 * which the source's backups are stored.
 */
export async function checkEncryption(
  { store, secrets = [] }: Pick<Place, "store" | "secrets">,
  sequences: readonly (readonly Entry[])[],
): Promise<void> {
  if (secrets.length > 0) return;
  const manifests = await Promise.all(sequences.map((entries) => newestManifest(store, entries)));
  const isNewBucket = store.folder === undefined && manifests.every((each) => each === undefined);
  if (!isNewBucket && manifests.every((each) => each?.key === undefined)) return;
  throw new BackupFault(
    `Without a key, anyone with access to ${store.address} can read this backup. ` +
      "Add --key-file with a key from atoll secret, or --allow-unencrypted",
  );
}
