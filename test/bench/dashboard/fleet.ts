/** The cluster that the benchmarks of the dashboard look at, and the views. */
import { dashboardArgs } from "../../support/dashboard/dashboard.ts";
import { freePort } from "../../support/run/ports.ts";
import { outputOf } from "../../support/run/programs.ts";
import { until } from "../../support/servers/server.ts";
import { fill } from "../load.ts";
import { type Programs, progress } from "../pair.ts";
import { BenchServer } from "../server.ts";

export interface View {
  readonly name: string;
  readonly at: string;
  /** Selects something that the page has only when it shows the view's data. */
  readonly content: string;
  /** It counts as shown while other parts still load. */
  readonly isPart?: boolean;
}

export const VIEWS: readonly View[] = [
  { name: "overview", at: "#/", content: "main tbody tr" },
  { name: "node", at: "#/node", content: "main canvas" },
  { name: "slots, the map alone", at: "#/slots", content: "main canvas", isPart: true },
  { name: "slots by owner", at: "#/slots", content: "main canvas" },
  { name: "slots by keys", at: "#/slots?by=keys", content: "main canvas" },
  { name: "slots by traffic", at: "#/slots?by=traffic", content: "main canvas" },
  { name: "commands", at: "#/commands", content: "main tbody tr" },
  { name: "keys", at: "#/keys", content: 'main a[href*="key="]' },
  { name: "console", at: "#/console", content: "main :is(input, textarea)" },
];

const SLOW_LOG_LENGTH = 128;
const FORMED_WITHIN_MS = 600_000;

/** Half of its nodes are replicas. The first node is a primary with the first slots, and all serve the page. */
export class BenchFleet implements AsyncDisposable {
  readonly servers: BenchServer[] = [];
  readonly httpPorts: number[] = [];

  static async start(programs: Programs, nodes: number, keys: number): Promise<BenchFleet> {
    if (nodes < 6 || nodes % 2 === 1) throw new Error("--nodes must be even, and at least 6");
    const fleet = new BenchFleet();
    try {
      progress(`starting ${nodes} nodes`);
      while (fleet.servers.length < nodes) await fleet.add(programs, nodes > 6);
      const addresses = fleet.servers.map(({ port }) => `127.0.0.1:${port}`);
      const create = [
        "cluster",
        "create",
        ...addresses,
        "--cluster-replicas",
        "1",
        "--cluster-yes",
      ];
      await outputOf([programs.atoll[0], ...create]);
      await fleet.untilReady();
      progress(`writing ${keys} keys`);
      await fleet.fill(keys);
      await fleet.untilReady();
      return fleet;
    } catch (error) {
      await fleet[Symbol.asyncDispose]();
      throw error;
    }
  }

  private async add({ atoll }: Programs, isLarge: boolean): Promise<void> {
    const httpPort = freePort();
    const directives = ["--cluster-enabled", "yes", "--cluster-slot-stats-enabled", "yes"];
    directives.push(...dashboardArgs(httpPort));
    // With the usual timeout, the pings of 100 nodes fill two cores. At a real fleet they do not run beside the browser.
    if (isLarge) directives.push("--cluster-node-timeout", "600000");
    // In the mode "cluster" it would take all slots.
    const options = { name: "atoll", command: atoll, mode: "standalone", directives } as const;
    this.servers.push(await BenchServer.start(options));
    this.httpPorts.push(httpPort);
  }

  /** Asks the client port: a request to /readyz would warm the HTTP port up. */
  private async untilReady(): Promise<void> {
    for (const server of this.servers) {
      const client = await server.connect();
      const isReady = async () =>
        (await client.text("CLUSTER", "INFO")).includes("cluster_state:ok") &&
        !(await client.text("INFO", "replication")).includes("master_link_status:down");
      await until(isReady, FORMED_WITHIN_MS).finally(() => client.close());
    }
  }

  /** Writes the keys through a plain port, and fills the slow log of each node. */
  private async fill(keys: number): Promise<void> {
    const first = await this.servers[0].connect();
    const port = freePort();
    await first.call("CONFIG", "SET", "cluster-plain-port", String(port));
    await fill({ name: "the plain port", port, cpuMs: 0 }, keys);
    await first.call("CONFIG", "SET", "cluster-plain-port", "0");
    first.close();
    for (const server of this.servers) {
      const client = await server.connect();
      await client.call("CONFIG", "SET", "slowlog-log-slower-than", "0");
      await Promise.all(Array.from({ length: SLOW_LOG_LENGTH }, () => client.call("ECHO", "slow")));
      await client.call("CONFIG", "SET", "slowlog-log-slower-than", "10000");
      client.close();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map((server) => server.stop()));
  }
}
