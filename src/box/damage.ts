/**
 * Handles nodes that cannot start because a file is damaged. The box uses it to suggest a repair command to the
 * operator, and to move the files away so that the node can start empty.
 */

import { join } from "node:path";
import { type DamageNote, leaveDamageNote } from "../io/files/damage-note.ts";
import { manifestName } from "../persistence/manifest.ts";
import { DAMAGED, hasRoomToKeep, moveDamaged, noteIn } from "../supervisor/damaged-files.ts";
import { type NodePlace, NodeProcess } from "../supervisor/node.ts";
import { commandLine } from "../supervisor/texts.ts";

export interface Damage {
  /** What is damaged, for example "the append-only file is damaged". */
  readonly reason: string;
  /** The command that repairs or inspects the file, or serves the data that is still readable. */
  readonly command: string;
}

/** The port of the server that the suggested command starts. The default, 6379, may be the box's plain port. */
const RESCUE_PORT = "6390";

/**
 * Returns the file damage that the node recorded when it failed to start. Returns undefined if it recorded none, or
 * while it is trying to start again.
 */
export function damageOf({ directory }: NodePlace): Damage | undefined {
  const note = noteIn(directory);
  return note && { reason: note.reason, command: commandLine(...remedyOf(directory, note)) };
}

function remedyOf(directory: string, { kind, file }: DamageNote): string[] {
  const path = join(directory, file);
  switch (kind) {
    case "aof-end":
      return ["check-aof", "--fix", path];
    case "aof":
      return ["check-aof", path];
    case "rdb":
      return ["check-rdb", path];
    case "cluster":
      return rescueWords(directory);
  }
}

/** Returns the arguments that serve the data in a node's directory without its site. */
export function rescueWords(directory: string): string[] {
  return ["server", "--port", RESCUE_PORT, "--dir", directory, "--appendonly", "yes"];
}

/**
 * Marks the files of a node that has no memory to load them, so that `setAside` treats them like damaged ones.
 * `settings` are the box's own, which may rename the files. Throws on file system errors.
 */
export function markTooLarge(
  { directory }: NodePlace,
  settings: Readonly<Record<string, string>>,
): void {
  const {
    dbfilename = "dump.rdb",
    appenddirname = "appendonlydir",
    appendfilename = "appendonly.aof",
  } = settings;
  leaveDamageNote(directory, {
    reason: "its box has too little memory for its data",
    kind: "aof",
    file: `${appenddirname}/${manifestName(appendfilename)}`,
    clusterFile: "nodes.conf",
    dataFiles: [dbfilename, appenddirname, appendfilename],
  });
}

/**
 * Moves the node's data files and nodes.conf away, so that it starts as a new, empty node. Returns a line for the log.
 * Throws on file system errors, if the node is running or has no recorded damage, and if the last copy might be
 * deleted.
 */
export function setAside(place: NodePlace, hasGoodCopy = false): string {
  const { directory, host, port } = place;
  const note = noteIn(directory);
  if (note === undefined || NodeProcess.search(place) !== undefined) {
    throw new Error("the node is starting again");
  }
  if (!hasGoodCopy && !hasRoomToKeep(directory, note))
    throw new Error("the disk has no room to keep them, and no other copy is known to be good");
  const outcome = moveDamaged(directory, note)
    ? `Its files are now in ${join(directory, DAMAGED)}`
    : "Its files were deleted, because the disk has no room to keep them";
  return `Node ${host}:${port} cannot start: ${note.reason}. ${outcome}. It starts again as a new, empty node.`;
}
