/**
 * Sends random commands to one server, and compares its data with that of its replicas, or with what Atoll loads from
 * its append-only files. Replies are not compared.
 */
import { expect } from "bun:test";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { orSoak } from "../../support/run/effort.ts";
import { elapse } from "../../support/run/time.ts";
import { rewrite, withDirectory } from "../../support/servers/append-only.ts";
import { startServer, type TestServer, until } from "../../support/servers/server.ts";
import { infoFields } from "../../support/servers/shared-server.ts";
import { type Content, contentDifference, readContent } from "./content.ts";
import { generateSteps } from "./generate.ts";
import { type Dialect, followedBy, spokenBy } from "./later/dialects.ts";
import { FUTURE_MS } from "./later/streams.ts";
import { type Oracle, realOf } from "./oracles.ts";
import { segmentEnd } from "./pair.ts";
import { ask, offset } from "./replicas.ts";
import { throughScripts } from "./scripts.ts";
import { clientCount, command, encodeStep, nameOf, type Step } from "./step.ts";
import { Tolerance } from "./tolerance.ts";
import { Wire } from "./wire.ts";

type Kind = Oracle | "atoll";

/** Steps between two comparisons. Later commands would overwrite a difference. */
const ROUND_STEPS = 250;
const EPISODE_STEPS = orSoak(1000, 2000);

/**
 * These would end a connection or a replica's history, or forget the number of synchronizations. The last one would
 * give the primary's HyperLogLogs other bytes than those of its replicas.
 */
const unwanted =
  /^(?:quit|debug change-repl-id|client kill|config resetstat|config set hll-sparse-max-bytes)\b/i;

const trimWithAcked = /\bx(?:add|trim) (\S+) (?:.* )?acked\b/is;

/** A known difference: Redis passes a repeated FORCE on, which Atoll reads as a command from its own files. */
function isReadDifferently(primary: Kind, args: readonly string[]): boolean {
  return primary === "redis8" && /^xnack .* force (?:.* )?force\b/is.test(args.join(" "));
}

/** Each server forgets the message of an old entry on its own timer, so two of them differ for up to a second. */
function recordsOldMessage(args: readonly string[]): boolean {
  return nameOf(args) === "xidmprecord" && args[4]?.startsWith(FUTURE_MS) === false;
}

/** Returns whether the primary would not pass on all that the command does. Its own replicas differ, too. */
function isNotPassedOn(primary: Kind, args: readonly string[]): boolean {
  const line = args.join(" ").toLowerCase();
  // PFADD and PFMERGE may change a damaged sparse HyperLogLog before they fail.
  if (nameOf(args) === "set" && args[2]?.startsWith("HYLL\x01")) return true;
  // The key is created or grows, and then nothing is set.
  const isLater = primary === "redis8" || primary === "valkey9";
  if (isLater && /^bitfield .* overflow fail /s.test(line)) return true;
  // The threshold that replaces `~` is read before the entries are deleted.
  if (primary === "redis8" && /^x(?:add|trim) (?=.* minid ~).* (?:delref|acked)\b/s.test(line))
    return true;
  // It counts as no change if it only deletes references to entries that are gone.
  if (primary === "redis8" && /^xdelex .* delref\b/s.test(line)) return true;
  // Reading pending entries again counts as a delivery.
  const rest = args.slice(args.findIndex((arg) => /^streams$/i.test(arg)) + 1);
  return nameOf(args) === "xreadgroup" && rest.slice(rest.length / 2).some((id) => id !== ">");
}

/** The later servers do not pass on every consumer that has got no entry. Returns commands that create it before. */
function createConsumers(args: readonly string[]): string[][] {
  const words = args.map((arg) => arg.toLowerCase());
  const create = (key = "", [group = "", consumer = ""]): string[] => [
    "XGROUP",
    "CREATECONSUMER",
    key,
    group,
    consumer,
  ];
  if (words[0] === "xclaim" || words[0] === "xautoclaim") return [create(args[1], args.slice(2))];
  if (words[0] !== "xreadgroup") return [];
  const rest = args.slice(words.indexOf("streams") + 1);
  return rest
    .slice(0, rest.length / 2)
    .map((key) => create(key, args.slice(words.indexOf("group") + 1)));
}

