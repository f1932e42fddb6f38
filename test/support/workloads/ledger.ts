/**
 * Clients that append unique values to a list, and others that read its end: on the usual port, the plain port and REST
 * of each box. No value is sent twice. They also use a register with compare-and-set. The ledger remembers what they were
 * told, and when.
 */

import { type Argument, ReplyError, type RespClient } from "../clients/resp-client.ts";
import { orSoak } from "../run/effort.ts";
import { pace, within } from "../run/time.ts";
import { until } from "../servers/server.ts";
import type { TestSite } from "../site/site.ts";
import { BoxNode, type TestBox } from "../site/site-box.ts";
import { connect } from "./confirmed-writes.ts";
import {
  contradictions,
  type ListCall,
  listContradictions,
  type Operation,
} from "./linearizable.ts";

export const PLAIN_PORT = 6379;
const REST_PORT = 8400;
const TOKEN = "ledger";
/** The last options of `atoll up`, for boxes with networks of their own. */
export const LEDGER_ARGS = [
  ...["--plain-port", `${PLAIN_PORT}`, "--", "--http-port", `${REST_PORT}`],
  ...["--http-bind", "0.0.0.0", "--http-rest", "yes", "--http-rest-token", TOKEN],
];

const LIST = "ledger";
/** Its value is its version, a colon, and a number that no other write has. The name of a second key repeats it, for KEYS. */
const REGISTER = "register";
const NAMED = `{${REGISTER}}`;
const COMPARE_AND_SET = `local old = redis.call('GET', KEYS[1]) or '0'
  if old ~= ARGV[1] then return old end
  redis.call('MSET', KEYS[1], ARGV[2], '${NAMED}' .. ARGV[2], 1)
  redis.call('DEL', '${NAMED}' .. old)
  return ARGV[2]`;
const PAUSE_MS = orSoak(80, 40);
const READ_VALUES = 20;
const PAGE = 2000;

interface Line {
  /** Returns a `ReplyError` for a refusal. Rejects if the command's fate is unknown. */
  call(...command: Argument[]): Promise<unknown>;
  close?(): void;
}

function respLine(node: BoxNode, patienceMs: number): Line {
  let client: Promise<RespClient> | undefined;
  return {
    async call(...command) {
      client ??= connect(node);
      const open = await within(client, 500, node.address);
      return within(open.call(...command), patienceMs, node.address);
    },
    close() {
      client?.then((open) => open.close()).catch(() => undefined);
      client = undefined;
    },
  };
}

function restLine(box: TestBox, patienceMs: number): Line {
  return {
    async call(...command) {
      const response = await fetch(`http://${box.host}:${REST_PORT}`, {
        method: "POST",
        headers: { Authorization: `Bearer ${TOKEN}` },
        body: JSON.stringify(command),
        // On a connection that was used before, `fetch` may repeat a request.
        keepalive: false,
        signal: AbortSignal.timeout(patienceMs),
      });
      const { result, error } = await response.json();
      if (response.status === 500) throw new Error(error);
      return response.ok ? result : new ReplyError(`${response.status} ${error}`);
    },
  };
}

type Way = "usual" | "plain" | "REST";
type Fate = "confirmed" | "read" | "compared" | "refused" | "unknown";

interface Entry {
  readonly fate: Fate;
  readonly where: string;
  readonly atMs: number;
  readonly error?: string;
}

const noCounts = (): Record<Fate, number> => ({
  confirmed: 0,
  read: 0,
  compared: 0,
  refused: 0,
  unknown: 0,
});

export class Ledger {
  /** Of commands. */
  readonly counts = { usual: noCounts(), plain: noCounts(), REST: noCounts() };
  /** Returns true for a box that must get only reads now. */
  isSpared = (_: TestBox): boolean => false;
  private readonly promised = new Map<string, Entry>();
  private readonly refused = new Map<string, Entry>();
  private readonly loops: Promise<void>[] = [];
  private readonly listCalls: ListCall[] = [];
  private readonly registerHistory: Operation[] = [];
  /** The last value that any client has seen. */
  private register = "0";
  private sent = 0;
  private isStopping = false;

  /** `patienceMs` must exceed the node timeout, so that the clients see what becomes of held replies. */
  constructor(
    site: TestSite,
    patienceMs: number,
    private readonly expectsFreshReads = true,
  ) {
    for (const box of site.boxes) {
      // A read behind a write would wait for that write in any case. So readers have their own connections.
      for (const writes of [true, false]) {
        this.loops.push(
          this.run(box, "usual", respLine(new BoxNode(box, site.port), patienceMs), writes),
          this.run(box, "plain", respLine(new BoxNode(box, PLAIN_PORT), patienceMs), writes),
          this.run(box, "REST", restLine(box, patienceMs), writes),
        );
      }
    }
  }

  /** Waits for one more confirmed write, read and compare-and-set on each kind of port. */
  untilAllWork(timeoutMs: number): Promise<void> {
    const counts = () =>
      Object.values(this.counts).flatMap(({ confirmed, read, compared }) => [
        confirmed,
        read,
        compared,
      ]);
    const before = counts();
    const haveGrown = () => counts().every((count, at) => count > before[at]);
    return until(haveGrown, timeoutMs, () => `all ports: ${JSON.stringify(this.counts)}`);
  }

