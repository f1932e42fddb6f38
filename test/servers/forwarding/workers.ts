/**
 * Clients of the plain ports that check each reply while their cluster changes: see `upheaval.ts`. They know nothing of
 * slots. When their connection ends, they connect to any node and repeat nothing.
 */
import type { Prng } from "../../../src/base/prng.ts";
import {
  type Argument,
  encodeCommands,
  type Reply,
  ReplyError,
  RespClient,
} from "../../support/clients/resp-client.ts";
import type { PlainCluster } from "../../support/plain/plain.ts";
import { orSoak } from "../../support/run/effort.ts";
import { pace, within } from "../../support/run/time.ts";

const REPLY_WITHIN_MS = 60_000;
/** After so many writes, a writer takes new keys. So keys are also created in slots that move. */
const WRITES_PER_TRACK = 1000;

/** The workers' keys have these hash tags, and their slots are those that move. */
export const tags: readonly string[] = Array.from({ length: 12 }, (_, at) => `{tag${at}}`);

/** What the workers share with the test. */
export class Scene {
  /** Changes when a primary is lost, and when it is replaced. While it stays the same, no confirmed write may be lost. */
  killMark = 0;
  isOver = false;
  readonly faults: string[] = [];
  /** Those that get no more writes, until the test has checked them. */
  readonly tracks: Track[] = [];
  /** For each connection that has ended, its port and the first command without a reply. */
  readonly closings: { readonly port: number; readonly command: string }[] = [];
  readonly counts = { writes: 0, unknown: 0, refused: 0, spans: 0, transactions: 0, scans: 0 };
  private serial = 0;

  constructor(
    readonly nodes: PlainCluster,
    /** They exist all the time. */
    readonly fixedKeys: readonly string[],
  ) {}

  newKey(tag: string): string {
    return `${tag}new:${this.serial++}`;
  }
}

/** One client's writes to one key: INCRs, or RPUSHes of rising numbers. */
export class Track {
  sentCount = 0;
  readonly confirmed: number[] = [];
  /** Those without a reply. */
  readonly unknown: number[] = [];
  private lastReply = 0;
  private readonly killMark: number;

  constructor(
    private readonly scene: Scene,
    readonly key: string,
    private readonly isList: boolean,
  ) {
    this.killMark = scene.killMark;
  }

  private get mayHaveLost(): boolean {
    return this.scene.killMark !== this.killMark;
  }

  write(number: number): Argument[] {
    return this.isList ? ["RPUSH", this.key, number] : ["INCR", this.key];
  }

  get read(): Argument[] {
    return this.isList ? ["LRANGE", this.key, 0, -1] : ["GET", this.key];
  }

  /** Both commands reply how often they have run. Returns a fault. */
  onReply(number: number, reply: Reply): string | undefined {
    const expected = this.lastReply + 1;
    this.lastReply = Number(reply);
    this.confirmed.push(number);
    if (reply === expected || (this.mayHaveLost && this.lastReply < expected)) return undefined;
    return `${this.write(number).join(" ")} has the reply ${reply}, not ${expected}`;
  }

  /** Takes the reply to `read`. Returns a fault. */
  check(stored: Reply): string | undefined {
    const { confirmed, unknown, mayHaveLost } = this;
    const fault = `${this.key} is ${stored} after the confirmed writes ${confirmed} and the unknown ones ${unknown}`;
    const count = this.isList ? (stored as string[]).length : Number(stored);
    const countMin = mayHaveLost ? 0 : confirmed.length;
    if (count < countMin || count > confirmed.length + unknown.length) return fault;
    if (!this.isList) return undefined;
    const numbers = (stored as string[]).map(Number);
    const isInOrder = numbers.every((number, at) => at === 0 || number > numbers[at - 1]);
    const wereSent = new Set(numbers).isSubsetOf(new Set([...confirmed, ...unknown]));
    const areKept = mayHaveLost || confirmed.every((number, at) => numbers[at] === number);
    return isInOrder && wereSent && areKept ? undefined : fault;
  }
}

/** The reply, `refused` if the command has not run because the cluster is down, or undefined if the connection has ended. */
type Outcome = Reply | typeof refused | undefined;
const refused = Symbol("refused");

export abstract class Worker {
  /** Rises with each piece of work that has succeeded. */
  progress = 0;
  /** The plain port that it uses now. */
  port = 0;
  protected pauseMs = orSoak(50, 10);
  private unanswered = "";
  private client!: RespClient;

  constructor(
    protected readonly scene: Scene,
    protected readonly random: Prng,
  ) {}

  /** Starts at the node with this index. Returns when the scene is over. */
  async run(firstNode: number): Promise<void> {
    const { scene } = this;
    for (let node = firstNode; !scene.isOver; node = this.random.uint32()) {
      this.port = scene.nodes.plainPort(node % scene.nodes.cluster.members.length);
      const client = await RespClient.connect({ port: this.port }).catch(() => pace(10));
      if (!client) continue;
      this.client = client;
      while (!client.closed && !scene.isOver) {
        await this.work().catch((reason) => this.report(String(reason)));
        await pace(this.pauseMs);
      }
      if (client.closed) scene.closings.push({ port: this.port, command: this.unanswered });
      client.close();
    }
  }

  protected abstract work(): Promise<void>;

  protected report(fault: string | undefined): void {
    if (fault !== undefined) this.scene.faults.push(`at ${this.port}: ${fault}`);
  }

