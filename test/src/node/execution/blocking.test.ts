/**
 * Clients that wait for keys. Each script runs on Atoll and on redis-server, and every client must receive the same
 * bytes from both. A line is `client: command`. The next line does not wait for a reply, but the server has read each
 * line before the next one is sent.
 */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { fileURLToPath } from "node:url";
import { Prng } from "../../../../src/base/prng.ts";
import {
  type Argument,
  encodeCommand,
  type RespClient,
} from "../../../support/clients/resp-client.ts";
import { seedOr } from "../../../support/run/seed.ts";
import { settle, untilBlocked } from "../../../support/servers/barriers.ts";
import { asOracle, describeWithTools } from "../../../support/servers/oracle.ts";
import { startServer, type TestServer, until } from "../../../support/servers/server.ts";
import { infoFields } from "../../../support/servers/shared-server.ts";

/** The bytes that each client has received, by its name. */
type Transcript = Record<string, string>;

/**
 * Runs a script. `until TEXT` waits for a line of INFO or CLUSTER INFO; `a| one | two` sends several commands in one write; `@b` is replaced by the
 * ID of client b.
 */
async function play(server: TestServer, lines: readonly string[]): Promise<Transcript> {
  const clients = new Map<string, RespClient>();
  const ids = new Map<string, string>();
  const heard: Transcript = {};
  const control = await server.connect();
  await control.must("FLUSHALL");
  for (const line of lines) {
    if (line.startsWith("until ")) {
      const facts = async () => (await control.pipeline([["INFO"], ["CLUSTER", "INFO"]])).join();
      await until(
        async () => (await facts()).includes(`${line.slice(6)}\r`),
        20_000,
        () => line,
      );
      await settle(control);
      continue;
    }
    const [, name, mark, rest] = /^(\w+)([:|]) *(.*)$/.exec(line) as string[] as [
      string,
      string,
      string,
      string,
    ];
    let client = clients.get(name);
    if (client === undefined) {
      client = await server.connect();
      ids.set(name, String(await client.must("CLIENT", "ID")));
      clients.set(name, client);
      heard[name] = "";
    }
    const commands = mark === "|" ? rest.split("|") : [rest];
    if (rest === "close") {
      client.close();
      await client.untilClosed();
    } else {
      const parsed = commands.map((text) => wordsOf(text.trim(), ids));
      for (const _ of parsed) {
        void client.nextRaw().then(
          (reply) => {
            // The reply to HELLO contains the client's ID, which differs.
            heard[name] += reply.startsWith("%") ? "hello\r\n" : reply;
          },
          () => {
            heard[name] += "closed";
          },
        );
      }
      client.send(Buffer.concat(parsed.map(encodeCommand)));
    }
    // After this the server has executed the line and has replied to the clients that it unblocked.
    await settle(control);
  }
  for (const client of clients.values()) client.close();
  control.close();
  return heard;
}

function playBoth(
  atoll: TestServer,
  redis: TestServer,
  lines: readonly string[],
): Promise<readonly Transcript[]> {
  return Promise.all([play(atoll, lines), play(redis, lines)]);
}

function wordsOf(text: string, ids: ReadonlyMap<string, string>): Argument[] {
  return text
    .split(" ")
    .map((word) => (word.startsWith("@") ? (ids.get(word.slice(1)) ?? word) : word));
}

