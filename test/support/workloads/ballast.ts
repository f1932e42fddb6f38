/**
 * Keeps each shard of a site nearly full while `BadDays` strikes it, with values whose types and sizes keep changing. It
 * also notices when a node refuses any client for lack of memory, although the data is below the healthy site's limit.
 *
 * The values are made with COPY from incompressible templates. They have their full size in memory, in snapshots and in
 * full synchronizations, but add only a few kilobytes a second to the replication stream. A slow link therefore still
 * carries the stream, and replicas still become lazy.
 */
import { Prng } from "../../../src/base/prng.ts";
import { infoText } from "../../../src/resp/info-fields.ts";
import { type NodeLine, parseClusterNodes } from "../../../src/resp/node-lines.ts";
import { hashSlot, keyOfPart } from "../clients/hash-slot.ts";
import type { Argument } from "../clients/resp-client.ts";
import { MIB } from "../servers/peak-memory.ts";
import { until } from "../servers/server.ts";
import { ownersOf, type TestSite } from "../site/site.ts";
import type { BoxNode, TestBox } from "../site/site-box.ts";
import type { Connections } from "./confirmed-writes.ts";
import { NodeLoops } from "./node-loops.ts";

const FULL_SHARE = 0.9;
const PAUSE_MS = 500;
/** One step adds at most this share of the limit, in at most this many keys. */
const FILLING = { share: 0.06, keys: 200 };
const CHANGING = { share: 0.005, keys: 12 };
const DELETIONS_MAX = 40;
/** A shard keeps one template for 20 steps on average. Its values then displace older ones of other sizes. */
const SWITCH_CHANCE = 0.05;
const TAGS = Array.from({ length: 48 }, (_, part) => keyOfPart(part, 48));
/** Each type has one template for each of these sizes. Its items are up to twice as large. */
const ITEM_BYTES = [200, 1500, 6000, 35_000];
const COLLECTION_BYTES = 64_000;

type Build = (key: string, items: readonly Uint8Array[]) => Argument[][];

const numbered = (items: readonly Uint8Array[]) => items.flatMap((item, at) => [at, item]);
const BUILDERS: Record<string, Build> = {
  string: (key, [item]) => [["SET", key, item]],
  list: (key, items) => [["RPUSH", key, ...items]],
  set: (key, items) => [["SADD", key, ...items]],
  hash: (key, items) => [["HSET", key, ...numbered(items)]],
  zset: (key, items) => [["ZADD", key, ...numbered(items)]],
  stream: (key, items) => items.map((item) => ["XADD", key, "*", "value", item]),
};

interface Value {
  readonly tag: string;
  readonly key: string;
  readonly bytes: number;
}

interface Shard {
  /** The `maxmemory` of its primary before the first fault. */
  readonly limitBytes: number;
  readonly random: Prng;
  readonly templates: readonly Value[];
  /** After a lost write this list is slightly wrong. That does no harm, because `used_memory` steers each step. */
  readonly copies: Value[];
  template: Value;
  usedBytes: number;
  isFilled: boolean;
}

export class Ballast {
  /** The first wrong refusal of each node. */
  readonly refusals = new Map<BoxNode, string>();
  private readonly shards: Shard[] = [];
  private readonly refusalCounts = new Map<BoxNode, number>();
  private loops: NodeLoops | undefined;
  private keyCount = 0;

  /** `isSpared` returns true for a box whose nodes must get no writes now. */
  constructor(
    private readonly site: TestSite,
    private readonly seed: number,
    private readonly isSpared = (_: TestBox): boolean => false,
  ) {}

  /** Such as "219 of 243 MB", for all shards together. */
  get fullness(): string {
    const total = (field: "usedBytes" | "limitBytes"): number =>
      Math.round(this.shards.reduce((sum, shard) => sum + shard[field], 0) / MIB);
    return `${total("usedBytes")} of ${total("limitBytes")} MB`;
  }

  /** Fills the site. The data then keeps changing until `stop`. */
  async fill(): Promise<void> {
    const { site, shards } = this;
    for (const owner of ownersOf(await site.untilHealthy())) {
      const random = new Prng(this.seed + owner.slots[0].first);
      const tags = TAGS.filter((tag) => owns(owner, tag));
      const info = String(await owner.node.must("INFO", "memory"));
      const templates = await writeTemplates(owner.node, tags, random);
      await owner.node.untilStored(site.replicasMin);
      shards.push({
        limitBytes: Number(infoText(info, "maxmemory")),
        random,
        templates,
        copies: [],
        template: random.pick(templates),
        usedBytes: 0,
        isFilled: false,
      });
    }
    this.loops = new NodeLoops(site, PAUSE_MS, (node, connections) => this.step(node, connections));
    await until(
      () => shards.every(({ isFilled }) => isFilled) || this.refusals.size > 0,
      site.waitMs,
      () => `the ballast, which has reached ${this.fullness}\n${site.history}`,
    );
  }

