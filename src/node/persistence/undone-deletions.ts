/**
 * Finds out whether a rollback has undone nothing but the expiry of keys and hash fields, which `AofDirectory` then
 * does not set aside. The log has the same commands for an expiry as for a client's deletion, so the reloaded data must
 * tell.
 */
import { ClientFlag } from "../../../assembly/abi.ts";
import { latin1, latin1Text } from "../../base/bytes/bytes.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { BareNode } from "../bare-node.ts";
import { noEnds, SocketlessLink } from "../clients/socketless-link.ts";

/** A key, or a field of a hash. All texts have one character for each byte. */
export interface Deletion {
  /** Undefined for the database that is selected where the log was cut. */
  readonly database: string | undefined;
  readonly key: string;
  readonly field?: string;
}

/**
 * Returns what the `lost` commands delete, or undefined if they do anything else. The `returning` commands precede
 * them: they are cut off too, but the primary sends them again. The reloaded data says nothing about a key that one of
 * those may have changed, so the result is then undefined as well.
 */
export function deletionsIn(returning: string, lost: string): Deletion[] | undefined {
  const earlier = commandsIn(returning);
  const commands = commandsIn(lost);
  if (earlier === undefined || commands === undefined) return undefined;
  if (earlier.some(([name]) => name === "SWAPDB")) return undefined;
  const mentioned = new Set(earlier.flatMap((words) => words.slice(1)));
  let database = earlier.findLast(([name]) => name === "SELECT")?.[1];
  const deletions: Deletion[] = [];
  for (const [name, first = "", ...rest] of commands) {
    if (name === "SELECT") database = first;
    else if (name === "HDEL")
      for (const field of rest) deletions.push({ database, key: first, field });
    else if (name === "DEL" || name === "UNLINK")
      for (const key of [first, ...rest]) deletions.push({ database, key });
    else if (name !== "MULTI" && name !== "EXEC") return undefined;
  }
  return deletions.some(({ key }) => mentioned.has(key)) ? undefined : deletions;
}

/**
 * Returns the words of each command, with its name in upper case; undefined unless the text has only whole commands.
 */
function commandsIn(text: string): string[][] | undefined {
  const header = /([*$])(\d+)\r\n/y;
  const readHeader = (mark: string): number | undefined => {
    const found = header.exec(text);
    return found?.[1] === mark ? Number(found[2]) : undefined;
  };
  const commands: string[][] = [];
  while (header.lastIndex < text.length) {
    const count = readHeader("*");
    if (count === undefined) return undefined;
    const words: string[] = [];
    while (words.length < count) {
      const length = readHeader("$");
      if (length === undefined) return undefined;
      const word = text.slice(header.lastIndex, header.lastIndex + length);
      words.push(words.length === 0 ? word.toUpperCase() : word);
      header.lastIndex += length + 2;
    }
    commands.push(words);
  }
  return header.lastIndex === text.length ? commands : undefined;
}

/**
 * Returns true if each of these keys and fields is missing from the reloaded data, or has expired by now. The primary
 * then removes them by itself. `cutDatabase` is the database that is selected at the end of the reloaded log.
 */
export function haveAllExpired(
  node: BareNode,
  deletions: readonly Deletion[],
  cutDatabase: number,
): boolean {
  const link = new LastReply();
  const client = node.lifecycle.open(link);
  if (client === undefined) return false;
  node.access.trust(client);
  // Such a client sees expired keys, in all slots, and also while other clients are refused.
  node.engine.setClientFlag(client.handle, ClientFlag.Internal, true);
  const ask = (...words: string[]): string => {
    link.text = "";
    if (!client.closed) node.execution.receive(client, encodeCommand(words.map(latin1)));
    return link.text;
  };
  const nowMs = node.clock.nowMs();
  const hasExpired = ({ database = String(cutDatabase), key, field }: Deletion): boolean => {
    if (ask("SELECT", database) !== "+OK\r\n") return false;
    const reply =
      field === undefined
        ? ask("PEXPIRETIME", key)
        : ask("HPEXPIRETIME", key, "FIELDS", "1", field);
    const expiryMs = Number(/^(?:\*1\r\n)?:(-?\d+)\r\n$/.exec(reply)?.[1]);
    return expiryMs === missing || (expiryMs >= 0 && expiryMs <= nowMs);
  };
  const result = deletions.every(hasExpired);
  node.lifecycle.close(client);
  return result;
}

/** The expiry time that the two commands give for a key or field that does not exist. */
const missing = -2;

class LastReply extends SocketlessLink {
  text = "";

  constructor() {
    super(noEnds);
  }

  send(memory: Uint8Array, offset: number, length: number): void {
    this.text += latin1Text(memory.subarray(offset, offset + length));
  }

  destroy(): void {
    this.text = "";
  }
}