const scripts: Readonly<Record<string, readonly string[]>> = {
  "clients are served in the order in which they blocked, as many as a push can serve": [
    "b: BLPOP k 0",
    "c: BRPOP k 0",
    "d: BLPOP k 0",
    "a: RPUSH k 1 2",
    "a: LLEN k",
    "a: RPUSH k 3 4 5",
    "a: LRANGE k 0 -1",
  ],
  "a client that blocks again is served after those that blocked before": [
    "b: BLPOP k 0",
    "c: BLPOP k 0",
    "a: RPUSH k 1",
    "b: BLPOP k 0",
    "a: RPUSH k 2",
    "a: RPUSH k 3",
  ],
  "clients are served before the next command of the same pipeline": [
    "b: BLPOP k 0",
    "a| RPUSH k 1 2 3 | LRANGE k 0 -1 | RPUSH k 4 | LLEN k",
  ],
  "commands that a blocked client has sent run when it is unblocked": [
    "b| BLPOP k 0 | PING | SET x 1 | BLPOP k 0 | GET x | ECHO end",
    "a: RPUSH k 1",
    "a: GET x",
    "a: RPUSH k 2",
  ],
  "clients are served after EXEC, in the order in which keys became ready": [
    "b: BLPOP one two 0",
    "c: BLPOP one 0",
    "a| MULTI | RPUSH two 2 | RPUSH one 1 | LLEN one | EXEC",
    "a: EXISTS one two",
  ],
  "a key that EXEC creates and deletes serves no client": [
    "b: BLPOP k 0",
    "a| MULTI | RPUSH k 1 | DEL k | EXEC",
    "a| MULTI | RPUSH k 1 | DEL k | SET k x | EXEC",
    "a: DEL k",
    "a: RPUSH k 2",
  ],
  "commands inside EXEC do not block": [
    "a| MULTI | BLPOP k 0 | BRPOPLPUSH k l 0 | BLMOVE k l LEFT LEFT 0 | BLMPOP 0 1 k LEFT | EXEC",
    "a| MULTI | BZPOPMIN k 0 | BZMPOP 0 1 k MIN | EXEC",
  ],
  "a value of another type serves no client; clients may wait for both types of one key": [
    "b: BLPOP k 0",
    "c: BZPOPMIN k 0",
    "a: SET k x",
    "a: DEL k",
    "a: ZADD k 1 z",
    "a: LPUSH k l",
    "a: EXISTS k",
  ],
  "all commands that create a key serve clients": [
    "a: RPUSH source 1 2 3",
    "b: BLPOP k 0",
    "a: RENAME source k",
    "b: BLPOP l 0",
    "a: COPY k l",
    "b: BLPOP m 0",
    "a: LMOVE k m LEFT LEFT",
    "a| SELECT 1 | RPUSH o 1 | SELECT 0",
    "b: BLPOP o 0",
    "a: SWAPDB 0 1",
    "a| SELECT 2 | RPUSH p 1 | MOVE p 0",
    "b: BLPOP p 0",
    "a| RPUSH p 2 | MOVE p 0",
  ],
  "a deleted or replaced stream unblocks readers of groups": [
    "a: XGROUP CREATE s g $ MKSTREAM",
    "b: XREADGROUP GROUP g one BLOCK 0 STREAMS s >",
    "a: SET s x",
    "a: DEL s",
    "a: XGROUP CREATE s g $ MKSTREAM",
    "b: XREADGROUP GROUP g one BLOCK 0 STREAMS s >",
    "a: RENAME s t",
    "b: XREADGROUP GROUP g one BLOCK 0 STREAMS t >",
    "a: PEXPIRE t 5",
    "until blocked_clients:0",
    "a: XGROUP CREATE s g $ MKSTREAM",
    "b: XREADGROUP GROUP g one BLOCK 0 STREAMS s >",
    "a: FLUSHALL",
    "a: XGROUP CREATE s g $ MKSTREAM",
    "b: XREADGROUP GROUP g one BLOCK 0 STREAMS s >",
    "a: SWAPDB 0 1",
    "a| SWAPDB 0 1",
    "b: XREADGROUP GROUP g one BLOCK 0 STREAMS s >",
    "a| MULTI | DEL s | XGROUP CREATE s g $ MKSTREAM | EXEC",
    "a: XADD s 1-1 a 1",
    "b: XREADGROUP GROUP g one BLOCK 0 STREAMS s >",
    "a| MULTI | DEL s | RPUSH s 1 | EXEC",
    "a: FLUSHALL",
    "b: XREADGROUP GROUP g one BLOCK 0 STREAMS s >",
  ],
  "XREAD continues to wait while its stream is deleted": [
    "a: XADD s 5-1 a 1",
    "b: XREAD BLOCK 0 STREAMS s $",
    "a: DEL s",
    "a: XADD s 1-1 a 1",
    "a: XADD s 6-1 a 1",
    "b: XREAD BLOCK 0 STREAMS s 7",
    "a: SET s x",
    "a: DEL s",
    "a| XADD t 9-1 a 2 | RENAME t s",
    "b: XREAD COUNT 1 BLOCK 0 STREAMS s $",
    "a| MULTI | XADD s 10-1 a 1 | XADD s 10-2 a 2 | EXEC",
    "b: XREAD BLOCK 0 STREAMS u 0",
    "a: COPY s u",
  ],
  "SORT STORE serves clients that wait for a list": [
    "a: RPUSH l 1 2",
    "b: BLPOP k 0",
    "a: SORT l BY nosort STORE k",
  ],
  "the timeout of XREAD is a whole number of milliseconds": [
    "a: XREAD BLOCK 1.5 STREAMS k 0",
    "a: XREAD BLOCK -1 STREAMS k 0",
    "a| MULTI | XREAD BLOCK 0 STREAMS k $ | EXEC",
    "b: XREAD BLOCK 10 STREAMS k 0",
    "until blocked_clients:0",
  ],
  "all readers get the new entries of the stream that is ready": [
    "a: XADD s 1-1 a 1",
    "b: XREAD BLOCK 0 STREAMS s t $ 0",
    "c: XREAD BLOCK 0 STREAMS s $",
    "a| MULTI | XADD t 1-1 b 2 | XADD s 2-1 a 2 | EXEC",
    "b: XREAD BLOCK 0 STREAMS s 5",
    "a: XADD s 3-1 a 3",
    "a: XADD s 6-1 a 3",
  ],
  "members of groups": [
    "a: XGROUP CREATE s g $ MKSTREAM",
    "b: XREADGROUP GROUP g one BLOCK 0 STREAMS s >",
    "c: XREADGROUP GROUP g two BLOCK 0 STREAMS s >",
    "a: XADD s 1-1 a 1",
    "a: XADD s 2-1 a 2",
    "b: XREADGROUP GROUP g one BLOCK 0 STREAMS s >",
    "a: XGROUP DESTROY s g",
    "a: XGROUP CREATE s g $",
    "b: XREADGROUP GROUP g one BLOCK 0 STREAMS s >",
    "a: DEL s",
  ],
  "a served client can serve others": [
    "b: BLMOVE one two LEFT RIGHT 0",
    "c: BRPOPLPUSH two three 0",
    "d: BLPOP three 0",
    "a: RPUSH one x y",
    "a: LRANGE one 0 -1",
  ],
  "the target's type is checked when the client is served": [
    "b: BLMOVE k target LEFT LEFT 0",
    "a: SET target x",
    "a: RPUSH k 1",
    "a: LRANGE k 0 -1",
  ],
  "counts and sides of BLMPOP and BZMPOP": [
    "b: BLMPOP 0 2 k l RIGHT COUNT 2",
    "a: RPUSH l 1 2 3",
    "a: LRANGE l 0 -1",
    "b: BZMPOP 0 2 y z MAX COUNT 5",
    "a: ZADD z 1 a 2 b",
    "b: BZPOPMAX y z 0",
    "a: ZADD y 1.5 a 3 b",
  ],
  "timeouts in RESP2 and RESP3": [
    "b: BLPOP k 0.03",
    "c: BLMOVE k l LEFT LEFT 0.01",
    "d: HELLO 3",
    "d: BRPOP k l 0.02",
    "e: BZPOPMIN k 0.001",
    "until blocked_clients:0",
    "a: RPUSH k 1",
    "a: LLEN k",
  ],
  "invalid timeouts": [
    "a: BLPOP k abc",
    "a: BLPOP k -1",
    "a: BLPOP k inf",
    "a: BLPOP k 1e400",
    "a: BLPOP k 9.3e15",
    "a: BLPOP k nan",
    "a: BLPOP k 0x10 0",
  ],
  "CLIENT UNBLOCK": [
    "b| BLPOP k 0 | ECHO next",
    "a: CLIENT UNBLOCK @b",
    "b: BLPOP k 0",
    "a: CLIENT UNBLOCK @b TIMEOUT",
    "b: BLPOP k 0",
    "a: CLIENT UNBLOCK @b ERROR",
    "a: CLIENT UNBLOCK @b",
    "a: CLIENT UNBLOCK @a",
    "a: CLIENT UNBLOCK 999999",
    "a: CLIENT UNBLOCK x",
    "a: CLIENT UNBLOCK @b sometimes",
    "b: BLPOP k 0",
    "a| CLIENT UNBLOCK @b | RPUSH k 1 | LLEN k",
    "c: WAIT 1 0",
    "a: CLIENT UNBLOCK @c",
    "c: WAIT 1 0",
    "a: CLIENT UNBLOCK @c ERROR",
  ],
  "a disconnected client is not served": [
    "b: BLPOP k 0",
    "c: BLPOP k 0",
    "d: BLPOP k 0",
    "b: close",
    "a: CLIENT KILL ID @c",
    "a: RPUSH k 1 2",
    "a: LLEN k",
  ],
  "after a pause, clients continue in the order in which they were paused": [
    "b: PING",
    "c: PING",
    "d: PING",
    "a: CLIENT PAUSE 200 WRITE",
    "c: RPUSH k c",
    "d: RPUSH k d",
    "b: RPUSH k b",
    "until blocked_clients:0",
    "a: LRANGE k 0 -1",
  ],
  "timeouts during a pause": [
    "b: BLPOP k 0.05",
    "c: XREAD BLOCK 60 STREAMS s $",
    "d: PING",
    "d: WAIT 1 70",
    "e: PING",
    "a: CLIENT PAUSE 250 ALL",
    "e: ECHO later",
    "a: PING",
    "b: BLPOP l 0.05",
    "a: CLIENT PAUSE 200 WRITE",
    "a: BLPOP l 0.01",
    "until blocked_clients:0",
  ],
  "a key of a type that no client waits for is not ready": [
    "b: BZPOPMIN k l 0",
    "a| MULTI | RPUSH l 1 | DEL l | ZADD k 1 a | ZADD l 1 b | EXEC",
    "a: DEL k l",
    "b: BZPOPMIN k l 0",
    "c: BLPOP x 0",
    "a| MULTI | RPUSH l 1 | DEL l | ZADD k 1 a | ZADD l 1 b | EXEC",
    "a: DEL k l",
    "b: BLPOP k l 0",
    "a| MULTI | FLUSHALL | RPUSH l 1 | RPUSH k 1 | EXEC",
    "a: DEL k l",
    "b: BLPOP k l 0",
    "a| MULTI | SWAPDB 0 1 | RPUSH l 1 | RPUSH k 1 | EXEC",
  ],
  "after SORT overwrites a stream, a list is served only if a client waits for a stream": [
    "a| RPUSH source 1 2 | XADD k 1-1 a 1",
    "b: BLPOP k 0",
    "b: PING",
    "a: XTRIM k MAXLEN 0",
    "a| DEL k | XADD k 2-1 a 1",
    "c: BLPOP m k 0",
    "a| DEL k",
    "c: BLPOP m k 0",
    "a: XADD k 3-1 a 1",
    "a: SORT source BY nosort STORE k",
    "d: XREAD BLOCK 0 STREAMS other $",
    "a| DEL k | XADD k 4-1 a 1",
    "a: SORT source BY nosort STORE k",
    "a: LRANGE k 0 -1",
  ],
  "a client that is unblocked while another one continues runs after it": [
    "b: BRPOPLPUSH m l 0",
    "b: BZPOPMAX k 0",
    "b: LPOP m",
    "c: BRPOP l 0",
    "c: ZADD k 11 11",
    "c: LPOP m",
    "c: LPOP m",
    "a: LPUSH m 1 2 3 4",
  ],
  "deleted stream entries give an empty reply": [
    "b: XREAD BLOCK 0 STREAMS s $",
    "a| MULTI | XADD s 5-1 a 1 | XDEL s 5-1 | EXEC",
    "b: XREAD BLOCK 0 STREAMS s $",
    "a: XADD s MAXLEN 0 6-1 a 1",
    "b: XREAD BLOCK 0 STREAMS s $",
    "a: XSETID s 9-1",
    "a: XADD s 10-1 a 1",
  ],
  "CLIENT REPLY OFF and SKIP": [
    "b| CLIENT REPLY SKIP | BLPOP q 0 | ECHO next",
    "a: RPUSH q 1",
    "a: LLEN q",
    "b| CLIENT REPLY OFF | BLPOP q 0 | ECHO next | CLIENT REPLY ON",
    "a: RPUSH q 1",
    "a: LLEN q",
  ],
  "a change of role unblocks and disconnects clients": [
    "b: BLPOP k 0",
    "c: BZPOPMAX k 0",
    "d| WAIT 1 0 | PING",
    "c: PING",
    "a: REPLICAOF 127.0.0.1 1",
    "b: PING",
    "c: PING",
    "d: PING",
    "a: REPLICAOF NO ONE",
  ],
};

