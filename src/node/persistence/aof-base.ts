/** Builds the header of a base file for `AofRewriter`, and the timestamp annotations of the append-only file. */
import { SnapshotForm } from "../../../assembly/abi.ts";
import { concat, latin1 } from "../../base/bytes/bytes.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { BareNode } from "../bare-node.ts";
import { fileFamily, needsValkeySignature } from "./family.ts";
import { snapshotHeader } from "./header.ts";
import type { SnapshotStart } from "./snapshots.ts";

/** The format of a base file, which is also its file name extension. */
export type BaseFormat = "rdb" | "aof";

export function baseFormat({ configuration }: BareNode): BaseFormat {
  return configuration.get("aof-use-rdb-preamble") ? "rdb" : "aof";
}

/**
 * Returns the header and snapshot format of a new base file. The header contains the current function libraries, so the
 * snapshot must be started right away.
 */
export function baseStart(node: BareNode, format: BaseFormat): SnapshotStart {
  const { configuration, engine, clock, libraries } = node;
  const nowMs = clock.nowMs();
  const family = fileFamily(configuration);
  if (format === "rdb") {
    const functions = libraries.records;
    const facts = { nowMs, usedMemory: engine.usedMemory, history: null, functions };
    const isValkey = needsValkeySignature(node, family);
    const header = snapshotHeader({ ...facts, isValkey, isAppendOnlyBase: true });
    return { form: SnapshotForm.Rdb, family, header };
  }
  const parts = libraries.codes.map((code) => encodeCommand(["FUNCTION", "LOAD", code]));
  if (configuration.get("aof-timestamp-enabled")) parts.unshift(timestampLine(nowMs));
  return { form: SnapshotForm.Commands, family, header: concat(parts) };
}

/** Returns the `#TS:` annotation that precedes the commands written at this time (`aof-timestamp-enabled`). */
export function timestampLine(nowMs: number): Uint8Array {
  return latin1(`#TS:${Math.floor(nowMs / 1000)}\r\n`);
}
