/** Documents for the tests of whole servers. */
import { expect } from "bun:test";
import { keyHashSlot } from "../../../src/base/redis/hash-slot.ts";
import type { RespClient } from "../../support/clients/resp-client.ts";
import type { ClusterMember } from "../../support/cluster/cluster.ts";
import { scaled } from "../../support/run/machine-speed.ts";

type Server = Pick<RespClient, "must">;

/** The slot of the key `b`. Of two primaries, the first has it. */
export const SLOT = keyHashSlot("b");
export const WAIT_MS = 30_000;
/** No node seems to have failed on a busy machine. */
export const PATIENT = { nodeTimeoutMs: scaled(15_000) };
/** Stands for a server without the JSON commands. It still reads documents in files and payloads. */
export const WITHOUT_JSON = ["--rename-command", "JSON.SET", ""];
const EXPIRY_MS = 4_000_000_000_000;

export async function writeDocument(server: Server, key: string): Promise<void> {
  await server.must("JSON.SET", key, "$", '{"z":9007199254740992,"a":[3.0],"gone":1}');
  await server.must("PEXPIREAT", key, EXPIRY_MS);
  await server.must("JSON.NUMINCRBY", key, "$.z", 1);
  await server.must("JSON.ARRAPPEND", key, ".a", 3);
  await server.must("JSON.MERGE", key, "$", '{"gone":null}');
}

export async function expectDocuments(server: Server, ...keys: string[]): Promise<void> {
  for (const key of keys) {
    expect(await server.must("JSON.GET", key)).toBe('{"z":9007199254740993,"a":[3.0,3]}');
    // MIGRATE sends the time that is left, so the moment shifts.
    expect(await server.must("PEXPIRETIME", key)).toBeWithin(
      EXPIRY_MS - WAIT_MS,
      EXPIRY_MS + WAIT_MS,
    );
  }
}

export async function serves(member: ClusterMember): Promise<boolean> {
  return typeof (await member.call("EXISTS", "b").catch(String)) === "number";
}