/** Returns a script in which some clients wait and one writes, with a few keys of all types. */
function randomScript(random: Prng): string[] {
  const pick = <T>(choices: readonly T[]): T => choices[random.below(choices.length)] as T;
  const key = (): string => pick(["k", "l", "m"]);
  const side = (): string => pick(["LEFT", "RIGHT"]);
  let next = 1;
  const waits = (): string =>
    pick([
      () => `BLPOP ${key()} 0`,
      () => `BRPOP ${key()} ${key()} 0`,
      () => `BLMOVE ${key()} ${key()} ${side()} ${side()} 0`,
      () => `BRPOPLPUSH ${key()} ${key()} 0`,
      () => `BLMPOP 0 2 ${key()} ${key()} ${side()} COUNT ${1 + random.below(3)}`,
      () => `BZPOPMIN ${key()} ${key()} 0`,
      () => `BZPOPMAX ${key()} 0`,
      () => `BZMPOP 0 2 ${key()} ${key()} MIN COUNT 2`,
      () => `XREAD COUNT 2 BLOCK 0 STREAMS ${key()} ${key()} $ 0`,
      () => `XREADGROUP GROUP g one BLOCK 0 STREAMS ${key()} >`,
      () => `XREADGROUP GROUP g ${pick(["one", "two"])} NOACK COUNT 1 BLOCK 0 STREAMS ${key()} >`,
    ])();
  const writes = (): string =>
    pick([
      () => `RPUSH ${key()} ${next++}`,
      () => `LPUSH ${key()} ${next++} ${next++}`,
      () => `ZADD ${key()} ${next} ${next++}`,
      () => `ZADD ${key()} ${next} ${next++} 1 one`,
      () => `XADD ${key()} ${next++}-1 a 1`,
      () => `XADD ${key()} ${next++}-1 a 1`,
      () => `XGROUP CREATE ${key()} g $ MKSTREAM`,
      () => `XGROUP DESTROY ${key()} g`,
      () => `DEL ${key()}`,
      () => `DEL k l m`,
      () => `SET ${key()} x`,
      () => `RENAME ${key()} ${key()}`,
      () => `COPY ${key()} ${key()} REPLACE`,
      () => `LMOVE ${key()} ${key()} LEFT RIGHT`,
      () => `ZUNIONSTORE ${key()} 1 ${key()}`,
      () => `SORT ${key()} BY nosort STORE ${key()}`,
      () => `ZRANGESTORE ${key()} ${key()} 0 -1`,
      () => `RENAMENX ${key()} ${key()}`,
      () => `MOVE ${key()} 1`,
      () => `PEXPIRE ${key()} -1`,
      () => `XDEL ${key()} ${next - 1}-1`,
      () => `XTRIM ${key()} MAXLEN 0`,
      () => `XADD ${key()} MAXLEN 0 ${next++}-1 a 1`,
      () => `XSETID ${key()} ${next++}-1`,
      () => `XGROUP SETID ${key()} g ${pick(["0", "$"])}`,
      () => `LREM ${key()} 0 ${next - 1}`,
      () => `SADD ${key()} x`,
      () => "FLUSHDB",
      () => "FLUSHALL",
    ])();
  const lines: string[] = [];
  for (let count = 0; count < 80; count++) {
    const choice = random.below(10);
    if (choice < 3) lines.push(`${pick(["b", "c", "d", "e"])}: ${waits()}`);
    else if (choice === 3) lines.push(`${pick(["b", "c", "d", "e"])}| ${waits()} | ${writes()}`);
    else if (choice < 8) lines.push(`a: ${writes()}`);
    else if (choice === 8) {
      const inner = Array.from({ length: 1 + random.below(4) }, writes).join(" | ");
      lines.push(pick([`a| MULTI | ${inner} | EXEC`, `a| ${inner}`]));
    } else
      lines.push(`a: CLIENT UNBLOCK @${pick(["b", "c", "d", "e"])} ${pick(["TIMEOUT", "ERROR"])}`);
  }
  for (const name of ["k", "l", "m"]) {
    lines.push(`a| TYPE ${name} | XINFO GROUPS ${name} | XPENDING ${name} g`);
  }
  return [...lines, "a: DEBUG DIGEST"];
}

