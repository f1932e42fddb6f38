import { SnapshotForm } from "../../../assembly/abi.ts";
import { concat, latin1 } from "../../base/bytes/bytes.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { BareNode } from "../bare-node.ts";
import { fileFamily, needsValkeySignature } from "./family.ts";
import { snapshotHeader } from "./header.ts";
import type { SnapshotStart } from "./snapshots.ts";

/** The end of a base file's name. */
export type BaseFormat = "rdb" | "aof";

export function baseFormat({ configuration }: BareNode): BaseFormat {
  return configuration.get("aof-use-rdb-preamble") ? "rdb" : "aof";
}

/** Returns how a base file begins. This includes the function libraries, so the snapshot must begin at the same time. */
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

/** Returns the annotation before commands of this time (`aof-timestamp-enabled`). */
export function timestampLine(nowMs: number): Uint8Array {
  return latin1(`#TS:${Math.floor(nowMs / 1000)}\r\n`);
}
