/**
 * Random commands of all types must cause the same keyspace notifications, in the same order, as in redis-server.
 * `ATOLL_SEED` selects the seed, `ATOLL_COUNT` the number of commands.
 */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { Prng } from "../../../src/base/prng.ts";
import {
  genericCommands,
  stringCommands,
  withoutSoon,
} from "../../compat/differential/commands.ts";
import { choose } from "../../compat/differential/generate.ts";
import { tinyEncodings, usualEncodings } from "../../compat/differential/settings.ts";
import type { Source } from "../../compat/differential/source.ts";
import { typeCommands } from "../../compat/differential/types.ts";
import { Values } from "../../compat/differential/values.ts";
import type { Reply, RespClient } from "../../support/clients/resp-client.ts";
import { seedOr } from "../../support/run/seed.ts";
import { within } from "../../support/run/time.ts";
import { asOracle, describeWithTools } from "../../support/servers/oracle.ts";
import { startServer, type TestServer } from "../../support/servers/server.ts";

const seed = seedOr(7);
const count = Number(process.env["ATOLL_COUNT"] ?? 1500);

/** Commands with a random result. */
const random = new Set(["spop"]);

describeWithTools(["redis-server"], "keyspace notifications", () => {
  const servers: TestServer[] = [];

  beforeAll(async () => {
    const args = ["--notify-keyspace-events", "KEAmn", "--enable-debug-command", "yes"];
    servers.push(
      await startServer({ args: [...args, ...asOracle] }),
      await startServer({ real: true, args }),
    );
  });
  afterAll(async () => {
    for (const server of servers) await server.stop();
  });

  test(`of random commands equal redis-server's (ATOLL_SEED=${seed})`, async () => {
    const pair = await Promise.all(servers.map((server) => Ear.open(server)));
    const prng = new Prng(seed);
    const source: Source = { prng, values: new Values(prng, false) };
    const families = [stringCommands, genericCommands, typeCommands, typeCommands, typeCommands];
    for (let done = 0; done < count; done += batch) {
      const lines: string[][] = [];
      if (done % 1000 === 0) {
        const encodings = prng.chance(0.5) ? tinyEncodings : usualEncodings;
        lines.push(...encodings.map(([directive, value]) => ["CONFIG", "SET", directive, value]));
      }
      while (lines.length < batch) {
        const line = withoutSoon(choose(prng.pick(families), source));
        const waits = line.some((word) => /^(b[lrz].*pop.*|blmove|block)$/i.test(word));
        // A command without words has no reply.
        if (line.length > 0 && !waits && !random.has((line[0] ?? "").toLowerCase())) {
          lines.push(line);
        }
      }
      const [ours, theirs] = await Promise.all(pair.map((ear) => ear.run(lines)));
      for (const [index, line] of lines.entries()) {
        const where = `${JSON.stringify(line)} (command ${done + index} of seed ${seed}):\n`;
        expect(where + ours?.[index]).toBe(where + theirs?.[index]);
      }
    }
    expect(pair[0]?.heard ?? 0).toBeGreaterThan(count / 2);
    for (const ear of pair) ear.close();
  }, 120_000);
});

const batch = 50;

class Ear {
  heard = 0;
  private mark = 0;

  private constructor(
    private readonly speaker: RespClient,
    private readonly listener: RespClient,
  ) {}

  static async open(server: TestServer): Promise<Ear> {
    const listener = await server.connect();
    await listener.must("PSUBSCRIBE", "__key*__:*");
    return new Ear(await server.connect(), listener);
  }

  /** Returns the events of each command. */
  async run(lines: readonly (readonly string[])[]): Promise<string[]> {
    const marked = lines.flatMap((line) => [
      line.map((word) => Buffer.from(word, "latin1")),
      ["PUBLISH", "__key__:mark", String(++this.mark)],
    ]);
    const unanswered = `no reply to one of ${JSON.stringify(lines)}`;
    const replies = within(this.speaker.pipeline(marked), 20_000, unanswered);
    // The promise is awaited below. Until then this handles its rejection.
    replies.catch(() => {});
    const told: string[] = [];
    let events: string[] = [];
    while (told.length < lines.length) {
      const name = lines[told.length]?.[0] ?? "";
      const awaited = `no event, nor the mark after ${JSON.stringify(lines[told.length])}`;
      const [, , channel, message] = (await within(
        this.listener.next(),
        20_000,
        awaited,
      )) as Reply[];
      if (channel === "__key__:mark") {
        // SORT reads the members of a set in the order of its hash table.
        if (/^sort/i.test(name)) events.sort();
        told.push(events.join("\n"));
        this.heard += events.length;
        events = [];
      } else events.push(`${channel} ${message}`);
    }
    await replies;
    return told;
  }

  close(): void {
    this.speaker.close();
    this.listener.close();
  }
}