describeWithTools(
  ["redis-server"],
  "blocked clients get the same replies as from redis-server",
  () => {
    let atoll: TestServer;
    let redis: TestServer;

    beforeAll(async () => {
      const preload = fileURLToPath(
        new URL("../../../support/preloads/endless-slices.ts", import.meta.url),
      );
      [atoll, redis] = await Promise.all([
        startServer({ preload, args: asOracle }),
        startServer({ real: true }),
      ]);
    });
    afterAll(async () => {
      await Promise.all([atoll.stop(), redis.stop()]);
    });

    for (const [name, lines] of Object.entries(scripts)) {
      test(name, async () => {
        const [ours, theirs] = await playBoth(atoll, redis, lines);
        expect(ours).toEqual(theirs);
        const control = await atoll.connect();
        await until(async () => {
          const fields = infoFields(String(await control.must("INFO", "clients")));
          return fields.get("blocked_clients") === "0";
        });
        control.close();
      });
    }

    // The test's name shows the seed of a failing script. ATOLL_SEED and ATOLL_SEEDS select others.
    const firstSeed = seedOr(1);
    const seeds = Number(process.env["ATOLL_SEEDS"] ?? 3);
    for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
      test(`random script, seed ${seed}`, async () => {
        const lines = randomScript(new Prng(seed));
        const [ours, theirs] = await playBoth(atoll, redis, lines);
        if (!Bun.deepEquals(ours, theirs)) console.log(lines.join("\n"));
        expect(ours).toEqual(theirs);
      });
    }

    test("a blocking command is counted once", async () => {
      const lines = ["b: BLPOP k 0", "b: BLPOP k 0.01", "b: BLPOP k 0", "a: RPUSH k 1 2"];
      const counts = await Promise.all(
        [atoll, redis].map(async (server) => {
          const control = await server.connect();
          await control.must("CONFIG", "RESETSTAT");
          await play(server, lines);
          const fields = infoFields(String(await control.must("INFO", "commandstats", "stats")));
          control.close();
          return [
            /calls=\d+/.exec(fields.get("cmdstat_blpop") ?? "")?.[0],
            /failed_calls=\d+/.exec(fields.get("cmdstat_blpop") ?? "")?.[0],
            fields.get("keyspace_hits"),
            fields.get("keyspace_misses"),
          ];
        }),
      );
      expect(counts[0]).toEqual(counts[1] as (typeof counts)[0]);
    });

    const accounts: Readonly<Record<string, readonly string[]>> = {
      "a client that is served": [
        "b: BLPOP k 0",
        "a: RPUSH k 1",
        "b: BZPOPMIN k 0.02",
        "until blocked_clients:0",
      ],
      "CLIENT UNBLOCK": [
        "b: BLPOP k 0",
        "a: CLIENT UNBLOCK @b",
        "b: WAIT 1 0",
        "a: CLIENT UNBLOCK @b ERROR",
        "b: WAIT 1 20",
        "until blocked_clients:0",
      ],
      "an error when served": [
        "b: BLMOVE k target LEFT LEFT 0",
        "a: SET target x",
        "a: RPUSH k 1",
        "a: XGROUP CREATE s g $ MKSTREAM",
        "b: XREADGROUP GROUP g one BLOCK 0 STREAMS s >",
        "a: XGROUP DESTROY s g",
        "a: DEL s",
      ],
      "one after the other": [
        "b: BLMOVE k l LEFT LEFT 0",
        "c: BRPOPLPUSH l m 0",
        "d: BLMPOP 0 2 k m LEFT COUNT 2",
        "a: RPUSH k 1",
      ],
      "a change of role": [
        "b: BLPOP k 0",
        "c: WAIT 1 0",
        "a: REPLICAOF 127.0.0.1 1",
        "a: REPLICAOF NO ONE",
      ],
      "a refusal": ["b: BLPOP k abc", "b: BLPOP k", "a: SET k x", "b: BLPOP k 0"],
    };
    for (const [name, lines] of Object.entries(accounts)) {
      test(`SLOWLOG and commandstats: ${name}`, async () => {
        const told = await Promise.all(
          [atoll, redis].map(async (server) => {
            const control = await server.connect();
            await control.must("CONFIG", "RESETSTAT");
            await control.must("CONFIG", "SET", "slowlog-log-slower-than", 0);
            await control.must("SLOWLOG", "RESET");
            await play(server, lines);
            const slow = (await control.must("SLOWLOG", "GET", -1)) as [0, 0, 0, string[]][];
            await control.must("CONFIG", "SET", "slowlog-log-slower-than", 10000);
            const stats = String(await control.must("INFO", "commandstats"));
            control.close();
            return {
              slow: slow
                .map(([, , , argv]) => argv.join(" ").replace(/UNBLOCK \d+/, "UNBLOCK"))
                .filter(
                  (text) => !/^(?:PING|INFO|CLUSTER INFO|SLOWLOG|CONFIG|CLIENT ID)/.test(text),
                ),
              stats: [...stats.matchAll(/^(cmdstat_\w+.*?):(calls=\d+,).*?(rejected_.*)\r$/gm)]
                .map(([, command, calls, failures]) => `${command} ${calls}${failures}`)
                .filter((text) => !/ping|config|info|slowlog|client\|id/.test(text))
                .sort(),
            };
          }),
        );
        expect(told[0]).toEqual(told[1] as (typeof told)[0]);
        expect(told[0]?.slow.length).toBeGreaterThan(1);
      });
    }

    test("a thousand clients are served in order while others time out", async () => {
      const clients = await Promise.all(Array.from({ length: 1000 }, () => atoll.connect()));
      const control = await atoll.connect();
      await control.must("FLUSHALL");
      const served: number[] = [];
      const waiting: Promise<unknown>[] = [];
      for (const [index, client] of clients.entries()) {
        const timeout = index % 10 === 9 ? "1.5" : "60";
        waiting.push(
          client.call("BLPOP", `other:${index % 7}`, "k", timeout).then((reply) => {
            if (reply !== null) served.push(index);
          }),
        );
      }
      await until(async () => {
        const fields = infoFields(String(await control.must("INFO", "clients")));
        return fields.get("blocked_clients") === "1000";
      });
      await untilBlocked(control, 900);
      await control.pipeline(
        Array.from({ length: 900 }, (_, at) => ["RPUSH", "k", String(at)] as const),
      );
      await Promise.all(waiting);
      expect(served.length).toBe(900);
      expect(served.every((index) => index % 10 !== 9)).toBe(true);
      expect(await control.call("EXISTS", "k")).toBe(0);
      for (const client of [...clients, control]) client.close();
    });
  },
);

