/**
 * Finds data that a manifest and its folder are known to lack, although each listed file would load. The server
 * refuses such a log, and `atoll check-aof` reports it.
 */
import { type AofFileEntry, type AofManifest, numberedFiles } from "./manifest.ts";

export interface MissingData {
  /** "unlisted" means that the data is still in the folder, but the manifest has lost its line. */
  readonly kind: "emptied" | "unlisted";
  readonly name: string;
  readonly text: string;
}

/** Returns the length of a file in the manifest's folder, or -1 if there is no such file. */
type SizeOf = (name: string) => number;

/**
 * An RDB file has a header even without keys. A file of commands may always have been empty, so it counts only if the
 * manifest says otherwise.
 */
export function findEmptiedFile(manifest: AofManifest, sizeOf: SizeOf): MissingData | undefined {
  const { base, increments, filledNames = [] } = manifest;
  const name = (base === undefined ? increments : [base, ...increments])
    .map((entry) => entry.name)
    .filter((each) => each.endsWith(".base.rdb") || filledNames.includes(each))
    .find((each) => sizeOf(each) === 0);
  if (name === undefined) return undefined;
  const text = `The append only file ${name} has been emptied, so its writes are lost`;
  return { kind: "emptied", name, text };
}

/**
 * Tells a file whose line is lost from one that an interrupted rewrite has left. A rewrite adds a file after the listed
 * ones, and deletes those before them. It writes its base file only when the manifest has a second incremental file.
 */
export function findUnlistedFile(
  { base, increments, history }: AofManifest,
  folder: { readonly names: readonly string[]; readonly appendFilename: string },
  sizeOf: SizeOf,
): MissingData | undefined {
  // A listed file that does not exist is the plainer fault, and the load reports it.
  if ([base, ...increments].some((entry) => entry && sizeOf(entry.name) < 0)) return undefined;
  const listed = new Set([base, ...increments, ...history].map((entry) => entry?.name));
  const found = numberedFiles(folder.names, folder.appendFilename);
  const first = increments[0]?.sequence ?? 0;
  const last = increments.at(-1)?.sequence ?? Infinity;
  const isWithin = ({ sequence }: AofFileEntry): boolean => first < sequence && sequence < last;
  const needsBase = base === undefined && (first > 1 || increments.length < 2);
  const needed = [...(needsBase ? found.bases : []), ...found.increments.filter(isWithin)];
  const name = needed
    .map((entry) => entry.name)
    .find((each) => !listed.has(each) && sizeOf(each) > 0);
  if (name === undefined) return undefined;
  const text = `The AOF manifest has lost the line of ${name}, so the data in that file would be missing`;
  return { kind: "unlisted", name, text };
}
