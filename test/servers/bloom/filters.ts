/** Bloom filters for the tests of whole servers. */
import { expect } from "bun:test";
import { items } from "../../assembly/types/bloom/support.ts";
import type { RespClient } from "../../support/clients/resp-client.ts";

type Server = Pick<RespClient, "must">;

export const WAIT_MS = 30_000;
export const OTHER_DEFAULTS =
  "--bf-error-rate 0.001 --bf-initial-size 7 --bf-expansion-factor 3".split(" ");

/** Creates a filter with the server's defaults, and several layers. */
export async function writeFilter(server: Server, key: string): Promise<void> {
  await server.must("BF.MADD", key, ...items(1000));
}

export async function expectFilters(server: Server, ...keys: string[]): Promise<void> {
  for (const key of keys) {
    expect(await server.must("BF.MEXISTS", key, ...items(1000))).toEqual(Array(1000).fill(1));
    const others = await server.must("BF.MEXISTS", key, ...items(1000, "other"));
    expect(others.filter(Boolean).length).toBeLessThan(25);
  }
}