  /** Sends the commands in one write. */
  protected async pipeline(commands: readonly (readonly Argument[])[]): Promise<Outcome[]> {
    const { client } = this;
    const replies = commands.map(() => client.next().catch(() => undefined));
    client.send(encodeCommands(commands));
    const all = await within(
      Promise.all(replies),
      REPLY_WITHIN_MS,
      commands[0].slice(0, 2).join(" "),
    );
    this.unanswered = commands[all.indexOf(undefined)]?.slice(0, 3).join(" ") ?? "";
    return all.map((reply, at) => {
      if (!(reply instanceof ReplyError)) return reply;
      const isDown = /^(?:CLUSTERDOWN|LOADING) /.test(reply.message);
      if (!isDown) this.report(`${commands[at].join(" ")}: ${reply.message}`);
      this.scene.counts.refused++;
      return refused;
    });
  }
}

/** Sends INCR and RPUSH for several keys, `depth` at a time. */
export class Writer extends Worker {
  private tracks: Track[] = [];

  constructor(
    scene: Scene,
    random: Prng,
    private readonly depth: number,
  ) {
    super(scene, random);
    this.pauseMs += depth / orSoak(2, 20);
  }

  protected async work(): Promise<void> {
    const { scene, random, tracks } = this;
    while (tracks.length < 8) {
      tracks.push(new Track(scene, scene.newKey(random.pick(tags)), random.chance(0.5)));
    }
    const writes = Array.from({ length: this.depth }, () => {
      const track = random.pick(tracks);
      return { track, number: track.sentCount++ };
    });
    const outcomes = await this.pipeline(writes.map(({ track, number }) => track.write(number)));
    for (const [at, { track, number }] of writes.entries()) {
      const outcome = outcomes[at];
      if (outcome === undefined) {
        track.unknown.push(number);
        scene.counts.unknown++;
      } else if (outcome !== refused) {
        this.report(track.onReply(number, outcome));
        scene.counts.writes++;
        this.progress++;
      }
    }
    // An unknown write may still run, so the next connection must not use its key.
    const isDone = ({ sentCount, unknown }: Track): boolean =>
      unknown.length > 0 || sentCount >= Math.min(WRITES_PER_TRACK, 20 * this.depth);
    scene.tracks.push(...tracks.filter(isDone));
    this.tracks = tracks.filter((track) => !isDone(track));
  }

  override async run(firstNode: number): Promise<void> {
    await super.run(firstNode);
    this.scene.tracks.push(...this.tracks);
  }
}

/** Sends MSET, MGET, EXISTS and DEL for keys of many slots. Each slot has old, new and missing ones. */
export class Spanner extends Worker {
  protected async work(): Promise<void> {
    const { scene, random } = this;
    const { killMark } = scene;
    const chosen = tags.filter((_, at) => at === 0 || random.chance(0.5));
    const fresh = [...chosen, ...chosen].map((tag) => scene.newKey(tag));
    const old = Array.from({ length: 12 }, () => random.pick(scene.fixedKeys));
    const missing = chosen.map((tag) => `${tag}missing`);
    const all = [...old, ...fresh, ...missing];
    const outcomes = await this.pipeline([
      ["MSET", ...[...fresh, ...old].flatMap((key) => [key, key])],
      ["MGET", ...all],
      ["EXISTS", ...all],
      ["DEL", ...fresh, ...missing],
    ]);
    if (outcomes.includes(undefined) || outcomes.includes(refused)) return;
    const values = [...old, ...fresh, ...missing.map(() => null)];
    const expected = ["OK", values, old.length + fresh.length, fresh.length];
    if (!Bun.deepEquals(outcomes, expected) && killMark === scene.killMark) {
      this.report(`MSET, MGET, EXISTS and DEL of ${all}: ${JSON.stringify(outcomes)}`);
    }
    scene.counts.spans++;
    this.progress++;
  }
}

/** Sends a transaction and a script with an old and a new key of one slot. They cannot run while that moves key by key. */
export class Transactor extends Worker {
  protected async work(): Promise<void> {
    const { scene, random } = this;
    const { killMark } = scene;
    const tag = random.pick(tags);
    const old = scene.fixedKeys.findLast((key) => key.startsWith(tag)) as string;
    const fresh = scene.newKey(tag);
    const script = "return {redis.call('GET', KEYS[1]), redis.call('INCR', KEYS[2])}";
    const outcomes = await this.pipeline([
      ["MULTI"],
      ["GET", old],
      ["INCR", fresh],
      ["EXEC"],
      ["EVAL", script, 2, old, fresh],
      ["GETDEL", fresh],
    ]);
    if (outcomes.includes(undefined) || outcomes.includes(refused)) return;
    const expected = ["OK", "QUEUED", "QUEUED", [old, 1], [old, 2], "2"];
    if (!Bun.deepEquals(outcomes, expected) && killMark === scene.killMark) {
      this.report(`a transaction and a script on ${fresh}: ${JSON.stringify(outcomes)}`);
    }
    scene.counts.transactions++;
    this.progress++;
  }
}

/** Runs whole SCANs, slowly enough for slots to move meanwhile. */
export class Scanner extends Worker {
  protected async work(): Promise<void> {
    const { scene } = this;
    const count = this.random.pick([20, 100, 500]);
    const missed = new Set(scene.fixedKeys);
    let cursor: string | undefined;
    while (cursor !== "0") {
      await pace(orSoak(20, 1));
      const [outcome] = await this.pipeline([
        ["SCAN", cursor ?? 0, "MATCH", "*fixed*", "COUNT", count],
      ]);
      // As after the restart of a single server, a new connection starts a new scan.
      if (outcome === undefined || scene.isOver) return;
      if (outcome === refused) continue;
      const [next, keys] = outcome as [string, string[]];
      for (const key of keys) missed.delete(key);
      cursor = next;
      this.progress++;
    }
    if (missed.size > 0)
      this.report(`SCAN has missed ${missed.size} keys: ${[...missed].slice(0, 5)}`);
    scene.counts.scans++;
  }
}
