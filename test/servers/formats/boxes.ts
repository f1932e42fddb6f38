/** Reads all that the boxes of a running site store. */
import { join } from "node:path";
import { infoNumber, infoText } from "../../../src/resp/info-fields.ts";
import { ownersOf, type TestSite } from "../../support/site/site.ts";
import type { BoxNode, TestBox } from "../../support/site/site-box.ts";
import { nodeOf } from "./contents.ts";

export function boxesOf(site: TestSite) {
  return Promise.all(site.boxes.map(boxOf));
}

async function boxOf(box: TestBox) {
  const { record } = await Bun.file(join(box.directory, "atoll-box.json")).json();
  const nodes = await Promise.all(box.nodes.map(nodeWithSettingsOf));
  return { id: record.id, siteId: record.site.id, nodes };
}

async function nodeWithSettingsOf(node: BoxNode) {
  const info = `${await node.must("INFO", "cluster")}`;
  const users = (await node.must("ACL", "LIST")) as string[];
  return {
    ...(await nodeOf(node)),
    policy: await node.must("CONFIG", "GET", "maxmemory-policy"),
    user: users.find((line) => line.startsWith("user shop ")),
    durableMembers: infoText(info, "cluster_durable_members")?.split(" ").sort(),
  };
}

/** Returns undefined for a site that is not durable. */
export async function termOf(site: TestSite): Promise<number | undefined> {
  const { node } = ownersOf(await site.poll())[0]!;
  return infoNumber(`${await node.must("INFO", "cluster")}`, "cluster_durable_term");
}
