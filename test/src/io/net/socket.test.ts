import { afterEach, expect, test } from "bun:test";
import { freePort } from "../../../support/run/ports.ts";
import { startServer, type TestServer, until } from "../../../support/servers/server.ts";

let server: TestServer | undefined;
afterEach(() => server?.stop());

test.each([
  ["127.0.0.2", "127.0.0.2"],
  // The system chooses if this machine does not have the address, or the peer has another family.
  ["192.0.2.1", "127.0.0.1"],
  ["::1", "127.0.0.1"],
])(
  "with bind-source-addr %s, links of the bus and to a primary come from %s",
  async (source, seen) => {
    const peers: string[] = [];
    using listener = Bun.listen({
      hostname: "127.0.0.1",
      port: freePort(),
      socket: { open: (socket) => void peers.push(socket.remoteAddress), data: () => {} },
    });
    const inCluster = ["--cluster-enabled", "yes", "--cluster-port", String(freePort())];
    for (const [args, command] of [
      [[], ["REPLICAOF", "127.0.0.1", listener.port]],
      [inCluster, ["CLUSTER", "MEET", "127.0.0.1", 1, listener.port]],
    ] as const) {
      peers.length = 0;
      server = await startServer({ args: ["--save", "", "--bind-source-addr", source, ...args] });
      await (await server.connect()).must(...command);
      await until(() => peers.length > 0);
      await server.stop();
      expect(peers[0]).toBe(seen);
    }
  },
);
