/** TRIMSLOTS from clients. `primary-moves.test.ts` has those of real primaries. */
import { expect } from "bun:test";
import { testWithLater } from "../../../support/servers/later-servers.ts";
import { startServer, until } from "../../../support/servers/server.ts";

const commands = [
  "TRIMSLOTS RANGES 1 0",
  "TRIMSLOTS SLOTS 1 0 1",
  "TRIMSLOTS RANGES x 0 1",
  "TRIMSLOTS RANGES 2 0 1",
  "TRIMSLOTS RANGES 1 1 0",
  "TRIMSLOTS RANGES 1 0 16384",
  "TRIMSLOTS RANGES 1 0 x",
  "TRIMSLOTS RANGES 2 1 5 3 9",
  "SET b 1",
  "SET c 1",
  "TRIMSLOTS RANGES 1 3300 3300",
  "CLUSTER DELSLOTS 3300",
  "TRIMSLOTS RANGES 1 3300 3301",
  "MULTI",
  "TRIMSLOTS RANGES 1 3300 3300",
  "EXEC",
  "CLUSTER ADDSLOTS 3300",
  "KEYS *",
];

testWithLater(["redis8"], "a client can trim only slots that the node does not serve", async () => {
  const [atoll, redis] = await Promise.all(
    [false, "redis8" as const].map(async (real) => {
      const args = ["--cluster-require-full-coverage", "no"];
      const server = await startServer({ real, cluster: true, args });
      try {
        const client = await server.connect();
        await client.must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
        await until(async () => (await client.call("GET", "b")) === null, 10_000);
        const replies: string[] = [];
        for (const command of commands) replies.push(await client.rawCall(...command.split(" ")));
        client.close();
        return replies;
      } finally {
        await server.stop();
      }
    }),
  );
  expect(atoll).toEqual(redis as string[]);
  expect(atoll?.at(-1)).toBe("*1\r\n$1\r\nc\r\n");
});