describeWithTools(["redis-server"], "blocked clients of a cluster", () => {
  let atoll: TestServer;
  let redis: TestServer;

  beforeAll(async () => {
    [atoll, redis] = await Promise.all([
      startServer({ cluster: true }),
      startServer({ cluster: true, real: true }),
    ]);
    const ready = [atoll, redis].map(async (server) => {
      const control = await server.connect();
      await control.must("CLUSTER", "ADDSLOTSRANGE", 0, 16383);
      const isUp = async () =>
        /cluster_state:ok/.test(String(await control.must("CLUSTER", "INFO")));
      await until(isUp, 15_000);
      control.close();
    });
    await Promise.all(ready);
  });
  afterAll(async () => {
    await Promise.all([atoll.stop(), redis.stop()]);
  });

  test("get an error when their slot is not served or the cluster is down", async () => {
    for (const coverage of ["no", "yes"]) {
      const lines = [
        `a: CONFIG SET cluster-require-full-coverage ${coverage}`,
        "b: BLPOP {reef}:1 {reef}:2 0",
        "c: BLPOP other 0",
        "a: CLUSTER DELSLOTS SLOT",
        `until blocked_clients:${coverage === "no" ? 1 : 0}`,
        "a: CLUSTER ADDSLOTS SLOT",
        "until cluster_state:ok",
        "a: RPUSH other 1",
        "a: RPUSH {reef}:2 1",
      ];
      const transcripts = await Promise.all(
        [atoll, redis].map(async (server) => {
          const control = await server.connect();
          const number = String(await control.must("CLUSTER", "KEYSLOT", "{reef}"));
          control.close();
          return play(
            server,
            lines.map((line) => line.replace(/SLOTS SLOT$/, `SLOTS ${number}`)),
          );
        }),
      );
      const [ours, theirs] = transcripts;
      // Redis's cron may run between DELSLOTS and the update of the cluster's state.
      if (coverage === "yes")
        theirs.b = theirs.b.replace("Hash slot not served", "The cluster is down");
      expect(ours).toEqual(theirs);
    }
  });

  test("are redirected when their slot moves", async () => {
    const [control, waiting, other] = await Promise.all([
      atoll.connect(),
      atoll.connect(),
      redis.connect(),
    ]);
    const own = Number(await control.must("CLUSTER", "KEYSLOT", "{reef}"));
    const otherId = String(await other.must("CLUSTER", "MYID"));
    // Removes the data of the previous test.
    for (const client of [control, other]) await client.must("FLUSHALL");
    await other.must("CLUSTER", "FLUSHSLOTS");
    await control.must("CLUSTER", "MEET", "127.0.0.1", redis.port);
    await until(async () => String(await control.must("CLUSTER", "NODES")).includes(otherId));
    const reply = waiting.call("BLPOP", "{reef}:1", 0);
    await untilBlocked(control, 1);
    await control.must("CLUSTER", "SETSLOT", own, "NODE", otherId);
    expect(String(await reply)).toContain(`MOVED ${own} 127.0.0.1:${redis.port}`);
    expect(await waiting.call("PING")).toBe("PONG");
    for (const client of [control, waiting, other]) client.close();
  });
});
