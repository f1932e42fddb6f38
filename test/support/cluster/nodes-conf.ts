/** Node records, and conversions from and to the text of nodes.conf. */
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { NodeFlag } from "../../../src/cluster/bus/message.ts";
import type { NodeRecord } from "../../../src/cluster/file/node-line.ts";
import {
  type ClusterConfig,
  serializeClusterConfig,
} from "../../../src/cluster/file/nodes-conf.ts";
import { parseClusterConfig } from "../../../src/cluster/file/nodes-conf-read.ts";
import { emptySlots } from "../../../src/cluster/slots/slot-bitmap.ts";

export const me = "1111111111111111111111111111111111111111";
export const other = "2222222222222222222222222222222222222222";
export const third = "3333333333333333333333333333333333333333";

export function config(text: string): ClusterConfig {
  const parsed = parseClusterConfig(latin1(text));
  if ("reason" in parsed) throw new Error(`line ${parsed.line}: ${parsed.reason}`);
  return parsed.config;
}

export function text(value: ClusterConfig): string {
  return latin1Text(serializeClusterConfig(value));
}

export function record(values: Partial<NodeRecord> = {}): NodeRecord {
  return {
    id: me,
    ip: "127.0.0.1",
    port: 7000,
    busPort: 17_000,
    hostname: "",
    flags: NodeFlag.myself | NodeFlag.primary,
    primaryId: "",
    pingSentMs: 0,
    pongReceivedMs: 0,
    configEpoch: 0,
    connected: true,
    slots: emptySlots(),
    migrating: [],
    importing: [],
    ...values,
  };
}
