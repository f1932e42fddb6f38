/** Records the folders of the boxes of several sites, with their secrets. */
import { join } from "node:path";
import { until } from "../../../support/servers/server.ts";
import { untilAccepted } from "../../../support/site/advice.ts";
import { ownersOf, TestSite } from "../../../support/site/site.ts";
import { boxesOf, termOf } from "../boxes.ts";
import { fill, fillShard } from "./data.ts";
import { executable, folders } from "./release.ts";

const SETTINGS = "maxmemory-policy allkeys-lru\nuser shop on >secret ~{a}* +@read\n";

/** Disposing of it removes their folders. */
export const sites = new AsyncDisposableStack();

export async function recordSites() {
  // The tests replace these addresses and ports by their own.
  process.env["ATOLL_LOOPBACK"] = "1";
  return {
    encrypted: await recordSite("encrypted", [], fillShards),
    durable: await recordSite("durable", ["--durable"], fillAroundFailover),
    reshaped: await recordSite("reshaped", [], reshapeAndSetAside),
    small: await recordSmallSite(),
  };
}

async function recordSite(name: string, args: string[], write: (site: TestSite) => Promise<void>) {
  const site = await TestSite.create({ executable, args, nodeTimeoutMs: "default" });
  sites.use(site);
  await site.found();
  const shared = await share(site);
  await write(site);
  await site.untilCopied();
  const boxes = await boxesOf(site);
  const term = await termOf(site);
  // No replica may take over during the stop, or the files would not have the reported roles.
  for (const node of site.members)
    await node.must("CONFIG", "SET", "shutdown-on-sigterm", "default");
  await Promise.all(site.boxes.map((box) => box.must("down")));
  return { ...keepFolders(name, site), args, shared, term, boxes };
}

/** The box is killed, so its append-only file still ends in reserved space. */
async function recordSmallSite() {
  const site = await TestSite.create({ executable, boxes: 1, nodeTimeoutMs: "default" });
  sites.use(site);
  const box = site.box(0);
  box.start();
  await untilAccepted(box, "found");
  const shared = await share(site);
  await fill(box.nodes[0], "a");
  await box.nodes[0].must("WAITAOF", 1, 0, 0);
  const boxes = await boxesOf(site);
  await box.kill();
  return { ...keepFolders("small", site), args: [], shared, boxes };
}

function keepFolders(name: string, site: TestSite) {
  for (const [at, box] of site.boxes.entries()) folders[`${name}-${at}`] = box.setup.home;
  return { port: site.port, hosts: site.boxes.map(({ host }) => host) };
}

/** The primary confirms a write that no replica gets, and sets it aside when it returns after a failover. */
async function reshapeAndSetAside(site: TestSite): Promise<void> {
  await fillShards(site);
  await untilAccepted(site.box(0), "reshape", "--shards", "1", "--yes");
  const { node } = ownersOf(await site.untilHealthy())[0]!;
  await node.must("WAITAOF", 1, 2, 0);
  const others = site.boxes.filter((box) => box !== node.box);
  for (const box of others) box.suspend();
  await node.mustAll([
    ["SET", "given-up", "value"],
    ["WAITAOF", 1, 0, 0],
  ]);
  await Promise.all(site.boxes.map((box) => box.kill()));
  for (const box of others) box.start();
  await site.untilServed();
  node.box.start();
  await site.untilHealthy();
  await until(async () => (await node.box.must("status")).includes("set-aside"), site.waitMs);
}

/** Returns the shared text. */
async function share(site: TestSite): Promise<string> {
  const file = join(site.directory, "shared.conf");
  await Bun.write(file, SETTINGS);
  await site.box(0).must("config", "apply", file);
  return site.box(0).must("config", "show");
}

async function fillShards(site: TestSite): Promise<void> {
  for (const { node } of ownersOf(await site.untilHealthy())) await fillShard(node);
}

async function fillAroundFailover(site: TestSite): Promise<void> {
  const old = ownersOf(await site.untilHealthy())[0]!.node;
  const next = site.members.find((node) => node !== old)!;
  await fill(old, "a");
  await next.must("CLUSTER", "FAILOVER");
  await site.until((states) => (ownersOf(states)[0]?.node === next ? undefined : "no failover"));
  await site.untilHealthy();
  await fill(next, "b");
  await next.must("WAIT", 2, 0);
}
