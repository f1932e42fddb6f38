/**
 * Many sites send to one centre, and some get into trouble. `atoll sites` must name exactly those. So must the dashboard and
 * the alerts, if the centre is Atoll. Each site has its own uplink, line and user; sites with the same trouble share a server.
 */
import { afterEach, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { rulesText } from "../../build/monitoring/support.ts";
import { End, endAll, ends, lineTo } from "../../src/uplink-daemon/tool-rig.ts";
import { TestBrowser } from "../../support/dashboard/browser.ts";
import { dashboardArgs } from "../../support/dashboard/dashboard.ts";
import { otherKernel } from "../../support/faults/other-kernel.ts";
import { orSoak } from "../../support/run/effort.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { describeWith } from "../../support/run/needs.ts";
import { freePort } from "../../support/run/ports.ts";
import { runProgram } from "../../support/run/programs.ts";
import { pace } from "../../support/run/time.ts";
import { testWithLater } from "../../support/servers/later-servers.ts";
import { atollCommand, until } from "../../support/servers/server.ts";
import { startPrometheus } from "../../support/tools/prometheus.ts";
import { TestUplink } from "../../support/tools/uplink.ts";

afterEach(endAll);

/** `status` is that during the trouble. A clock at 1970 is a lasting warning, and must not hide worse trouble. */
const kinds = [
  { name: "cut", count: 3, server: "usual", status: "silent" },
  { name: "epoch-cut", count: 1, server: "epoch", status: "silent" },
  { name: "full", count: 2, server: "full", status: "down" },
  { name: "risky", count: 3, server: "risky", status: "at-risk" },
  { name: "slow", count: 1, server: "usual", status: "behind" },
  { name: "epoch", count: 2, server: "epoch", status: "warning" },
  { name: "well", count: 8, server: "usual", status: "ok" },
];
const plans = kinds.flatMap((kind) =>
  Array.from({ length: orSoak(1, kind.count) }, (_, at) => ({
    ...kind,
    prefix: `${kind.name}${at}:`,
  })),
);

const badges = {
  silent: "Silent",
  down: "Down",
  "at-risk": "At risk",
  behind: "Behind",
  losing: "Losing data",
  warning: "Warning",
  ok: "OK",
};
const alerts = {
  silent: "Silent",
  down: "Down",
  "at-risk": "AtRisk",
  behind: "Behind",
  losing: "LostData",
  warning: "Warns",
};

/** The fewest rights with which an uplink can send. */
const rights =
  "+eval +evalsha +exists +hget +hgetall +hset +hdel +xadd +xinfo +xrange +ping +select +cluster|slots +client|setname";

type Rows = { prefix: string; status: string }[];

/** One way to look at the sites, and the lines that it must show for these rows. */
interface Observer {
  poll(): Promise<string[]>;
  linesOf(rows: Rows): string[];
}

function commandLine(centre: End): Observer {
  const lines = (rows: Rows, code) => [
    ...rows.map((row) => `${row.prefix} ${row.status}`),
    `exit code ${code}`,
  ];
  return {
    async poll() {
      const { output, code } = await runProgram([
        ...atollCommand(),
        "sites",
        `127.0.0.1:${centre.port}`,
        "--json",
      ]);
      const { sites, gaps } = JSON.parse(output);
      return [...lines(sites, code), ...gaps];
    },
    linesOf: (rows) => lines(rows, rows.every(({ status }) => status === "ok") ? 0 : 1),
  };
}

async function dashboard(httpPort: number): Promise<Observer> {
  const browser = await TestBrowser.start();
  ends.push(() => browser.stop());
  const { page, faults } = await browser.open(httpPort, { at: "#/sites" });
  const texts = page.locator(".notice, .sites-row :is(.badge, a)");
  return {
    poll: async () => [...(await texts.allTextContents()), ...faults],
    linesOf: (rows) => rows.flatMap(({ prefix, status }) => [badges[status], prefix]),
  };
}

function alertRules(centre: End, httpPort: number): Observer {
  const port = freePort();
  const prometheus = startPrometheus(port, centre.directory, rulesText, [`127.0.0.1:${httpPort}`]);
  ends.push(() => prometheus[Symbol.asyncDispose]());
  // The count shows that no alert is missing merely because the scrape has failed.
  const query = 'ALERTS{alertname=~"AtollCentre.*",alertstate="firing"} or sum(atoll_centre_sites)';
  const lineOf = ({ metric, value }) =>
    metric.alertname ? `${metric.prefix} ${metric.alertname}` : `${value[1]} sites`;
  return {
    poll: () =>
      fetch(`http://127.0.0.1:${port}/api/v1/query?query=${encodeURIComponent(query)}`)
        .then(async (response) => (await response.json()).data.result.map(lineOf).sort())
        .catch((reason) => [String(reason)]),
    linesOf: (rows) =>
      rows
        .filter(({ status }) => status !== "ok")
        .map(({ prefix, status }) => `${prefix} AtollCentreSite${alerts[status]}`)
        .concat(`${rows.length} sites`)
        .sort(),
  };
}

async function untilShown(observers: Observer[], rows: Rows) {
  for (const observer of observers) {
    const expected = observer.linesOf(rows);
    let seen: string[] = [];
    const isShown = async () => {
      await pace(seen.length === 0 ? 500 : 1500);
      seen = await observer.poll();
      return Bun.deepEquals(seen, expected);
    };
    await until(isShown, 90_000, () => `${expected.join(", ")}\ninstead of ${seen.join(", ")}`);
  }
}

async function startSites(centre: End) {
  const CLOCK_OFFSET = join(centre.directory, "clock");
  writeFileSync(CLOCK_OFFSET, BigInt64Array.of(BigInt(60_000 - Date.now())));
  const wrongClock = { ...otherKernel("wrong-clock"), CLOCK_OFFSET };
  const passwordFile = join(centre.directory, "password");
  writeFileSync(passwordFile, "secret", { mode: 0o600 });
  const servers = {
    usual: await new End().start(),
    full: await new End().start(),
    risky: await new End().start(),
    epoch: await new End({ env: wrongClock }).start(),
  };
  const start = async (plan) => {
    const { prefix } = plan;
    const server = servers[plan.server];
    const line = lineTo(centre.port);
    const key = `readings-${prefix}`;
    await centre.call(
      "ACL",
      "SETUSER",
      prefix,
      "on",
      ">secret",
      `~${prefix}*`,
      ...rights.split(" "),
    );
    await server.call("XADD", key, "*", "value", 1);
    // Every TestUplink also has the pattern r:*, which must match something.
    await server.call("XADD", "r:shared", "*", "value", 1);
    const args =
      `--prefix ${prefix} --keys ${key} --send-health --interval ${scaled(1000)}ms --timeout ${scaled(1000)}ms`.split(
        " ",
      );
    args.push("--centre-user", prefix, "--centre-password-file", passwordFile);
    let uplink: TestUplink | undefined;
    const restart = async (...more: string[]) => {
      await uplink?.kill();
      uplink = new TestUplink(
        server.port,
        line.url,
        [...args, ...more],
        plan.server === "epoch" ? wrongClock : {},
      );
    };
    ends.push(() => uplink?.kill());
    await restart();
    return { ...plan, server, line, key, restart };
  };
  return { servers, sites: await Promise.all(plans.map(start)) };
}

async function goThroughTrouble(centre: End, startObservers: () => Promise<Observer[]>) {
  const { servers, sites } = await startSites(centre);
  const rowsOf = (status: string, isEpoch: boolean) =>
    plans
      .filter(({ server }) => (server === "epoch") === isEpoch)
      .map(({ prefix }) => prefix)
      .sort()
      .map((prefix) => ({ prefix, status }));
  const atRest = [...rowsOf("warning", true), ...rowsOf("ok", false)];
  await untilShown([commandLine(centre)], atRest);
  const observers = [commandLine(centre), ...(await startObservers())];
  await untilShown(observers, atRest);
  const [[id]] = await centre.call("XRANGE", "epoch0:readings-epoch0:", "-", "+");
  expect(new Date(Number.parseInt(id, 10)).getUTCFullYear()).toBe(1970);

  const cutOff = sites.filter(({ status }) => status === "silent");
  for (const { line } of cutOff) {
    line.isDown = true;
    line.cut();
  }
  await fillMemory(servers.full, 1.05);
  await fillMemory(servers.risky, 0.94);
  const slow = sites.find(({ status }) => status === "behind");
  await slow.restart("--rate", "8kb");
  const entry = ["XADD", slow.key, "*", "value", "x".repeat(1000)];
  await slow.server.client.pipeline(Array(1600).fill(entry));
  await untilShown(observers, plans);

  for (const { line } of cutOff) line.isDown = false;
  for (const server of [servers.full, servers.risky]) await server.call("DEL", "ballast");
  await slow.restart();
  await untilShown(observers, atRest);

  // A loss stays on the list for a day, so it comes last.
  await slow.server.call("XADD", slow.key, "MAXLEN", 0, "*", "value", "trimmed unsent");
  await slow.server.call("XADD", slow.key, "*", "value", 2);
  const others = atRest.filter(({ prefix }) => prefix !== slow.prefix);
  await untilShown(observers, [{ prefix: slow.prefix, status: "losing" }, ...others]);
}

/** Makes the server use this share of its `maxmemory`, until the key `ballast` is deleted. */
async function fillMemory(server: End, share: number) {
  await server.call("SETRANGE", "ballast", 30_000_000, "x");
  const usedBytes = Number(/used_memory:(\d+)/.exec(await server.call("INFO", "memory"))[1]);
  await server.call("CONFIG", "SET", "maxmemory", Math.round(usedBytes / share));
}

describeWith({ programs: ["cc"] }, `${plans.length} sites with Valkey as their centre`, () => {
  testWithLater(
    ["valkey9"],
    "the list names exactly those in trouble, and recovers",
    async () => {
      await goThroughTrouble(await new End({ real: "valkey9" }).start(), async () => []);
    },
    600_000,
  );
});

describeWith(
  { programs: ["cc", "chromium", "prometheus"] },
  `${plans.length} sites with Atoll as their centre`,
  () => {
    test("the list, the dashboard and the alerts name exactly those in trouble, and recover", async () => {
      const httpPort = freePort();
      const args = ["--save", "", "--http-sites-metrics", "yes", ...dashboardArgs(httpPort)];
      const centre = await new End({ args }).start();
      await goThroughTrouble(centre, async () => [
        alertRules(centre, httpPort),
        await dashboard(httpPort),
      ]);
    }, 600_000);
  },
);
