import { SnapshotForm } from "../../../assembly/abi.ts";
import { concat, latin1 } from "../../base/bytes.ts";
import { encodeCommand } from "../../resp/command.ts";
import type { BareNode } from "../bare-node.ts";
import { snapshotHeader } from "./header.ts";

/** The end of a base file's name. */
export type BaseFormat = "rdb" | "aof";

export function baseFormat({ configuration }: BareNode): BaseFormat {
  return configuration.get("aof-use-rdb-preamble") ? "rdb" : "aof";
}

/** The beginning of a base file, and the form of the data that follow it. */
interface BaseStart {
  readonly form: SnapshotForm;
  readonly header: Uint8Array;
}

/** Returns how a base file begins. This includes the function libraries, so the snapshot must begin at the same time. */
export function baseStart(node: BareNode, format: BaseFormat): BaseStart {
  const { configuration, engine, clock, libraries } = node;
  const nowMs = clock.nowMs();
  if (format === "rdb") {
    const functions = libraries.records;
    const facts = { nowMs, usedMemory: engine.usedMemory, history: null, functions };
    const header = snapshotHeader({ ...facts, isAppendOnlyBase: true });
    return { form: SnapshotForm.Rdb, header };
  }
  const parts = libraries.codes.map((code) => encodeCommand(["FUNCTION", "LOAD", code]));
  if (configuration.get("aof-timestamp-enabled")) parts.unshift(timestampLine(nowMs));
  return { form: SnapshotForm.Commands, header: concat(parts) };
}

/** Returns the annotation before commands of this time (`aof-timestamp-enabled`). */
export function timestampLine(nowMs: number): Uint8Array {
  return latin1(`#TS:${Math.floor(nowMs / 1000)}\r\n`);
}
