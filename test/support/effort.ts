/** `ATOLL_FULL=1` gives long tests their full size, as `.ci/run` does. Without it, `npm test` is quicker. */
const isFull = process.env["ATOLL_FULL"] === "1";

export function effort(usual: number, full: number): number {
  return isFull ? full : usual;
}

/** Scenarios that take long at any size. Without `ATOLL_FULL`, `npm test` runs them only if its arguments select them. */
export const longTests: readonly string[] = isFull
  ? []
  : [
      "test/build/monitoring/monitoring.{rules,servers}.test.ts",
      "test/compat/differential/cluster.test.ts",
      "test/compat/differential/plain/plain.test.ts",
      "test/docs/examples.test.ts",
      "test/servers/applications/{applications,queues}.test.ts",
      "test/servers/cluster/{accidents,clock-jumps,move-over,partitions,reshard}.test.ts",
      "test/servers/cluster/closed-bus{,.users}.test.ts",
      "test/servers/forwarding/upheaval.test.ts",
      "test/servers/persistence/{append-only-accidents,failed-sync}.test.ts",
      "test/servers/replication/{link-cuts,snapshot-turns}.test.ts",
      "test/servers/rest/sdk.cluster.test.ts",
      "test/servers/sentinel/healing.test.ts",
      "test/servers/site/*.test.ts",
      "test/servers/single/{idle,turn-length}.test.ts",
      "test/src/cli/cluster/*/{failover,progress-lines}.test.ts",
      "test/src/box/box.test.ts",
      "test/src/cli/up/{dashboard.servers,up.plain}.test.ts",
      "test/src/cluster/failover/{listing,manual-failover}.servers.test.ts",
      "test/src/dashboard/page/**/*.browser.test.ts",
      "test/src/http/dashboard/dashboard.servers.test.ts",
      "test/src/http/dashboard/jobs/jobs.{cluster,servers}.test.ts",
      "test/src/node/migration/{key-by-key,slot-export.standstill,slot-import}.test.ts",
      "test/src/node/{cluster,replication}/options.test.ts",
      "test/src/node/cluster/cluster.append-only.test.ts",
      "test/src/node/replication/replication.rules.test.ts",
      "test/src/proxy/spread/spread.{compat,servers}.test.ts",
      "test/src/proxy/tunnel/tunnel.servers.test.ts",
      "test/src/node/migration/slot-migrations.down.test.ts",
      "test/src/node/history/history{,.cluster}.test.ts",
    ];
