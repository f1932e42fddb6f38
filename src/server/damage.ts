/** Tells damaged files from the other reasons why a start fails, for the box of a node. */
import { fromByteText } from "../base/bytes.ts";
import type { Configuration } from "../config/configuration.ts";
import { type DamageNote, leaveDamageNote } from "../io/files/damage-note.ts";
import { manifestName } from "../persistence/manifest.ts";

/** The lines of the log that show damage. After others, such as a full disk, the files are good and must stay. */
const signs: readonly (readonly [DamageNote["kind"], RegExp])[] = [
  ["cluster", /^Unrecoverable error: corrupted cluster config file/],
  ["aof-end", /^(?:Bad file format|Unexpected end of file) reading the append only file/],
  ["aof", /^\*\*\* FATAL AOF MANIFEST|^The append log file .* doesn't exist/],
  ["aof", /^Error reading the RDB base file|^Unknown command|is not the last file$/],
  ["aof", /^Can't read the append only file/],
  ["rdb", /^Can't read the RDB file/],
  ["rdb", /^Terminating server after rdb|^Fatal error loading the DB: Invalid argument/],
];

/** `lines` say why the start fails. Leaves a note if the node belongs to a site, and its files are the cause. */
export function noteDamage(configuration: Configuration, lines: readonly string[]): void {
  if (configuration.get("cluster-bus-site") === "") return;
  if (lines.some((line) => /out of memory/i.test(line))) return;
  const kind = signs.find(([, sign]) => lines.some((line) => sign.test(line)))?.[0];
  if (kind === undefined) return;
  const clusterFile = fromByteText(configuration.get("cluster-config-file"));
  const rdb = fromByteText(configuration.get("dbfilename"));
  const directory = fromByteText(configuration.get("appenddirname"));
  const aof = fromByteText(configuration.get("appendfilename"));
  const [file, what] =
    kind === "cluster"
      ? [clusterFile, clusterFile]
      : kind === "rdb"
        ? [rdb, rdb]
        : [`${directory}/${manifestName(aof)}`, "the append-only file"];
  const dataFiles = [rdb, directory, aof];
  leaveDamageNote({ reason: `${what} is damaged`, kind, file, clusterFile, dataFiles });
}