  /** Compares the whole list with all that clients were told, and returns the breaches. Throws if the primary changes. */
  async audit(primary: BoxNode): Promise<string[]> {
    const due = [...this.promised.keys()];
    const calls = [...this.listCalls];
    const list: string[] = [];
    const found = new Set<string>();
    const doubled: string[] = [];
    const length = Number(await primary.must("LLEN", LIST));
    for (let at = 0; at < length; at += PAGE) {
      for (const value of (await primary.must("LRANGE", LIST, at, at + PAGE - 1)) as string[]) {
        if (found.has(value)) doubled.push(value);
        found.add(value);
        list.push(value);
      }
    }
    this.promise(found, { fate: "read", where: "an audit", atMs: Date.now() });
    const lost = due.filter((value) => !found.has(value));
    const risen = [...this.refused.keys()].filter((value) => this.promised.has(value));
    const checks = {
      list: listContradictions(calls, list),
      register: contradictions(this.registerHistory),
    };
    return [
      ...Object.entries(this.expectsFreshReads ? checks : {}).flatMap(([name, texts]) =>
        texts.slice(0, 3).map((text) => `the ${name} is not linearizable: ${text}`),
      ),
      ...breach("lost", lost, this.promised),
      ...breach("doubled", doubled, this.promised),
      ...breach("there although refused", risen, this.refused),
    ];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.isStopping = true;
    await Promise.all(this.loops);
  }

  private promise(values: Iterable<string>, entry: Entry): void {
    for (const value of values) if (!this.promised.has(value)) this.promised.set(value, entry);
  }

  private async run(box: TestBox, way: Way, line: Line, writes: boolean): Promise<void> {
    const where = `${box.name} (${way})`;
    const note = (fate: Fate, error?: string): Entry => {
      this.counts[way][fate]++;
      return { fate, where, atMs: Date.now(), error };
    };
    let wasServed = false;
    for (let round = 0; !this.isStopping; round++, await pace(PAUSE_MS)) {
      if (writes && this.isSpared(box)) continue;
      const value = String(this.sent++);
      if (round % 3 === 2) {
        // The usual port of a replica answers KEYS with old data, but not to a client that it has just served as the primary.
        const isKeyless = round % 2 === 0 && wasServed;
        const isAnswered = await this.useRegister(line, where, writes && value, isKeyless);
        if (writes && isAnswered) note("compared");
        continue;
      }
      const read = round % 3 === 0 ? ["LRANGE", LIST, -READ_VALUES, -1] : ["LLEN", LIST];
      const beganMs = performance.now();
      const reply = await line
        .call(...(writes ? ["RPUSH", LIST, value] : read))
        .catch(() => line.close?.());
      const endedMs = performance.now();
      wasServed = typeof reply === "number" || Array.isArray(reply);
      if (wasServed)
        this.listCalls.push({ who: where, beganMs, endedMs, reply, pushed: writes && value });
      if (Array.isArray(reply)) this.promise(reply, note("read"));
      if (!writes) continue;
      if (typeof reply === "number") this.promised.set(value, note("confirmed"));
      else if (reply instanceof ReplyError) this.refused.set(value, note("refused", reply.message));
      else note("unknown");
    }
    line.close?.();
  }

  /** Reads the register, or tries to replace its last known value. Returns true if that was answered. */
  private async useRegister(line: Line, who: string, unique: string | false, isKeyless: boolean) {
    const history = this.registerHistory;
    const version = Number.parseInt(this.register, 10) + 1;
    const wanted = `${version}:${unique}`;
    const command = unique
      ? ["EVAL", COMPARE_AND_SET, 1, REGISTER, this.register, wanted]
      : isKeyless
        ? ["KEYS", `${NAMED}*`]
        : ["GET", REGISTER];
    const beganMs = performance.now();
    // Another client may see the value before this one has its reply, and an audit may come in between.
    const open = { who, beganMs, endedMs: Infinity, version, writes: true, value: wanted };
    if (unique) history.push(open);
    const reply = await line.call(...command).catch(() => line.close?.());
    if (reply === undefined) return false;
    if (unique) history.splice(history.lastIndexOf(open), 1);
    if (reply instanceof ReplyError) return false;
    const value = String(reply ?? "").replace(NAMED, "") || "0";
    const endedMs = performance.now();
    history.push({
      who,
      beganMs,
      endedMs,
      version: Number.parseInt(value, 10),
      writes: value === wanted,
      value,
    });
    this.register = value;
    return true;
  }
}

function breach(what: string, values: string[], entries: ReadonlyMap<string, Entry>): string[] {
  const examples = values.slice(0, 3).map((value) => {
    const { fate, where, atMs, error = "" } = entries.get(value)!;
    return `\n  ${value}: ${fate} by ${where} at ${new Date(atMs).toISOString()} ${error}`;
  });
  return values.length === 0 ? [] : [`${values.length} values are ${what}${examples.join("")}`];
}
