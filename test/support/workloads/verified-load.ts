/** Writes of all types beside the faults of a soak, and the check that they have left no difference between the copies. */
import { Prng } from "../../../src/base/prng.ts";
import {
  documentCommand,
  filterCommand,
  groupCommand,
  seriesCommand,
} from "../engine/module-commands.ts";
import { until } from "../servers/server.ts";
import type { TestSite } from "../site/site.ts";
import { NodeLoops } from "./node-loops.ts";

const PAUSE_MS = 200;
const REWRITE_CHANCE = 0.002;

function plainCommand(random: Prng): string {
  const key = (type: string) => `${type}{${random.below(4)}}`;
  const item = random.below(300);
  const lifetimeMs = 1 + random.below(20_000);
  const anyKey = key(random.pick(["text", "list", "set", "zset", "hash", "hll"]));
  return random.pick([
    `SET short${item} ${item} PX ${lifetimeMs}`,
    `APPEND ${key("text")} ${item}`,
    `INCRBYFLOAT ${key("number")} 0.${item}`,
    `SETBIT ${key("bits")} ${item} ${random.below(2)}`,
    `LPUSH ${key("list")} ${item} 7`,
    `LTRIM ${key("list")} 0 ${item}`,
    `SADD ${key("set")} ${item} m${item}`,
    `SPOP ${key("set")}`,
    `ZINCRBY ${key("zset")} 0.1 ${item}`,
    `GEOADD ${key("zset")} 1.${item} 2 ${item}`,
    `HINCRBYFLOAT ${key("hash")} ${item} 0.1`,
    `HSETEX ${key("hash")} PX ${lifetimeMs} FIELDS 1 ${item} 1`,
    `PFADD ${key("hll")} ${lifetimeMs}`,
    `PFCOUNT ${key("hll")}`,
    `XADD ${key("stream")} MAXLEN ~ 20 * f ${item}`,
    "SORT set{0} ALPHA STORE sorted{0}",
    "XREADGROUP GROUP g c0 STREAMS s 0",
    random.chance(0.2) ? `PEXPIRE ${anyKey} ${lifetimeMs}` : `PERSIST ${anyKey}`,
  ]);
}

export class VerifiedLoad {
  private readonly loops: NodeLoops;

  constructor(
    private readonly site: TestSite,
    seed: number,
  ) {
    const random = new Prng(seed);
    const makers = [
      plainCommand,
      plainCommand,
      documentCommand,
      filterCommand,
      groupCommand,
      seriesCommand,
    ];
    this.loops = new NodeLoops(site, PAUSE_MS, async (node, connections) => {
      const commands = makers.map((make) =>
        make(random, Date.now()).replaceAll("series", "{series}"),
      );
      if (random.chance(REWRITE_CHANCE)) commands.push("BGREWRITEAOF");
      await connections.pipeline(
        node,
        ["READONLY", ...commands].map((text) => text.split(" ")),
      );
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.loops.stop();
  }

  verify(): Promise<void> {
    return expectEqualCopies(this.site);
  }
}

/** Throws if `atoll verify` finds a difference, or if a node's own comparison has found one before. */
export async function expectEqualCopies(site: TestSite): Promise<void> {
  let run = { code: 0, text: "" };
  // While the keeper moves a primary or a copy, some node cannot be checked.
  const isComplete = async () => {
    run = await site.running[0].run("verify");
    return run.code !== 2;
  };
  await until(isComplete, site.waitMs, () => `atoll verify\n${run.text}`);
  const logs = await Promise.all(
    site.members.map(({ box, port }) =>
      Bun.file(`${box.directory}/${port}/atoll.log`)
        .text()
        .catch(() => ""),
    ),
  );
  const alarms = logs.join("").match(/.* differs from the data on .*/g) ?? [];
  if (run.code !== 0 || alarms.length > 0 || run.text.includes("differs"))
    throw new Error([run.text, ...alarms, site.history].join("\n"));
}
