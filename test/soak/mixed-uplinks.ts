/**
 * Runs an uplink, its site, its centre and `atoll sites` in every mix of two releases: `mixed-uplinks.ts OLD NEW`, with
 * the paths of both executables. All users have exactly the rights that the manual of 0.5.0 grants.
 */
import { deepStrictEqual } from "node:assert";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { readUplinkInfo } from "../../src/resp/uplink-info.ts";
import { freePort } from "../support/run/ports.ts";
import { pace } from "../support/run/time.ts";
import { startServer, until } from "../support/servers/server.ts";
import { type Call, entriesOf, PREFIX, samplesOf } from "../support/tools/uplink.ts";
import { optionalRights, releasedRights } from "../support/tools/uplink-rights.ts";

const executables = { old: resolve(process.argv[2]), new: resolve(process.argv[3]) };
type Release = keyof typeof executables;
const releases: readonly Release[] = ["old", "new"];
const env = { ...process.env, REDISCLI_AUTH: "secret", ATOLL_UPLINK_PASSWORD: "secret" };

async function start(stack: AsyncDisposableStack, release: Release, users: readonly string[]) {
  const port = freePort();
  const directory = mkdtempSync(join(tmpdir(), "atoll-mixed-"));
  stack.defer(() => rmSync(directory, { recursive: true, force: true }));
  const command = [executables[release], "server", "--port", `${port}`, "--dir", directory];
  command.push("--appendonly", "yes");
  const server = stack.adopt(await startServer({ command, port, directory }), (it) => it.stop());
  const client = stack.adopt(await server.connect(), (it) => it.close());
  const call: Call = (...words) => client.must(...words);
  for (const user of users) await call("ACL", "SETUSER", ...user.split(" "), "on", ">secret");
  return { address: `127.0.0.1:${port}`, call };
}

async function untilEqual(read: () => Promise<unknown>, expected: unknown) {
  let found: unknown;
  const holds = async () => {
    await pace(200);
    found = await read();
    return Bun.deepEquals(found, expected);
  };
  await until(holds, 40_000, () => JSON.stringify({ found, expected }));
}

async function readList(release: Release, address: string) {
  const command = [executables[release], "sites", address, "--user", "reader", "--json"];
  const { complete, sites } = await new Response(Bun.spawn(command, { env }).stdout).json();
  return { complete, sites: sites.map(({ status, lost, waiting }) => ({ status, lost, waiting })) };
}

/** Returns the state that the uplink has reported to the site's node. */
async function readState(call: Call) {
  return readUplinkInfo(String(await call("INFO", "uplink")))?.state;
}

/** The uplink is upgraded and then downgraded, so each release continues from the other's bookkeeping. */
async function runMix(siteRelease: Release, centreRelease: Release, hasOutbox: boolean) {
  await using stack = new AsyncDisposableStack();
  const site = await start(stack, siteRelease, [
    `uplink ~r:* ${releasedRights.site} ${optionalRights.site}`,
  ]);
  const centre = await start(stack, centreRelease, [
    `plant7 ~${PREFIX}* ${releasedRights.centre} ${optionalRights.centre}`,
    `reader ${releasedRights.reader}`,
  ]);
  const args = [
    `uplink ${site.address} redis://${centre.address} --keys r:* --prefix ${PREFIX}`,
    "--user uplink --centre-user plant7 --interval 100ms --timeout 2s",
    hasOutbox ? "--outbox --outbox-groups 0" : "--centre-maxlen 1000 --centre-retention 365d",
  ].flatMap((line) => line.split(" "));
  const entries = [];
  const firstMs = Date.now() - 1000;
  for (const release of ["old", "new", "old"] as const) {
    for (let count = 0; count < 50; count++) {
      entries.push([await site.call("XADD", "r:stream", "*", "n", count), `n ${count}`]);
      await site.call("TS.ADD", "r:series", firstMs + entries.length, count);
    }
    await using _uplink = Bun.spawn([executables[release], ...args], { env, stderr: "ignore" });
    await untilEqual(() => entriesOf(centre.call, `${PREFIX}r:stream`), entries);
    await untilEqual(
      () => samplesOf(centre.call, `${PREFIX}r:series`),
      await samplesOf(site.call, "r:series"),
    );
    await untilEqual(() => readState(site.call), "current");
    await untilEqual(() => site.call("XLEN", "r:stream"), hasOutbox ? 0 : entries.length);
    deepStrictEqual((await site.call("XINFO", "GROUPS", "r:stream")).length, hasOutbox ? 1 : 0);
    const list = { complete: true, sites: [{ status: "ok", lost: 0, waiting: 0 }] };
    for (const reader of releases) await untilEqual(() => readList(reader, centre.address), list);
    console.log(
      `${siteRelease} site, ${centreRelease} centre, ${release} uplink with ${hasOutbox ? "an outbox" : "limits"}: both readers say ok`,
    );
  }
}

for (const site of releases)
  for (const centre of releases)
    for (const hasOutbox of [false, true]) await runMix(site, centre, hasOutbox);
