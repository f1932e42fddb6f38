import { afterEach, expect, test } from "bun:test";
import { atollVersion } from "../../../../src/base/version.ts";
import { clockKeysOf, statusKeyOf } from "../../../../src/uplink/status.ts";
import { freePort } from "../../../support/run/ports.ts";
import { runProgram } from "../../../support/run/programs.ts";
import { atollCommand, until } from "../../../support/servers/server.ts";
import { addSiteUser, listAt, untilSite } from "../../../support/tools/site-records.ts";
import { PREFIX } from "../../../support/tools/uplink.ts";
import {
  endAll,
  lineTo,
  startPair,
  startUplink,
  untilLength,
} from "../../uplink-daemon/tool-rig.ts";

afterEach(endAll);

const sites = (...words: string[]) => runProgram([...atollCommand(), "sites", ...words]);

test("the list follows a site through a full centre, a full site, a cut line and a stop", async () => {
  const { site, centre } = await startPair();
  const { port } = centre;
  await addSiteUser(centre.call, "plant7", PREFIX);
  await site.call("XADD", "r:door", "*", "state", "open");
  const line = lineTo(port);
  const uplink = startUplink(site, line.url, "--centre-user=plant7", "--send-health");
  await untilSite(port, {
    status: "ok",
    verdict: "healthy",
    release: atollVersion,
    state: "current",
  });
  const shown = await sites(`127.0.0.1:${port}`);
  expect(shown.output).toMatch(
    /^plant7: +ok +\d+ s ago +\d+ s ago +0 +0 +healthy .*\n\n1 site: 1 ok\.\n$/m,
  );
  expect(shown.code).toBe(0);

  await centre.call("CONFIG", "SET", "maxmemory", 1);
  await site.call("XADD", "r:door", "*", "state", "shut");
  await untilSite(port, { status: "failing", reason: "centre-full", waiting: 1 });
  await site.call("CONFIG", "SET", "maxmemory", 1);
  await untilSite(port, { status: "down", causes: ["memory-full"] });
  expect(await centre.call("HGET", statusKeyOf(PREFIX), "report")).not.toMatch(
    new RegExp(`127|door|${site.port}`),
  );
  for (const end of [site, centre]) await end.call("CONFIG", "SET", "maxmemory", 0);
  await untilSite(port, { status: "ok" });

  line.isDown = true;
  line.cut();
  await uplink.untilReported({ state: "offline" });
  await site.call("XADD", "r:door", "MAXLEN", 0, "*", "state", "open");
  await centre.call("HINCRBY", statusKeyOf(PREFIX), "heard_at", -3_600_000);
  await untilSite(port, { status: "silent", verdict: null });
  line.isDown = false;
  await untilSite(port, { status: "losing", lost: 1 });

  await uplink.kill("SIGTERM");
  const { code, output } = await sites(centre.url, "--json");
  expect(JSON.parse(output)).toMatchObject({
    ok: false,
    complete: true,
    sites: [{ status: "stopped" }],
  });
  expect(code).toBe(1);
});

test("a refused record stops no data, and neither the verdict nor other sites' clocks are sent unasked", async () => {
  const { site, centre } = await startPair();
  await centre.call("SELECT", 2);
  await centre.call("SET", statusKeyOf(PREFIX), "taken");
  await site.call("XADD", clockKeysOf("r:")[0], "*", "clock", "");
  const uplink = startUplink(site, `${centre.url}/2`);
  await site.call("XADD", "r:door", "*", "state", "open");
  await until(() => /refuses the status record.*WRONGTYPE/.test(uplink.status?.reason ?? ""));
  await site.call("XADD", "r:door", "*", "state", "shut");
  await untilLength(centre, "r:door", 2, uplink);
  await centre.call("DEL", statusKeyOf(PREFIX));
  await uplink.untilReported({ state: "current", warnings: 0, keys: 1 });
  expect((await listAt(centre.port, {}, 2)).sites).toMatchObject([
    { status: "ok", text: "", verdict: null, release: null },
  ]);
  expect(await sites(centre.url)).toMatchObject({
    code: 1,
    output: "No site has reported here. Check the address and the database.\n",
  });

  await expect(centre.call("CONFIG", "SET", "expected-sites", "a*")).rejects.toThrow("prefixes");
  await centre.call("CONFIG", "SET", "expected-sites", `a: ${PREFIX}`);
  await centre.call("ACL", "SETUSER", "default", "-config");
  const expecting = await sites(`${centre.url}/2`, "--expect", "b:\nc:", "--expect", "a:");
  expect(expecting.output).toEndWith("4 sites: 3 silent, 1 ok.\n");
  expect(expecting.code).toBe(1);
  expect((await sites(centre.url, "--expect", " ")).errors).toContain("--expect needs");
  await centre.call("ACL", "SETUSER", "default", "-scan");
  expect(await centre.call("INFO", "expected-sites")).not.toContain(PREFIX);
});

test("an unreachable centre and a URL with a password are failures", async () => {
  const unreachable = await sites(`127.0.0.1:${freePort()}`);
  expect(unreachable.output).toMatch(/^Cannot read the sites on .*\nThe list is incomplete/);
  const refused = await sites("redis://me:hunter2@127.0.0.1:1");
  expect(refused.errors).toContain("give the centre's HOST:PORT");
  expect(refused.errors).not.toContain("hunter2");
  expect([unreachable.code, refused.code]).toEqual([1, 1]);
});
