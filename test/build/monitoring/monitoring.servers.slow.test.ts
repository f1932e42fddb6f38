/** The rules and the queries for Grafana, against a cluster, a single server, and a sentinel with its servers. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { cause } from "../../../src/health/cause.ts";
import { wordsOfInstructions } from "../../../src/resp/site-instructions.ts";
import { nodesPassword, nodesUser } from "../../../src/secret/derived.ts";
import { Secret } from "../../../src/secret/secret.ts";
import { HttpNode } from "../../src/http/support.ts";
import { recordCommand } from "../../support/dashboard/site-records.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { freePort } from "../../support/run/ports.ts";
import { outputOf } from "../../support/run/programs.ts";
import { pace } from "../../support/run/time.ts";
import { atollCommand, until } from "../../support/servers/server.ts";
import { TestAuthority } from "../../support/servers/tls.ts";
import { startPrometheus } from "../../support/tools/prometheus.ts";
import { grafana, rules, rulesText, targets, testWithPrometheus } from "./support.ts";

const authority = new TestAuthority();
const instanceOf = (node: HttpNode) => `127.0.0.1:${node.httpPort}`;
let cluster: HttpNode[];
let single: HttpNode;
let boxed: HttpNode;
let all: HttpNode[];

beforeAll(async () => {
  const quick = ["--repl-diskless-sync-delay", "0"];
  const options = [
    ...quick,
    "--cluster-enabled",
    "yes",
    "--cluster-node-timeout",
    `${scaled(3000)}`,
  ];
  cluster = [];
  for (let count = 0; count < 6; count++) cluster.push(await HttpNode.start(...options));
  const addresses = cluster.map(({ port }) => `127.0.0.1:${port}`);
  await outputOf([
    ...atollCommand(),
    "cluster",
    "create",
    ...addresses,
    "--cluster-replicas",
    "1",
    "--cluster-yes",
  ]);
  authority.issue("node", { validDays: 90 });
  const tls = [...authority.serverArguments, "--tls-replication", "yes"];
  single = await HttpNode.start(...tls, "--appendonly", "yes", "--http-sites-metrics", "yes");
  await single.client.must(...recordCommand("plant7:"));
  const primary = await HttpNode.start(...quick);
  const replica = await HttpNode.start("--replicaof", "127.0.0.1", String(primary.port));
  await replica.untilReadiness("200 ok\n");
  const sentinel = await HttpNode.startSentinel(`sentinel monitor m 127.0.0.1 ${primary.port} 1\n`);
  await until(async () => /ok_slaves.* 1\n/.test(await sentinel.page()), 60_000);
  boxed = await startBoxed();
  await boxed.client.must("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
  for (const node of [...cluster, boxed]) await node.untilReadiness("200 ok\n");
  all = [...cluster, boxed, single, primary, replica, sentinel];
  await work();
}, 120_000);

afterAll(async () => {
  await HttpNode.stopAll();
  authority.remove();
});

/** Starts a node whose client may speak as its box. */
async function startBoxed() {
  const path = authority.path(`${crypto.randomUUID()}.key`);
  const secret = crypto.randomUUID();
  writeFileSync(path, secret, { mode: 0o600 });
  const closed = ["--cluster-bus-secret-file", path, "--cluster-secret-users", "yes"];
  const node = await HttpNode.start("--cluster-enabled", "yes", "--http-auth", "none", ...closed);
  await node.client.must("AUTH", nodesUser, nodesPassword([new Secret(secret)], ""));
  return node;
}

function tell(node: HttpNode, level, backup?, notes?) {
  const orders = wordsOfInstructions({
    health: { level, causes: [], reason: "a reason", notes },
    isUnfit: false,
    backup,
  });
  return node.client.must("CLUSTER", "KEEPER", "idle", "nothing to do", ...orders);
}

/** A write, a hit, a miss and an error. */
function work() {
  return single.client.pipeline([
    ["SET", "a", "b"],
    ["GET", "a"],
    ["GET", "b"],
    ["INCR", "a"],
  ]);
}

