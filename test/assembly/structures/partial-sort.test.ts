/**
 * The order of equal elements is visible in replies, and so is which of them COUNT and LIMIT exclude. For random data
 * with many equal elements, GEOSEARCH and SORT must reply as redis-server does. `ATOLL_SEED` selects the seed.
 */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import { encodeStep } from "../../compat/differential/step.ts";
import { Wire } from "../../compat/differential/wire.ts";
import { seedOr } from "../../support/run/seed.ts";
import { describeWithTools } from "../../support/servers/oracle.ts";
import { startServer, type TestServer } from "../../support/servers/server.ts";

const seed = seedOr(5);
const ROUNDS = 20;
const QUESTIONS = 30;

describeWithTools(["redis-server"], `the order of equals (ATOLL_SEED=${seed})`, () => {
  const servers: TestServer[] = [];
  const wires: Wire[] = [];
  beforeAll(async () => {
    servers.push(await startServer(), await startServer({ real: true }));
    for (const server of servers) wires.push(await Wire.open(server.port));
  });
  afterAll(async () => {
    for (const wire of wires) wire.close();
    for (const server of servers) await server.stop();
  });

  async function compare(commands: readonly string[][]): Promise<void> {
    const bytes = Buffer.concat(commands.map(encodeStep));
    for (const wire of wires) wire.send(bytes);
    const [atoll, real] = await Promise.all(wires.map((wire) => wire.replies(commands.length)));
    expect(atoll?.length).toBe(commands.length);
    for (const [at, command] of commands.entries()) {
      expect([command, String(atoll?.[at])]).toEqual([command, String(real?.[at])]);
    }
  }

  /** Returns a small or a large size, because the sort selects its pivots depending on the size. */
  function size(prng: Prng): number {
    return 1 + prng.below(prng.pick([8, 60, 500]));
  }

  test("of places", async () => {
    const prng = new Prng(seed);
    for (let round = 0; round < ROUNDS; round += 1) {
      const count = size(prng);
      const commands: string[][] = [["FLUSHALL"]];
      for (let i = 0; i < count; i += 1) {
        commands.push(["GEOADD", "g", String(prng.below(4)), String(prng.below(3)), `p${i}`]);
      }
      for (let i = 0; i < QUESTIONS; i += 1) {
        const order = prng.pick([[], ["ASC"], ["DESC"]]);
        const most = prng.chance(0.9) ? ["COUNT", String(1 + prng.below(count + 2))] : [];
        const area = ["FROMLONLAT", "1", "1", "BYRADIUS", "1000", "km"];
        commands.push(["GEOSEARCH", "g", ...area, ...order, ...most]);
      }
      await compare(commands);
    }
  });

  test("of elements with weights", async () => {
    const prng = new Prng(seed);
    for (let round = 0; round < ROUNDS; round += 1) {
      const count = size(prng);
      const kinds = 1 + prng.below(count);
      const commands: string[][] = [["FLUSHALL"]];
      for (let i = 0; i < count; i += 1) {
        commands.push(["RPUSH", "l", `e${i}`]);
        if (prng.chance(0.8)) commands.push(["SET", `w-e${i}`, String(prng.below(kinds))]);
      }
      for (let i = 0; i < QUESTIONS; i += 1) {
        const order = prng.pick([[], ["DESC"]]);
        const first = String(prng.below(count + 2) - 1);
        const limit = prng.chance(0.9) ? ["LIMIT", first, String(prng.below(count + 2) - 1)] : [];
        commands.push(["SORT", "l", "BY", "w-*", "ALPHA", ...order, ...limit]);
      }
      await compare(commands);
    }
  });
});
