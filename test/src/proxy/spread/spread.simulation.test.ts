/**
 * Clients with deep pipelines against owners that refuse, move keys, lose links and answer in pieces. Each client has keys
 * of its own, and each write appends its number, so the owners' data shows what has run and in which order.
 */
import { expect, test } from "bun:test";
import { latin1 } from "../../../../src/base/bytes/bytes.ts";
import { Prng } from "../../../../src/base/prng.ts";
import { keyHashSlot } from "../../../../src/base/redis/hash-slot.ts";
import {
  bulkOf,
  commandOf,
  type OwnerEnd,
  ownerIds,
  redirection,
  type SlowLink,
  SpreadRig,
} from "../../../support/plain/spread-rig.ts";
import { effort, orSoak } from "../../../support/run/effort.ts";
import { testSeed } from "../../../support/run/seed.ts";

const tags = ["a", "b", "c", "d"];
const refusals = [
  "-TRYAGAIN Multiple keys request during rehashing of slot\r\n",
  "-CLUSTERDOWN The cluster is down\r\n",
  "-LOADING Redis is loading the dataset in memory\r\n",
];

/** What a single server does with the commands of the simulation. */
class Store {
  readonly values = new Map<string, string>();

  run([name, ...rest]: string[]): string {
    const [key = "", text = ""] = rest;
    const get = (each: string) => bulkOf(this.values.get(each) ?? "");
    if (name === "ECHO") return bulkOf(key);
    if (name === "GET") return get(key);
    if (name === "MGET") return `*${rest.length}\r\n${rest.map(get).join("")}`;
    if (name === "EXISTS") return `:${rest.filter((each) => this.values.has(each)).length}\r\n`;
    this.values.set(key, (this.values.get(key) ?? "") + text);
    return `:${this.values.get(key)?.length}\r\n`;
  }
}

interface Connection {
  output: string;
  queued?: string[][] | undefined;
  isDirty?: boolean;
  asks?: boolean;
}

class Owners {
  readonly store = new Store();
  /** By tag: the true owner, and the node that its keys are moving to. */
  readonly slots = new Map(tags.map((tag) => [tag, { id: "A", target: "" }]));
  readonly moved = new Set<string>();
  refusalChance = 0;
  private readonly connections = new Map<OwnerEnd, Connection>();

  constructor(private readonly random: Prng) {}

  of(end: OwnerEnd): Connection {
    if (!this.connections.has(end)) this.connections.set(end, { output: "" });
    return this.connections.get(end) as Connection;
  }

  /** Also runs commands of a link that has ended, as an owner does that has read them. */
  serve(end: OwnerEnd, count: number): void {
    const own = this.of(end);
    for (const line of end.commands.splice(0, count)) {
      own.output += this.run(end.id, own, line.split(" "));
      if (own.queued === undefined) own.asks = line === "ASKING";
    }
  }

  private run(id: string, own: Connection, words: string[]): string {
    const [name = ""] = words;
    const { queued, isDirty } = own;
    if (name === "MULTI") Object.assign(own, { queued: [], isDirty: false });
    if (/^(?:AUTH|HELLO|ASKING|MULTI)$/.test(name)) return "+OK\r\n";
    if (name === "EXEC" && queued !== undefined) {
      own.queued = undefined;
      if (isDirty) return "-EXECABORT Transaction discarded because of previous errors.\r\n";
      const refusal = this.refusal(id, own, queued.flatMap(keysIn));
      return refusal ?? `*${queued.length}\r\n${queued.map((it) => this.store.run(it)).join("")}`;
    }
    const refusal = this.refusal(id, own, keysIn(words));
    if (queued === undefined) return refusal ?? this.store.run(words);
    own.isDirty ||= refusal !== undefined;
    queued.push(words);
    return refusal ?? "+QUEUED\r\n";
  }

  private refusal(id: string, { asks }: Connection, keys: string[]): string | undefined {
    if (this.random.chance(this.refusalChance)) return this.random.pick(refusals);
    const key = keys[0] as string;
    const slot = this.slots.get(key[1] as string) as { id: string; target: string };
    const moved = keys.filter((each) => this.moved.has(each)).length;
    if (id !== slot.id && !(id === slot.target && asks)) return redirection("MOVED", key, slot.id);
    if (moved > 0 && moved < keys.length) return refusals[0];
    return id === slot.id && moved > 0 ? redirection("ASK", key, slot.target) : undefined;
  }

  /** Begins a migration, moves a key, or ends one. */
  migrate(tag: string, key: string): void {
    const slot = this.slots.get(tag) as { id: string; target: string };
    if (slot.target === "") slot.target = this.random.pick(ownerIds.filter((it) => it !== slot.id));
    else if (key[1] === tag) this.moved.add(key);
    else this.finish(tag);
  }

  finish(tag: string): void {
    const { id, target } = this.slots.get(tag) as { id: string; target: string };
    this.slots.set(tag, { id: target || id, target: "" });
    for (const key of this.moved) if (key[1] === tag) this.moved.delete(key);
  }
}

const keysIn = (words: string[]) => words.filter((word) => word.startsWith("{"));

class User {
  readonly link: SlowLink;
  readonly keys: string[];
  readonly model = new Store();
  /** For each write, where its reply ends. */
  readonly writes: { key: string; text: string; end: number }[] = [];
  input = "";
  expected = "";
  received = "";

