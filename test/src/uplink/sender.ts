/**
 * Runs the uplink protocol between two real servers. The test acts as the network, and drops, delays and duplicates
 * what a `Track` sends.
 */

import { afterAll, beforeAll } from "bun:test";
import { type Cause, causeText } from "../../../src/health/cause.ts";
import { RespClient } from "../../../src/remote/resp-client.ts";
import type { Reply } from "../../../src/resp/reply.ts";
import { scripts } from "../../../src/uplink/centre.ts";
import { Ledger, searchesToWait } from "../../../src/uplink/ledger.ts";
import { SeriesSource } from "../../../src/uplink/series.ts";
import { StreamSource } from "../../../src/uplink/stream.ts";
import { type Batch, Track, type TrackOptions } from "../../../src/uplink/track.ts";
import { startServer, type TestServer } from "../../support/servers/server.ts";
import { type Call, entriesOf, PREFIX } from "../../support/tools/uplink.ts";

let servers: TestServer[];
const binaryClients = {};
export let siteLink: RespClient;
export let centreLink: RespClient;
export let site: Call;
export let centre: Call;
const closers: (() => void)[] = [];

/** Starts the two servers for the tests of this file or group. */
export function useServers(siteOptions = {}, centreOptions = {}) {
  beforeAll(async () => {
    servers = await Promise.all(
      [siteOptions, centreOptions].map((options) =>
        startServer({ args: ["--save", ""], ...options }),
      ),
    );
    const links = await Promise.all(
      servers.map(({ port }) => RespClient.connect({ host: "127.0.0.1", port, timeoutMs: 60_000 })),
    );
    const clients = await Promise.all(servers.map((server) => server.connect()));
    [siteLink, centreLink] = links as [RespClient, RespClient];
    [site, centre] = clients.map((client): Call => client.must.bind(client)) as [Call, Call];
    binaryClients.site = await servers[0].connect({ binary: true });
    binaryClients.centre = await servers[1].connect({ binary: true });
    const all = [...links, ...clients, ...Object.values(binaryClients)];
    closers.push(...all.map((each) => () => each.close()));
  });
  afterAll(async () => {
    for (const close of closers.splice(0)) close();
    await Promise.all(servers.map((server) => server.stop()));
  });
}

let names = 0;

/** One process of an uplink, for one key. */
export class Sender {
  readonly track: Track;
  /** Batches that have not reached the centre yet. */
  flying: Batch[] = [];
  sent = 0;
  /** Whether everything that the centre accepts counts as safe there. */
  trustsCentre = true;
  cause: Cause | undefined;

  constructor(
    key: string,
    type: "stream" | "series",
    isNew = false,
    readonly ledger = new Ledger(),
    settings: Partial<TrackOptions> & { centreName?: string } = {},
  ) {
    const { prefix = PREFIX, centreName = "centre:6379" } = settings;
    const source =
      type === "stream" ? new StreamSource(key, prefix, centreName) : new SeriesSource(key, prefix);
    const options = {
      prefix,
      batchBytes: 200,
      randomName: () => `n${++names}`,
      ledger,
      ...settings,
    };
    this.track = new Track(source, options, isNew);
  }

  get refusal() {
    return this.cause ? causeText(this.cause) : "";
  }

  get waiting() {
    return this.track.waiting + this.ledger.waiting;
  }

  get lost() {
    return this.ledger.lost;
  }

  /** Ends the wait for keys that are gone. */
  search() {
    for (let left = searchesToWait; left > 0; left--) this.ledger.onSearch();
    return this;
  }

  /** Looks without a line, also at a quiet stream. */
  async poll() {
    this.cut();
    for (let left = 14; left > 0; left--) await this.visit();
    return this;
  }

  /** `between` runs before each step at the site. */
  async visit(between?: () => Promise<unknown>) {
    if (this.trustsCentre) this.track.copy.onSafe(this.track.copy.receipt());
    const visit = this.track.visit(true, 2 ** 25);
    for (let step = visit.next(); ;) {
      if (step.done) {
        if ("batch" in step.value) this.flying.push(step.value.batch);
        if (step.value.kind === "refused") this.cause = step.value.cause;
        return step.value.kind;
      }
      await between?.();
      const replies = await Promise.all(step.value.map((command) => siteLink.send(command)));
      step = visit.next(replies);
    }
  }

  async ask() {
    while (!this.track.copy.isVerified) {
      const question = this.track.copy.question();
      this.track.onAnswer(question, await this.arrive({ ...question, items: 0 }));
    }
  }

  arrive(batch: Batch): Promise<Reply> {
    this.sent += batch.items;
    return centreLink.send(["EVAL", scripts[this.track.source.type], "2", ...batch.words]);
  }

  async deliver(count = Infinity) {
    for (const batch of this.flying.splice(0, count)) {
      const verdict = this.track.onReply(batch, await this.arrive(batch));
      if (verdict.kind === "refused") this.cause = verdict.cause;
    }
  }

  /** A new connection. Returns what was under way on the old one. */
  cut() {
    this.track.doubt();
    return this.flying.splice(0);
  }

  /** Runs until two visits in a row find nothing. */
  async settle() {
    await this.deliver();
    this.track.doubt();
    for (let rests = 0, turns = 0; rests < 13; turns++) {
      if (turns > 5000) throw new Error(`it does not settle: ${this.refusal}`);
      await this.ask();
      const kind = await this.visit();
      rests = kind === "rest" || kind === "gone" ? rests + 1 : 0;
      await this.deliver();
    }
    return this.search();
  }
}

/** Returns a function that puts these keys back as they are now. */
async function copyOf(end: "site" | "centre", ...keys: string[]) {
  const client = binaryClients[end]!;
  const dumps = await Promise.all(keys.map((key) => client.must("DUMP", key)));
  return async () => {
    for (const [at, key] of keys.entries()) {
      await client.must("DEL", key);
      if (dumps[at] !== null) await client.must("RESTORE", key, 0, dumps[at] as Uint8Array);
    }
  };
}
export const siteCopy = (key: string) => copyOf("site", key);
export const centreCopy = ({ track }: Sender) =>
  copyOf("centre", PREFIX + track.source.key, track.copy.stateKey);

export async function add(key: string, from: number, to: number, value = (n: number) => `${n}`) {
  await Promise.all(
    counting(from, to).map((n) => site("XADD", key, `${n}-0`, "v", value(Number(n)))),
  );
}
export const valuesAt = async (key: string) =>
  (await entriesOf(centre, PREFIX + key)).map(([, words]) => words.slice(2));
export const counting = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, at) => `${from + at}`);
