import { expect, spyOn, test } from "bun:test";
import { defaultOptions } from "../../../../../src/cli/client/options.ts";
import { backupToolOf } from "../../../../../src/cli/cluster/backup/tool.ts";
import { ClusterManager } from "../../../../../src/cli/cluster/manager/manager.ts";
import { ServerConnection } from "../../../../../src/remote/connection.ts";
import { parseClusterNodes } from "../../../../../src/resp/node-lines.ts";

const nodes = ["myself,master", "slave,fail", "slave"].map(
  (flags, index) =>
    `${String(index).repeat(40)} 127.0.0.1:${index + 1}@9 ${flags} - 0 0 1 connected\n`,
);

test.each([
  [20_000, [3000, 20_000]],
  [90_000, [3000, 90_000]],
  [1000, [1000, 1000]],
  [0, [3000, 5000]],
])(
  "with a timeout of %d ms, a node that is marked as failed gets little time to connect",
  async (timeoutMs, limitsMs) => {
    using open = spyOn(ServerConnection, "open").mockRejectedValue(
      new Error("Connection timed out"),
    );
    const manager = new ClusterManager({ ...defaultOptions(false), timeoutMs }, new Map(), {
      printError: () => undefined,
    });
    manager.loadNode = async () => parseClusterNodes(nodes.join(""));
    await backupToolOf(manager).loadNodes({ host: "127.0.0.1", port: 1 });
    expect(open.mock.calls.map(([target]) => target.timeoutMs)).toEqual(limitsMs);
    expect(manager.unreachable).toHaveLength(2);
  },
);