function start(kind: Kind, args: readonly string[], directory?: string): Promise<TestServer> {
  return startServer({
    real: realOf(kind),
    args: [
      "--enable-debug-command",
      "yes",
      "--save",
      "",
      "--proto-max-bulk-len",
      "1mb",
      "--repl-diskless-sync-delay",
      "0",
      ...args,
    ],
    ...(directory === undefined ? {} : { directory }),
  });
}

/** The first replica gets all commands. The second one starts from a snapshot of their results. */
export async function replicasFollow(
  kind: Kind,
  follower: Kind,
  seed: number,
  steps: number,
): Promise<void> {
  const primary = await Followed.start(kind, follower);
  try {
    await primary.addReplica();
    expect(await primary.run(seed, steps)).toBeUndefined();
    expect(await primary.fullSynchronizations()).toBe(1);
    await primary.addReplica();
    expect(await primary.replicasDifference()).toBeUndefined();
  } finally {
    await primary.stop();
  }
}

export class Followed {
  private readonly wires: Wire[] = [];
  private readonly replicas: { server: TestServer; wire: Wire }[] = [];
  private readonly dialect: Dialect | undefined;
  private readonly tolerance: Tolerance;
  private keysTrimmedAcked = new Set<string>();

  private constructor(
    private readonly primary: TestServer,
    private readonly reader: Wire,
    private readonly kinds: readonly [primary: Kind, follower: Kind],
  ) {
    const [kind, follower] = kinds;
    const oracle = kind === "atoll" ? follower : kind;
    if (oracle === "atoll") throw new Error("one of the servers must be a real one");
    this.dialect = kind === "atoll" ? followedBy(oracle) : spokenBy(oracle);
    this.tolerance = new Tolerance(oracle);
  }

  static async start(kind: Kind, follower: Kind, args: readonly string[] = []): Promise<Followed> {
    const primary = await start(kind, args);
    return new Followed(primary, await Wire.open(primary.port), [kind, follower]);
  }

  /** Starts a replica, and waits for its full synchronization. */
  async addReplica(): Promise<void> {
    const server = await start(this.kinds[1], [
      "--replicaof",
      "127.0.0.1",
      `${this.primary.port}`,
      "--propagation-error-behavior",
      "panic",
    ]);
    const wire = await Wire.open(server.port);
    this.replicas.push({ server, wire });
    await until(
      async () => (await offset(wire, "slave_repl_offset")) !== "not linked",
      20_000,
      () => server.log,
    );
  }

  async fullSynchronizations(): Promise<number> {
    return Number(infoFields(String(await ask(this.reader, "INFO", "stats"))).get("sync_full"));
  }

  /** Returns the steps of a seed. Scripts call many commands of every second one. */
  stepsOf(seed: number, count: number): Step[] {
    const all = generateSteps(seed, { count, protocol: 2, cluster: false, later: this.dialect });
    const isLater = this.kinds[0] === "redis8" || this.kinds[0] === "valkey9";
    const wanted = all.filter(
      (step) =>
        !(
          "args" in step &&
          (unwanted.test(step.args.join(" ")) ||
            recordsOldMessage(step.args) ||
            isNotPassedOn(this.kinds[0], step.args) ||
            isReadDifferently(this.kinds[0], step.args))
        ),
    );
    const steps = wanted.flatMap((step) =>
      isLater && step.kind === "command"
        ? [...createConsumers(step.args).map((args) => command(step.client, ...args)), step]
        : [step],
    );
    return this.tolerance.comparable(seed % 2 === 0 ? steps : throughScripts(seed, steps));
  }

  /** Runs episodes with consecutive seeds. Returns the first difference of a replica. */
  async run(firstSeed: number, count: number): Promise<string | undefined> {
    for (let done = 0, seed = firstSeed; done < count; done += EPISODE_STEPS, seed++) {
      const steps = this.stepsOf(seed, Math.min(EPISODE_STEPS, count - done));
      await this.reconnect();
      for (let at = 0, end = 0; at < steps.length; at = end) {
        end = at + ROUND_STEPS;
        // Something expires during the pause. It must not do so between reading the primary and the replica.
        if (steps[end]?.kind === "sleep") end++;
        await this.send(steps.slice(at, end));
        const difference = await this.replicasDifference();
        if (difference !== undefined) return `seed ${seed}, after step ${at}: ${difference}`;
      }
    }
    return undefined;
  }

