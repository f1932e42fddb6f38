/**
 * Filters the journal for either the replicas or the append-only file, which receive different commands after a script
 * calls `redis.set_repl`. A command that is not meant for both is preceded by a line `:<targets>`.
 */
import type { JournalTarget } from "../../../assembly/abi.ts";
import { ByteSink } from "../../base/bytes/byte-sink.ts";
import { equal } from "../../base/bytes/bytes.ts";
import { encodeCommand } from "../../resp/command.ts";

const multi = encodeCommand(["MULTI"]);
const exec = encodeCommand(["EXEC"]);
const targetsMark = 0x3a;

/** Returns the commands of the journal that `target` receives. Transactions that become empty are left out. */
export function journalFor(target: JournalTarget, journal: Uint8Array): Uint8Array {
  const kept = new ByteSink();
  let at = 0;
  let afterMulti = -1;
  /** Reads a line such as `*3` or `$12`. */
  const readNumber = (): number => {
    let value = 0;
    for (at++; journal[at] !== 0x0d; at++) value = value * 10 + (journal[at] as number) - 0x30;
    at += 2;
    return value;
  };
  while (at < journal.length) {
    const isWanted = journal[at] !== targetsMark || (readNumber() & target) !== 0;
    const start = at;
    for (let count = readNumber(); count > 0; count--) {
      const length = readNumber();
      at += length + 2;
    }
    if (!isWanted) continue;
    const command = journal.subarray(start, at);
    if (kept.length === afterMulti && equal(command, exec)) kept.length -= multi.length;
    else kept.append(command);
    if (equal(command, multi)) afterMulti = kept.length;
  }
  return kept.bytes();
}