  async stop(): Promise<void> {
    await this.loops?.stop();
  }

  private async step(node: BoxNode, connections: Connections): Promise<void> {
    const [info, lines] =
      (await connections.pipeline(node, [
        ["INFO", "memory", "errorstats"],
        ["CLUSTER", "NODES"],
      ])) ?? [];
    if (typeof info !== "string" || typeof lines !== "string") return;
    const view = parseClusterNodes(lines);
    const own = view.find(({ flags }) => flags.includes("myself"))!;
    const primary = view.find(({ id }) => id === own.primaryId) ?? own;
    const shard = this.shards.find(({ template }) => owns(primary, template.tag));
    if (shard === undefined) return;
    this.checkRefusals(node, shard, info);
    if (primary !== own || this.isSpared(node.box)) return;
    shard.usedBytes = Number(infoText(info, "used_memory"));
    await this.change(node, shard, connections);
  }

  private checkRefusals(node: BoxNode, { limitBytes }: Shard, info: string): void {
    const count = Number(/^errorstat_OOM:count=(\d+)/m.exec(info)?.[1] ?? 0);
    const hasRefused = count > (this.refusalCounts.get(node) ?? 0);
    this.refusalCounts.set(node, count);
    const usedBytes = Number(infoText(info, "used_memory"));
    if (!hasRefused || usedBytes >= limitBytes || this.refusals.has(node)) return;
    const megabytes = (bytes: unknown): string => `${(Number(bytes) / MIB).toFixed(1)} MB`;
    this.refusals.set(
      node,
      `${node.box.name}:${node.port} replied OOM at ${new Date().toISOString()} with ${megabytes(usedBytes)} of data; ` +
        `its limit was ${megabytes(infoText(info, "maxmemory"))}, and ${megabytes(limitBytes)} in the healthy site`,
    );
  }

  /** Deletes random values, and copies templates into the room below `FULL_SHARE`. */
  private async change(node: BoxNode, shard: Shard, connections: Connections): Promise<void> {
    const { random, copies, limitBytes } = shard;
    let roomBytes = FULL_SHARE * limitBytes - shard.usedBytes;
    shard.isFilled ||= roomBytes < Math.max(MIB, CHANGING.share * limitBytes);
    const { share, keys } = shard.isFilled ? CHANGING : FILLING;
    if (random.chance(SWITCH_CHANCE)) shard.template = random.pick(shard.templates);
    let wantedBytes = 0;
    const sources: Value[] = [];
    while (sources.length < keys && wantedBytes < share * limitBytes) {
      const source = shard.isFilled ? shard.template : random.pick(shard.templates);
      sources.push(source);
      wantedBytes += source.bytes;
    }
    const deleted: Value[] = [];
    while (roomBytes < wantedBytes && deleted.length < DELETIONS_MAX && copies.length > 0) {
      const [value] = copies.splice(random.below(copies.length), 1);
      deleted.push(value);
      roomBytes += value.bytes;
    }
    while (wantedBytes > roomBytes && sources.length > 0) wantedBytes -= sources.pop()!.bytes;
    const added = sources.map((source) => ({
      ...source,
      key: `{${source.tag}}${this.keyCount++}`,
    }));
    const replies = await connections.pipeline(node, [
      ...deleted.map(({ key }) => ["DEL", key]),
      ...added.map(({ key }, at) => ["COPY", sources[at].key, key]),
    ]);
    // Every key that may exist stays in the list.
    copies.push(
      ...deleted.filter((_, at) => typeof replies?.[at] !== "number"),
      ...added.filter((_, at) => replies === undefined || replies[deleted.length + at] === 1),
    );
  }
}

function owns({ slots }: NodeLine, tag: string): boolean {
  const slot = hashSlot(tag);
  return slots.some(({ first, last }) => first <= slot && slot <= last);
}

async function writeTemplates(
  node: BoxNode,
  tags: readonly string[],
  random: Prng,
): Promise<Value[]> {
  const templates: Value[] = [];
  for (const [type, build] of Object.entries(BUILDERS)) {
    for (const size of ITEM_BYTES) {
      const tag = random.pick(tags);
      const key = `{${tag}}${type}:${size}`;
      // A string has only one item, and tiny ones would hardly change the memory.
      const itemBytes = (size + random.below(size)) * (type === "string" ? 8 : 1);
      const length = type === "string" ? 1 : Math.ceil(COLLECTION_BYTES / itemBytes);
      const items = Array.from({ length }, () => random.bytes(itemBytes));
      await node.mustAll(build(key, items));
      const bytes = Number(await node.must("MEMORY", "USAGE", key, "SAMPLES", 0));
      templates.push({ tag, key, bytes });
    }
  }
  return templates;
}