  constructor(rig: SpreadRig, index: number, random: Prng) {
    this.link = rig.open();
    this.keys = tags.flatMap((tag) => [`{${tag}}${index}x`, `{${tag}}${index}y`]);
    const writeShare = random.pick([0, 0.1, 0.6]);
    for (let count = 20 + random.below(130); count > 0; count--) {
      const key = random.pick(this.keys);
      const others = [random.pick(this.keys), random.pick(this.keys)];
      const append = ["APPEND", key, `${count},`];
      const sibling = ["APPEND", `${key.slice(0, -1)}x`, `t${count},`];
      if (random.chance(0.02)) this.add([["ECHO", "home"]]);
      else if (!random.chance(writeShare))
        this.add([
          random.chance(0.8) ? ["GET", key] : [random.pick(["MGET", "EXISTS"]), key, ...others],
        ]);
      else this.add(random.chance(0.9) ? [append] : [append, ["GET", key], sibling]);
    }
  }

  /** Several commands are a transaction. */
  private add(commands: string[][]): void {
    const isWhole = commands.length > 1;
    const sent = isWhole ? [["MULTI"], ...commands, ["EXEC"]] : commands;
    this.input += sent.map((words) => commandOf(...words)).join("");
    if (isWhole) this.expected += `+OK\r\n${"+QUEUED\r\n".repeat(3)}*3\r\n`;
    this.expected += commands.map((words) => this.model.run(words)).join("");
    for (const [name, key = "", text = ""] of commands)
      if (name === "APPEND") this.writes.push({ key, text, end: this.expected.length });
  }

  get isDone(): boolean {
    this.received += this.link.say();
    return this.link.isClosed || this.received.length >= this.expected.length;
  }

  type(length: number): void {
    if (this.input !== "") this.link.client?.receive(latin1(this.input.slice(0, length)));
    this.input = this.input.slice(length);
  }

  check({ values }: Store, mayClose: boolean): void {
    const { link, expected, received, writes } = this;
    expect(received).toBe(link.isClosed ? expected.slice(0, received.length) : expected);
    if (link.isClosed) expect(mayClose).toBe(true);
    for (const key of this.keys) {
      const own = writes.filter((write) => write.key === key);
      const ran = values.get(key)?.match(/[^,]+,/g) ?? [];
      const confirmed = own.filter(({ end }) => end <= received.length).map(({ text }) => text);
      expect(ran.slice(0, confirmed.length)).toEqual(confirmed);
      // Those without a reply have run at most once, and in their order.
      expect(own.map(({ text }) => text).filter((text) => ran.includes(text))).toEqual(ran);
    }
  }
}

async function simulate(rig: SpreadRig, seed: number): Promise<User[]> {
  const random = new Prng(seed);
  const owners = new Owners(random);
  const users = Array.from({ length: 4 }, (_, index) => new User(rig, index, random));
  const refusalChance = random.pick([0, 0, 0.02, 0.2]);
  const cutChance = random.pick([0, 0, 0.02]);
  const moveChance = random.pick([0, 0.1]);
  let cuts = 0;
  for (let step = 0; !users.every((user) => user.isDone) || rig.ends.some(isBusy); step++) {
    if (step > 20_000) throw new Error("A client hangs");
    const isWild = step < 300;
    owners.refusalChance = isWild ? refusalChance : 0;
    const tag = random.pick(tags);
    if (!isWild) owners.finish(tag);
    else if (random.chance(moveChance)) owners.migrate(tag, random.pick(random.pick(users).keys));
    if (random.chance(0.1)) rig.owners.set(keyHashSlot(tag), owners.slots.get(tag)?.id as string);
    random.pick(users).type(1 + random.below(random.pick([10, 3000])));
    for (const end of rig.ends.filter(({ isClosed }) => !isClosed)) {
      const own = owners.of(end);
      if (random.chance(0.7)) owners.serve(end, 1 + random.below(60));
      const length = random.below(random.pick([8, 3000]));
      end.reply(own.output.slice(0, length));
      own.output = own.output.slice(length);
      if (!isWild || !random.chance(cutChance)) continue;
      owners.serve(end, random.below(10));
      end.cut();
      cuts++;
    }
    if (random.chance(0.3)) rig.tick(random.below(10));
    if (random.chance(0.8)) rig.runSoon();
    await undefined;
  }
  for (const user of users) {
    const isOvertaken = user.writes.length > 0 && refusalChance + moveChance > 0;
    user.check(owners.store, isOvertaken || cuts >= (user.writes.length > 0 ? 1 : 3));
  }
  return users;

  function isBusy(end: OwnerEnd): boolean {
    return !end.isClosed && (end.commands.length > 0 || owners.of(end).output !== "");
  }
}

test("replies are right and in order, no write runs twice or late, and nothing stays", async () => {
  const rig = new SpreadRig();
  const outcomes = new Set<boolean>();
  for (let run = 0; run < effort(25, orSoak(50, 400)); run++) {
    try {
      rig.logins = "manual";
      const users = await simulate(rig, testSeed + run);
      for (const { link } of users) outcomes.add(link.isClosed);
      // What closed clients had sent may still be open.
      rig.runSoon();
      for (const end of rig.ends) if (end.commands.length > 0) end.cut();
      await rig.expectNothingLeft();
    } catch (cause) {
      throw new Error(`To repeat: ATOLL_SEED=${testSeed + run}\n${cause}`, { cause });
    }
    rig.owners.clear();
  }
  expect(outcomes.size).toBe(2);
});
