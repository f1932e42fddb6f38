/** Bus messages as the decoder returns them, and the recorded ones of redis-server by name. */
import { decodeMessage } from "../../../src/cluster/bus/decode.ts";
import type { BusMessage } from "../../../src/cluster/bus/message.ts";
import { readFixtures } from "./recorded.ts";

export function decoded(bytes: Uint8Array): BusMessage {
  const result = decodeMessage(bytes);
  if ("reason" in result) throw new Error(result.reason);
  return result.message;
}

export const fixtures = await readFixtures();
