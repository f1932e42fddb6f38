/**
 * Clients in random modes of CLIENT TRACKING send random commands of all types. Each must get the same invalidations as
 * from redis-server, between the same replies. `ATOLL_SEED` selects the seed, `ATOLL_COUNT` the number of commands.
 */

import { expect } from "bun:test";
import { Prng } from "../../src/base/prng.ts";
import { seedOr } from "../support/run/seed.ts";
import { testWithRedis } from "../support/servers/oracle.ts";
import { startServer, type TestServer } from "../support/servers/server.ts";
import { genericCommands, stringCommands, withoutSoon } from "./differential/commands.ts";
import { choose } from "./differential/generate.ts";
import { tinyEncodings } from "./differential/settings.ts";
import type { Source } from "./differential/source.ts";
import { encodeStep } from "./differential/step.ts";
import { typeCommands } from "./differential/types.ts";
import { Values } from "./differential/values.ts";
import { itemsOf, Wire } from "./differential/wire.ts";

const seed = seedOr(12);
const count = Number(process.env["ATOLL_COUNT"] ?? 4000);

/** The first three connections send commands, two of them in RESP3. One subscribes, and one tracks all keys. */
const setups = [
  ["HELLO 3"],
  ["HELLO 3"],
  ["HELLO 2"],
  ["SUBSCRIBE __redis__:invalidate"],
  ["HELLO 3", "CLIENT TRACKING on BCAST"],
];
const subscriber = 3;

const options = [
  ...["BCAST", "bcast", "OPTIN", "OPTOUT", "NOLOOP", "REDIRECT <id>", "redirect <id>"],
  ...["BCAST PREFIX a", "BCAST PREFIX {t}", "PREFIX {", "PREFIX ", "REDIRECT 0", "REDIRECT x", "x"],
];

/** Commands that wait, have a random result, or differ on purpose (docs/contributing/redis-differences.md). */
const leftOut = /^(b[lrz].*pop.*|blmove|block|spop|swapdb|storedist|fail)$/i;

function dataCommand(source: Source): string[] {
  const families = [stringCommands, genericCommands, typeCommands, typeCommands];
  for (;;) {
    const line = withoutSoon(choose(source.prng.pick(families), source));
    // PFADD may change a damaged HyperLogLog before it fails. Redis does not report that change.
    if (!/^pf/i.test(line[0] ?? "") && line.some((word) => /hll|^HYLL/.test(word))) continue;
    if (line.length > 0 && !line.some((word) => leftOut.test(word))) return line;
  }
}

function pipeline(source: Source): string[][] {
  const { prng, values } = source;
  if (prng.chance(0.1)) {
    const chosen = Array.from({ length: prng.below(3) }, () => prng.pick(options));
    const lines = [["TRACKING on", ...chosen].join(" "), "GETREDIR", "TRACKINGINFO"];
    if (prng.chance(0.5)) lines.unshift("TRACKING off");
    return lines.map((line) => `CLIENT ${line}`.split(" "));
  }
  if (prng.chance(0.1)) {
    const name = prng.pick(["get", "del", "type", "incr"]);
    return [["EVAL", `redis.pcall('${name}', KEYS[1])`, "2", values.key(), values.key()]];
  }
  const lines = Array.from({ length: 1 + prng.below(20) }, () => dataCommand(source));
  if (prng.chance(0.2)) lines.splice(0, lines.length, ["MULTI"], ...lines, ["EXEC"]);
  if (prng.chance(0.4)) {
    lines.unshift(["CLIENT", "CACHING", prng.pick(["yes", "NO", "x"])], ["CLIENT", "TRACKINGINFO"]);
  }
  return lines;
}

/** The connections to one server. */
class Side {
  invalidations = 0;
  private readonly wires: Wire[] = [];
  private readonly isBroadcast: boolean[] = [];
  private subscriberId = "";

  async open(server: TestServer): Promise<void> {
    for (const [index, lines] of setups.entries()) {
      const wire = await Wire.open(server.port);
      for (const line of ["CLIENT ID", ...lines]) wire.send(encodeStep(line.split(" ")));
      const [id] = await wire.replies(1 + lines.length);
      if (index === subscriber) this.subscriberId = String(id).slice(1, -2);
      this.wires.push(wire);
    }
  }

  /** Returns the replies to CLIENT, and which keys were invalidated for whom. */
  async run(client: number, lines: readonly string[][]): Promise<string[]> {
    const seen = new Set<string>();
    await this.exchange(client, lines, seen);
    // Broadcasts follow the replies. After a further reply they have been sent.
    await this.exchange(client, [["PING"]], seen);
    await Promise.all(setups.map((_, other) => this.exchange(other, [["PING"]], seen)));
    return [...seen].map((text) => JSON.stringify(text)).sort();
  }

  private async exchange(client: number, lines: readonly string[][], seen: Set<string>) {
    const wire = this.wires[client] as Wire;
    const filled = lines.map((line) => line.map((it) => (it === "<id>" ? this.subscriberId : it)));
    wire.send(Buffer.concat(filled.map((line) => encodeStep(line))));
    for (let at = 0; at < lines.length;) {
      const [reply] = await wire.replies(1);
      if (reply === undefined) throw new Error(`no reply to ${lines[at]}`);
      const text = reply.toString("latin1");
      const head =
        /^(>2\r\n\$10\r\n|\*3\r\n\$7\r\nmessage\r\n\$20\r\n__redis__:)invalidate\r\n/.exec(text);
      if (head !== null) {
        // How broadcasts are grouped depends on how the server divides the input.
        const place = this.isBroadcast[client] ? "" : `before reply ${at}`;
        const keys = reply.subarray(head[0].length);
        const names = keys[0] === 0x2a ? (itemsOf(keys) ?? []) : ["all"];
        for (const key of names) seen.add(`client ${client} ${place}: ${key.toString("latin1")}`);
        this.invalidations += client < subscriber ? names.length : 0;
        continue;
      }
      const [name, subcommand] = lines[at++] ?? [];
      if (name === "CLIENT") seen.add(`${at}: ${text.replace(`:${this.subscriberId}\r`, ":<id>")}`);
      if (subcommand === "TRACKINGINFO") this.isBroadcast[client] = text.includes("bcast");
    }
  }
}

testWithRedis(
  `invalidations after random commands equal redis-server's (ATOLL_SEED=${seed})`,
  async () => {
    const args = ["--save", "", "--enable-debug-command", "yes", "--proto-max-bulk-len", "1mb"];
    args.push(...tinyEncodings.flatMap(([name, value]) => [`--${name}`, value]));
    const servers = await Promise.all([startServer({ args }), startServer({ args, real: true })]);
    try {
      const ours = new Side();
      const theirs = new Side();
      await Promise.all([ours.open(servers[0]), theirs.open(servers[1])]);
      const prng = new Prng(seed);
      const source = { prng, values: new Values(prng, false) };
      for (let done = 0; done < count;) {
        const client = prng.below(subscriber);
        const lines = pipeline(source);
        const [got, wanted] = await Promise.all([
          ours.run(client, lines),
          theirs.run(client, lines),
        ]);
        const shown = lines.map((line) => JSON.stringify(line).slice(0, 150)).join("\n");
        expect(got, `client ${client} after ${done} commands:\n${shown}`).toEqual(wanted);
        done += lines.length;
      }
      expect(ours.invalidations).toBeGreaterThan(count / 50);
    } finally {
      await Promise.all(servers.map((server) => server.stop()));
    }
  },
  300_000,
);