  async send(steps: readonly Step[]): Promise<void> {
    for (let at = 0; at < steps.length; at = segmentEnd(steps, at)) {
      const step = steps[at] as Step;
      if (step.kind === "sleep") await elapse(step.ms);
      if (!("client" in step)) continue;
      const batch = steps
        .slice(at, segmentEnd(steps, at))
        .filter((each) => each.kind === "command");
      for (const { args } of batch) {
        const key = trimWithAcked.exec(args.join(" "))?.[1];
        if (key !== undefined) this.keysTrimmedAcked.add(key);
      }
      const wire = this.wires[step.client] as Wire;
      wire.send(Buffer.concat(batch.map(({ args }) => encodeStep(args))));
      const replies = await wire.replies(batch.length);
      if (replies.length < batch.length) throw new Error(`no reply:\n${this.primary.log}`);
    }
  }

  async replicasDifference(): Promise<string | undefined> {
    if (this.replicas.length === 0) return undefined;
    const content = await readContent(this.reader);
    for (const { server, wire } of this.replicas) {
      const hasEnded = async (): Promise<boolean> =>
        wire.closed ||
        (await offset(this.reader, "master_repl_offset")) ===
          (await offset(wire, "slave_repl_offset"));
      await until(hasEnded, 20_000, () => `the replica:\n${server.log}`);
      if (wire.closed) return `the replica has ended:\n${server.log.slice(0, 6000)}`;
      const difference = this.difference(content, await readContent(wire));
      if (difference !== undefined) return difference;
    }
    return undefined;
  }

  async rewrite(preamble: string): Promise<void> {
    const client = await this.primary.connect();
    await client.must("CONFIG", "SET", "aof-use-rdb-preamble", preamble);
    await rewrite(client);
    if (preamble === "no") {
      // Every server loses a pending entry whose stream entry is deleted when it loads these commands. Atoll then
      // creates no consumer for it (docs/contributing/redis-differences.md). So the files are written again without such entries.
      await client.must("DEBUG", "LOADAOF");
      await rewrite(client);
    }
    client.close();
  }

  /** Starts the follower on a copy of the append-only folder. Returns how its data differs. */
  async filesDifference(): Promise<string | undefined> {
    const content = await readContent(this.reader);
    let difference: string | undefined;
    await withDirectory(async (directory) => {
      const [from, to] = [this.primary.directory, directory].map((path) =>
        join(path, "appendonlydir"),
      );
      cpSync(from as string, to as string, { recursive: true });
      const server = await start(this.kinds[1], ["--appendonly", "yes"], directory);
      const wire = await Wire.open(server.port);
      try {
        difference = this.difference(content, await readContent(wire));
      } finally {
        wire.close();
        await server.stop();
      }
    });
    return difference;
  }

  async stop(): Promise<void> {
    for (const wire of [this.reader, ...this.wires, ...this.replicas.map(({ wire }) => wire)])
      wire.close();
    await Promise.all(this.replicas.map(({ server }) => server.stop()));
    await this.primary.stop();
  }

  private difference(primary: Content, follower: Content): string | undefined {
    // Atoll passes a trim with ACKED on as XDEL, and a real server cannot set the mark of that deletion back to 0-0.
    const excusedKeys = new Set<string>();
    const isKeptMark = (fact: string): boolean => {
      const key = / "(.*)" max-deleted-entry-id$/.exec(fact)?.[1] ?? "";
      if (this.kinds[0] !== "atoll" || !this.keysTrimmedAcked.has(key)) return false;
      excusedKeys.add(key);
      return primary.get(fact) === '"0-0"' && follower.has(fact);
    };
    // Atoll's clock can be up to a millisecond ahead, and a replica takes a delivery in its future as happening now.
    const isClamped = (fact: string): boolean =>
      this.kinds[0] === "atoll" &&
      fact.endsWith(" delivered") &&
      primary.get(fact) - follower.get(fact) === 1;
    // Each server counts the messages of producers for itself.
    const texts = contentDifference(
      [primary, follower],
      0,
      (fact) =>
        / iids-(?:added|duplicates)$/.test(fact) ||
        isKeptMark(fact) ||
        isClamped(fact) ||
        this.tolerance.leavesOut(fact),
    );
    this.keysTrimmedAcked = excusedKeys;
    return (
      texts &&
      `\n${this.kinds[0]}: ${texts[0].slice(0, 2000)}\n${this.kinds[1]}: ${texts[1].slice(0, 2000)}`
    );
  }

  async reconnect(): Promise<void> {
    for (let client = 0; client < clientCount; client++) {
      this.wires[client]?.close();
      this.wires[client] = await Wire.open(this.primary.port);
    }
  }
}
