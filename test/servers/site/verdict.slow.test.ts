/** Every display of a real site shows the same verdict, also while that verdict changes. */
import { expect, test } from "bun:test";
import { headlineOf, judge } from "../../../src/deployment/judge.ts";
import { infoText } from "../../../src/resp/info-fields.ts";
import { judgeOwnSite } from "../../../src/uplink-daemon/health-watch.ts";
import { DashboardClient } from "../../support/dashboard/dashboard.ts";
import { statusOf } from "../../support/health/operator.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { freePorts } from "../../support/run/ports.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";

const levelIn = (text) => /(healthy|at.risk|down)/.exec(text)?.[1].replace(" ", "-");
const lastLine = ({ text }) => text.trimEnd().split("\n").at(-1);

/** Returns a function for each display, which reads the verdict at this node or its box. */
async function displaysOf(node, httpPort) {
  const { box, address, clientsPassword: password } = node;
  const access = { password, timeoutMs: scaled(1000) };
  const toNode = (request) => fetch(request.url.replace("127.0.0.1", node.host), request);
  const page = await new DashboardClient(httpPort, {}, toNode).logIn("default", password);
  const authorization = `Basic ${btoa(`default:${password}`)}`;
  const byAddress = ["status", address, "-a", password, "--timeout", `${access.timeoutMs}ms`];
  const ofTool = async (...words) => {
    const { code, text } = await box.run(...words, "--strict");
    const level = words.includes("--json") ? JSON.parse(text).verdict : levelIn(lastLine({ text }));
    expect(code === 0, text).toBe(level === "healthy");
    return level;
  };
  return {
    info: async () => infoText(String(await node.must("INFO", "cluster")), "cluster_site_health"),
    metrics: async () => {
      const url = `http://${node.host}:${httpPort}/metrics`;
      const text = await (await fetch(url, { headers: { authorization } })).text();
      return /^atoll_site_health\{\w+="(.*)"\} 1$/m.exec(text)?.[1];
    },
    dashboard: async () => {
      const fleet = await page.call("site", null);
      return levelIn(headlineOf(fleet, judge(fleet).findings).text);
    },
    uplink: async () =>
      (await judgeOwnSite({ openPeers: [{ address: node }] }, () => access)).verdict,
    tunnel: async () => (await statusOf(node, { ...access, isTunnel: true })).verdict,
    address: () => ofTool(...byAddress),
    addressJson: () => ofTool(...byAddress, "--json"),
    directory: () => ofTool("status"),
    directoryJson: () => ofTool("status", "--json"),
    recover: async () => levelIn((await box.run("recover", "--dry-run")).text),
  };
}

test(
  "all displays agree, whatever the tools can see of the nodes",
  async () => {
    await using site = await TestSite.create({ args: ["--durable"], nodeTimeoutMs: scaled(5000) });
    const httpPort = site.network ? 9121 : freePorts(20);
    const http = ["--http-port", `${httpPort}`, "--http-dashboard", "yes"];
    for (const box of site.boxes) box.args.push("--", ...http, "--http-bind", box.host);
    await site.found();
    const { node } = ownersOf(await site.untilHealthy())[0];
    const [second, third] = site.boxes.filter((box) => box !== node.box);
    const displays = await displaysOf(node, httpPort);

    async function expectEverywhere(level, ...skipped) {
      let shown = {};
      const names = Object.keys(displays).filter((name) => !skipped.includes(name));
      await until(
        async () => {
          const before = await displays.info();
          const levels = await Promise.all(names.map((name) => displays[name]()));
          shown = Object.fromEntries(names.map((name, at) => [name, levels[at]]));
          // No display may run ahead of the node. The dashboard may lag, because it keeps its census for a moment.
          if (before === (await displays.info())) expect(shown.address).toBe(before);
          return levels.every((each) => each === level);
        },
        60_000,
        () => `${level} everywhere, not ${JSON.stringify(shown)}`,
      );
    }

    await expectEverywhere("healthy");

    // The nodes of two boxes outlive their processes, and still confirm writes.
    await Promise.all([second.killAlone(), third.killAlone()]);
    await expectEverywhere("at-risk", "recover");
    await node.must("SET", "key", "confirmed");

    // The primary is idle when it loses both copies.
    await Promise.all([second.losePower(), third.losePower()]);
    await expectEverywhere("down", "recover");
    for (const box of [second, third]) box.start();
    await site.untilHealthy();

    // Without its box, the node first stops vouching for the site, and then reports the outage by itself.
    await Promise.all(site.boxes.map((box) => box.killAlone()));
    await expectEverywhere("at-risk", "recover");
    await Promise.all([second.losePower(), third.losePower()]);
    await expectEverywhere("down", "recover");
    expect(String(await node.must("INFO", "cluster"))).toContain("boxes-absent");
  },
  SITE_TIMEOUT_MS,
);
