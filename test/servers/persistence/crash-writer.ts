/**
 * A client that writes in pipelines until the server dies, and then finds out which of its writes have survived. Each
 * write changes keys of this client only, so its data shows how far the server has come.
 */
import type { Prng } from "../../../src/base/prng.ts";
import {
  type Argument,
  encodeCommand,
  type Reply,
  type RespClient,
} from "../../support/clients/resp-client.ts";
import { pace } from "../../support/run/time.ts";
import type { TestServer } from "../../support/servers/server.ts";

const writesAheadMax = 200;
const listLengthMax = 20;
/** The longest value is larger than a socket buffer, so a crash can hit the middle of its way to the file. */
const valueBytesMax = 300_000;

type Kind = "set" | "count" | "push" | "pop" | "all" | "big";

/** The data of one client after some of its writes. */
interface State {
  text: string | null;
  count: number;
  list: string[];
  bigBytes: number;
}

interface Write {
  readonly kind: Kind;
  /** Distinguishes the write from all others of the client. */
  readonly number: number;
  readonly bytes: number;
  /** When the reply came, in milliseconds; undefined if it did not. */
  answeredMs?: number;
  /** For `all`: how many such writes of all clients there were, this one included. */
  total?: number;
}

export interface Survival {
  /** Writes of the last run that have survived. */
  readonly survived: number;
  readonly answered: number;
  /** Age of the oldest answered write that was lost, in milliseconds before the crash; 0 if none was. */
  readonly lostMs: number;
}

export class CrashWriter {
  private state: State = { text: null, count: 0, list: [], bigBytes: 0 };
  private writes: Write[] = [];
  private answered = 0;
  private numbers = 0;

  constructor(
    readonly name: string,
    private readonly database: number,
    private readonly random: Prng,
  ) {}

  async connect(server: TestServer): Promise<RespClient> {
    const client = await server.connect();
    await client.must("SELECT", this.database);
    return client;
  }

  /** Writes until the connection ends. */
  async run(client: RespClient): Promise<void> {
    this.writes = [];
    this.answered = 0;
    const answers: Promise<void>[] = [];
    while (!client.closed) {
      const pipeline: Argument[][] = [];
      for (let count = 1 + this.random.below(30); count > 0; count--) {
        const write = this.nextWrite();
        this.writes.push(write);
        const commands = this.commandsOf(write);
        pipeline.push(...commands);
        answers.push(this.awaitReply(client, write, commands.length));
      }
      client.send(Buffer.concat(pipeline.map(encodeCommand)));
      // Most pipelines are sent before the replies to the last one have come.
      const mustWait = this.writes.length - this.answered > writesAheadMax;
      await (mustWait || this.random.chance(0.3) ? answers.at(-1) : pace(0));
    }
    await Promise.all(answers);
  }

  private nextWrite(): Write {
    const kind = this.random.chance(0.01)
      ? "big"
      : this.random.pick<Kind>(["set", "count", "push", "pop", "all"]);
    const bytes = kind === "big" ? this.random.below(valueBytesMax) : this.random.below(100);
    return { kind, number: ++this.numbers, bytes };
  }

  private commandsOf({ kind, number, bytes }: Write): Argument[][] {
    const { name } = this;
    const push = ["RPUSH", `${name}:list`, number];
    const trim = ["LTRIM", `${name}:list`, -listLengthMax, -1];
    switch (kind) {
      case "set":
        return [["SET", `${name}:text`, `${number}${"x".repeat(bytes)}`]];
      case "count":
        return [["INCR", `${name}:count`]];
      case "push":
        return [["MULTI"], push, trim, ["EXEC"]];
      case "pop":
        return [["LPOP", `${name}:list`]];
      case "big":
        return [["SET", `${name}:big`, "b".repeat(bytes)]];
      case "all":
        return [
          ["MULTI"],
          ["INCR", `${name}:count`],
          ["SELECT", 0],
          ["INCR", "total"],
          ["SELECT", this.database],
          ["SET", `${name}:text`, `${number}${"x".repeat(bytes)}`],
          ["EXEC"],
        ];
    }
  }

  private async awaitReply(client: RespClient, write: Write, count: number): Promise<void> {
    try {
      const replies = await Promise.all(Array.from({ length: count }, () => client.next()));
      const reply = replies.at(-1) as Reply;
      if (reply instanceof Error) throw reply;
      write.answeredMs = performance.now();
      if (write.kind === "all") write.total = (reply as number[])[2] as number;
      this.answered++;
    } catch (reason) {
      // The replies that are missing when the server has died.
      if (!(reason instanceof Error) || reason.message !== "connection closed") throw reason;
    }
  }

  private apply(state: State, { kind, number, bytes }: Write): void {
    if (kind === "set" || kind === "all") state.text = `${number}${"x".repeat(bytes)}`;
    if (kind === "count" || kind === "all") state.count++;
    if (kind === "push") state.list = [...state.list, String(number)].slice(-listLengthMax);
    if (kind === "pop") state.list = state.list.slice(1);
    if (kind === "big") state.bigBytes = bytes;
  }

  /**
   * Compares the data of the restarted server with the writes: it must be that after one of them, and all transactions
   * up to `total` must have survived, and no later ones. Continues from there.
   */
  async check(client: RespClient, total: number, crashedMs: number): Promise<Survival> {
    const { name, state, writes, answered } = this;
    await client.must("SELECT", this.database);
    const found = JSON.stringify({
      text: await client.must("GET", `${name}:text`),
      count: Number((await client.must("GET", `${name}:count`)) ?? 0),
      list: await client.must("LRANGE", `${name}:list`, 0, -1),
      bigBytes: await client.must("STRLEN", `${name}:big`),
    });
    // Neighbouring states may be equal, for example after an LPOP without an element. Then the latest one counts that
    // agrees with `total`.
    const before = JSON.stringify(state);
    let survived: number | undefined;
    let next: State = { ...state };
    if (before === found) survived = 0;
    const current: State = { ...state };
    for (const [index, write] of writes.entries()) {
      if (write.total !== undefined && write.total > total) break;
      this.apply(current, write);
      if (JSON.stringify(current) !== found) continue;
      survived = index + 1;
      next = { ...current };
    }
    if (survived === undefined) {
      throw new Error(
        `${name}: the data fits none of ${writes.length} writes: ${found.slice(0, 500)}`,
      );
    }
    const lost = writes.slice(survived);
    const missing = lost.find((write) => write.total !== undefined && write.total <= total);
    if (missing !== undefined) {
      throw new Error(`${name}: write ${missing.number} is missing, but later ones are there`);
    }
    this.state = next;
    const firstLost = lost.find(({ answeredMs }) => answeredMs !== undefined);
    const lostMs = firstLost === undefined ? 0 : crashedMs - (firstLost.answeredMs as number);
    return { survived, answered, lostMs };
  }
}
