/** Formats the log lines with which `DatasetLoader` reports data that it skipped in an RDB file. */
import { latin1Text } from "../../base/bytes/bytes.ts";
import { quote } from "../../config/quoting.ts";
import type { LeftOut } from "../../engine/rdb-file-reader.ts";

/** Returns log lines, worded as in Redis, for the first few keys that were skipped because they had no elements. */
export function leftOutNotices({ keys }: LeftOut): readonly string[] {
  return keys
    .filter(({ type }) => type === 0)
    .map(({ key }) => `rdbLoadObject skipping empty key: ${latin1Text(key)}`);
}

/**
 * Returns log warnings about data that was skipped during the load, and will therefore be missing from the next RDB
 * file.
 */
export function leftOutWarnings(leftOut: LeftOut): readonly string[] {
  const { unknownValues, moduleRecords, importingKeys } = leftOut;
  const lines: string[] = [];
  if (unknownValues > 0) {
    const named = leftOut.keys
      .filter(({ type }) => type !== 0)
      .map(({ key, type }) => `${quote(latin1Text(key))} (type ${type})`);
    const rest = unknownValues > named.length ? " ..." : "";
    lines.push(
      `Left out ${unknownValues} keys whose types are not available: ${named.join(", ")}${rest}`,
    );
  }
  if (moduleRecords > 0) {
    lines.push(
      `Left out ${moduleRecords} records of auxiliary module data while loading the RDB file`,
    );
  }
  if (importingKeys > 0) {
    lines.push(
      `Left out ${importingKeys} keys of slots whose import was not complete: ` +
        "the node that owns these slots still has the keys",
    );
  }
  return lines;
}
