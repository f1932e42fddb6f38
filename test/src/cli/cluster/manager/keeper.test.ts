import { expect, test } from "bun:test";
import { warnOfKeeper } from "../../../../../src/cli/cluster/manager/keeper.ts";
import { runAtollAs } from "../../../../support/clients/clients.ts";
import { effort } from "../../../../support/run/effort.ts";
import { startServer } from "../../../../support/servers/server.ts";

test.each([
  [[undefined, "healthy"], 0],
  [["healthy"], 1],
  [["waiting"], 1],
  [["paused", "healthy"], 0],
  [["absent", "absent"], 0],
  [["absent", undefined, "paused"], 0],
  [["absent", "absent", "working"], 1],
])("nodes that report %j cause %d warnings", async (states, count) => {
  const lines: string[] = [];
  await warnOfKeeper({
    nodes: states.map((keeperState) => ({ keeperState })),
    tryCall: async ({ keeperState }) => ({ text: `cluster_keeper_state:${keeperState}\r\n` }),
    output: { printError: (line) => lines.push(line) },
  });
  expect(lines).toHaveLength(count);
});

test("the commands that change the cluster warn on standard error", async () => {
  const server = await startServer({ args: ["--cluster-enabled", "yes"] });
  try {
    const client = await server.connect();
    const at = `127.0.0.1:${server.port}`;
    const warns = async (line: string) => {
      await client.call("CLUSTER", "KEEPER", "healthy", "all is well");
      const { errors, output } = await runAtollAs("atoll", ["cluster", ...line.split(" ")]);
      expect(output).not.toContain("keeper");
      return /^\[WARNING\] A keeper .*cluster-keeper-paused yes\n/.test(errors);
    };
    const others = [`reshard ${at}`, `rebalance ${at}`, `add-node ${at} ${at}`, `del-node ${at} x`];
    for (const line of [`failover ${at}`, ...effort([], others)])
      expect(await warns(line), line).toBe(true);
    for (const line of effort([], [`check ${at}`, `rebalance ${at} --simulate`]))
      expect(await warns(line), line).toBe(false);
  } finally {
    await server.stop();
  }
});