/** Returns the labels that a query selects or groups by, and those that a text shows. */
function labelsIn(text: string): string[] {
  const lists = /\b(?:by|without|on|group_left|group_right) \(([^)]+)\)/g;
  return [
    ...[...text.matchAll(lists)].flatMap(([, list = ""]) => list.split(", ")),
    ...(text.match(/\w+(?==~?")|(?<=\$labels\.)\w+|(?<=\{\{)\w+/g) ?? []),
  ];
}

test("Atoll serves each metric that the files name, with the labels that they use", async () => {
  const told = await startBoxed();
  const backup = { state: "failing", ageSeconds: 5, note: "a has failed: full", failure: "full" };
  const served = new Map<string, string[]>([["up", []]]);
  const durable = await HttpNode.start(
    ..."--cluster-enabled yes --cluster-durable yes --appendonly yes".split(" "),
  );
  const centre = await HttpNode.start("--http-sites-metrics", "yes");
  await centre.client.must("SET", "plant7:atoll-uplink:status", "no record");
  await until(async () => (await centre.metrics())["atoll_centre_sites_complete"] === 1);
  // A node shows its box's verdict for only three seconds, so this one is told last and read first.
  await told.client.must("UPLINK", "REPORT", "state", "offline");
  await tell(told, "healthy", backup, [cause("one-box", {})]);
  for (const node of [told, ...all, durable, centre]) {
    for (const series of Object.keys(await node.metrics()))
      served.set(series.replace(/\{.*/, ""), series.match(/(?<=[{,])\w+(?==")/g) ?? []);
  }
  const uses = [
    ...rules.map(({ expr, annotations }) => `${expr} ${Object.values(annotations).join(" ")}`),
    ...targets.map(({ expr, legendFormat = "" }) => `${expr} ${legendFormat}`),
    ...grafana.templating.list.slice(1).map(({ query }) => query),
  ];
  for (const use of uses) {
    const labels = labelsIn(use);
    const names = use.match(/\b(?:(?:redis|atoll)_\w+|up(?=\{))/g) ?? [];
    const metrics = names.filter((name) => !labels.includes(name));
    expect(metrics, use).not.toBeEmpty();
    expect(
      metrics.filter((name) => !served.has(name)),
      use,
    ).toEqual([]);
    const known = ["job", "instance", ...metrics.flatMap((name) => served.get(name) ?? [])];
    expect(
      labels.filter((label) => !known.includes(label)),
      use,
    ).toEqual([]);
  }
});

testWithPrometheus(
  "Prometheus has data for each panel, no alert while all is well, and the right ones after kills",
  async () => {
    const port = freePort();
    await using _prometheus = startPrometheus(
      port,
      authority.directory,
      rulesText,
      all.map(instanceOf),
    );
    const call = async (path: string) => {
      const response = await fetch(`http://127.0.0.1:${port}/api/v1/${path}`);
      const { data, error } = await response.json();
      if (error !== undefined) throw new Error(`${decodeURIComponent(path)}: ${error}`);
      return data;
    };
    const query = async (expr: string): Promise<{ metric: Record<string, string> }[]> =>
      (await call(`query?query=${encodeURIComponent(expr)}`)).result;
    const untilNone = async (find: () => Promise<unknown[]>) => {
      let found: unknown[] = [];
      const isDone = async () => {
        found = await find();
        // Prometheus scrapes only once a second.
        if (found.length > 0) await pace(400);
        return found.length === 0;
      };
      await until(isDone, 60_000, () => `none of ${JSON.stringify(found, null, 1)}`);
    };
    const atRisk = `AtollSiteAtRisk ${instanceOf(boxed)}`;
    const untilAlerts = (...expected: string[]) =>
      untilNone(async () => {
        await tell(boxed, "at-risk");
        const firing = (await query("ALERTS")).map(
          ({ metric }) => `${metric["alertname"]} ${metric["instance"]}`,
        );
        return [...new Set(firing).symmetricDifference(new Set(expected))];
      });

    await untilNone(() =>
      query(`count(count_over_time(up[1m]) > 2) == ${all.length}`).then(
        (rows) => (rows.length === 1 ? [] : ["scrapes"]),
        (reason) => [String(reason)],
      ),
    );
    expect(await query("last_over_time(ALERTS[1h])")).toEqual([]);
    await single.client.must("CONFIG", "SET", "expected-sites", "plant8:");
    await untilNone(async () => {
      await work();
      await tell(boxed, "at-risk");
      const empty = [];
      for (const { expr } of targets) {
        const filled = expr
          .replaceAll("$job", "cache")
          .replaceAll("$instance", ".*")
          .replaceAll("$__rate_interval", "1m");
        if ((await query(filled)).length === 0) empty.push(expr);
      }
      return empty;
    });

    await single.client.must("CONFIG", "SET", "expected-sites", "");
    await untilAlerts(atRisk);

    const [primary] = cluster as [HttpNode];
    const replicaPort = /slave0:.*port=(\d+)/.exec(String(await primary.client.call("INFO")))?.[1];
    const replica = cluster.find(({ port }) => String(port) === replicaPort) as HttpNode;
    await primary.server.signal("SIGKILL");
    const down = `AtollDown ${instanceOf(primary)}`;
    await untilAlerts(atRisk, down, `AtollPrimaryWithoutReplica ${instanceOf(replica)}`);

    await replica.server.signal("SIGKILL");
    const others = cluster.filter((node) => node !== primary && node !== replica).map(instanceOf);
    await untilAlerts(
      atRisk,
      down,
      `AtollDown ${instanceOf(replica)}`,
      ...others.flatMap((each) => [`AtollClusterDown ${each}`, `AtollNotReady ${each}`]),
    );
    const health = JSON.stringify(await call("rules")).match(/(?<="health":")\w+/g);
    expect(health).toEqual(rules.map(() => "ok"));
  },
  300_000,
);
