/** What Redis has changed in old commands since 7.0. Atoll and the real servers must pass the same table. */
import { expect, test } from "bun:test";
import { connect } from "node:net";
import { testWithLater } from "../support/servers/later-servers.ts";
import { asOracle, testWithRedis } from "../support/servers/oracle.ts";
import { type ServerOptions, startServer, until } from "../support/servers/server.ts";

/** Commands are inline, with `;` between them. Replies have a blank for each line end, and no lengths of strings. */
interface VersionChange {
  readonly title: string;
  /** Sent by another client before. */
  readonly setup?: string;
  readonly commands: string;
  /** Sent by the other client when `commands` block. */
  readonly meanwhile?: string;
  /** The replies of Redis 7.0, and of Redis 8.8. */
  readonly old: RegExp;
  readonly later: RegExp;
}

const linesOf = (commands: string): string => commands.replaceAll("; ", "\r\n");

const flatten = (replies: string): string =>
  replies
    .replace(/\$\d+\r\n/g, "")
    .replaceAll("\r\n", " ")
    .trimEnd();

const listen = "HELLO 3; SUBSCRIBE news";
const group = "XGROUP CREATE s g 0 MKSTREAM";
const wait = "XREADGROUP GROUP g c BLOCK 0 STREAMS s >";
const user = "ACL SETUSER ann reset on nopass +@all -set ~a &a";
const sameTime = `EVAL "local t = redis.call('TIME') for i = 1, 1e5 do end return t[2] == redis.call('TIME')[2]" 0`;

const versionChanges: readonly VersionChange[] = [
  {
    title: "a client's own messages follow the reply to PUBLISH",
    commands: `${listen}; PUBLISH news a; PUBLISH news b; PING`,
    old: /news a :1 >3 message news b :1 \+PONG$/,
    later: /news :1 :1 >3 message news a :1 >3 message news b \+PONG$/,
  },
  {
    title: "they follow the reply to EXEC",
    commands: `${listen}; MULTI; PUBLISH news a; INCR n; EXEC; PING`,
    old: /\*2 >3 message news a :1 :1 \+PONG$/,
    later: /\*2 :1 :1 >3 message news a \+PONG$/,
  },
  {
    title: "so do those of patterns and shard channels",
    commands: "HELLO 3; PSUBSCRIBE n*; SSUBSCRIBE m; MULTI; PUBLISH n a; SPUBLISH m b; EXEC",
    old: /\*2 >4 pmessage n\* n a :1 >3 smessage m b :1$/,
    later: /\*2 :1 :1 >4 pmessage n\* n a >3 smessage m b$/,
  },
  {
    title: "they arrive also if the transaction unsubscribes",
    commands: `${listen}; MULTI; PUBLISH news a; UNSUBSCRIBE news; EXEC`,
    old: /\*2 >3 message news a :1 >3 unsubscribe news :0$/,
    later: /\*2 :1 >3 unsubscribe news :0 >3 message news a$/,
  },
  {
    title: "they follow the reply of a script",
    commands: `${listen}; EVAL "redis.call('PUBLISH', 'news', 'a') return 7" 0; PING`,
    old: /news a :7 \+PONG$/,
    later: /:7 >3 message news a \+PONG$/,
  },
  {
    title: "a client's own notifications follow the reply",
    setup: "CONFIG SET notify-keyspace-events KA",
    commands: "HELLO 3; SUBSCRIBE __keyspace@0__:k; SET k v; DEL k",
    old: /set \+OK >3 message \S+ del :1$/,
    later: /\+OK >3 message \S+ set :1 >3 message \S+ del$/,
  },
  ...[
    [
      "DEL s",
      /^-UNBLOCKED/,
      /^-NOGROUP No such key 's' or consumer group 'g' in XREADGROUP/,
    ] as const,
    ["FLUSHALL", /^-UNBLOCKED/, /^-NOGROUP No such key/] as const,
    ["SET s v", /^-UNBLOCKED/, /^-WRONGTYPE/] as const,
    ["XGROUP DESTROY s g", /^-NOGROUP the consumer group/, /^-NOGROUP No such key/] as const,
  ].map(([meanwhile, old, later]) => {
    return {
      title: `a waiting consumer after ${meanwhile}`,
      setup: group,
      commands: wait,
      meanwhile,
      old,
      later,
    };
  }),
  {
    title: "a waiting XREAD gets all streams that have news, also after a deletion",
    commands: "XREAD BLOCK 0 STREAMS s t $ $",
    meanwhile: "SET s v; DEL s; MULTI; XADD t 1 f v; XADD s 2 f v; EXEC",
    old: /^\*1 \*2 t /,
    later: /^\*2 \*2 s .* t /,
  },
  {
    title: "it gets no empty reply for an entry that is deleted already",
    commands: "XREAD BLOCK 0 STREAMS s $",
    meanwhile: "MULTI; XADD s 1 f v; XDEL s 1; EXEC; XADD s 2 f v",
    old: / s \*0$/,
    later: / s \*1 \*2 2-0 /,
  },
  {
    title: "it gets more than 1000 entries",
    commands: "XREAD BLOCK 0 STREAMS s $",
    meanwhile: `EVAL "for i = 1, 1001 do redis.call('XADD', 's', i, 'f', 'v') end" 0`,
    old: / s \*1000 /,
    later: / s \*1001 /,
  },
  ...[
    ["BLPOP a b 0", "RPUSH b x; RPUSH a x"] as const,
    ["BLMPOP 0 2 a b LEFT", "RPUSH b x; RPUSH a x"] as const,
    ["BZPOPMIN a b 0", "ZADD b 1 x; ZADD a 1 x"] as const,
  ].map(([commands, writes]) => ({
    title: `a waiting ${commands} prefers its first key`,
    commands,
    meanwhile: `MULTI; ${writes}; EXEC`,
    old: /^\*\d b /,
    later: /^\*\d a /,
  })),
  ...["XREADGROUP GROUP g c STREAMS s >", "XCLAIM s g c 0 1", "XAUTOCLAIM s g c 0 0"].map(
    (attempt) => ({
      title: `${attempt} creates its consumer without an entry`,
      setup: `${group}; ${attempt}`,
      commands: "XINFO CONSUMERS s g",
      old: /^\*0$/,
      later: /^\*1 \*8 name c pending :0 idle :\d+ inactive :-1$/,
    }),
  ),
  {
    title: "XINFO has the time of a consumer's last entry",
    setup: `${group}; XGROUP CREATECONSUMER s g c`,
    commands: "XINFO CONSUMERS s g; XINFO STREAM s FULL",
    old: /^\*1 \*6 name c pending :0 idle :\d+ \*18 .* \*8 name c seen-time :\d+ pel-count/,
    later: /inactive :-1 .* \*10 name c seen-time :\d+ active-time :-1 pel-count/,
  },
  {
    title: "XSETID stays above deleted entries",
    commands: "XADD s 5 f v; XDEL s 5; XSETID s 4",
    old: /\+OK$/,
    later: /smaller than current max_deleted_entry_id$/,
  },
  { title: "TIME stands still in a script", commands: sameTime, old: /^\$-1$/, later: /^:1$/ },
  {
    title: "TIME stands still in a transaction",
    commands: `MULTI; TIME; ${sameTime}; TIME; EXEC`,
    old: /\*2 (\d+ \d+) \$-1 \*2 (?!\1$)/,
    later: /\*2 (\d+ \d+) :1 \*2 \1$/,
  },
  ...["AUTH nobody x", "nonsense"].map((rest) => ({
    title: `a HELLO that fails at ${rest} sets no name`,
    commands: `HELLO 2 SETNAME me ${rest}; CLIENT GETNAME`,
    old: / me$/,
    later: /\$-1$/,
  })),
  {
    title: "a HELLO that fails does not log in",
    setup: user,
    commands: `HELLO 2 AUTH ann x SETNAME "a b"; ACL WHOAMI`,
    old: / ann$/,
    later: / default$/,
  },
  {
    title: "errors of ACL",
    setup: user,
    commands: "AUTH ann x; SET a v; GET b; PUBLISH b m; ACL DRYRUN ann GET b",
    old: /(-NOPERM this user has no .*){3} This user has no/,
    later:
      /User ann has no permissions to run the 'set' command -NOPERM No permissions to access a key -NOPERM No permissions to access a channel User ann has/,
  },
  {
    title: "errors of ACL in a script",
    setup: user,
    commands: `AUTH ann x; EVAL "return redis.pcall('SET', 'a', 'v')" 0`,
    old: /-ERR The user executing the script can't run/,
    later: /-ERR ACL failure in script: User ann has no permissions to run the 'set' command$/,
  },
  {
    title: "BITCOUNT and BITPOS check their arguments first",
    commands: "BITCOUNT k a b; BITPOS k 1 0 1 x",
    old: /^:0 :-1$/,
    later: /^-ERR value is not an integer.* -ERR syntax error$/,
  },
  {
    title: "LPOS and LREM refuse the lowest integer",
    commands: "LPOS k v RANK -9223372036854775808; LREM k -9223372036854775808 v",
    old: /^\$-1 :0$/,
    later: /^(-ERR value is out of range.*){2}/,
  },
  {
    title: "a transaction that only reads runs when memory is full",
    setup: "CONFIG SET maxmemory 1",
    commands: "MULTI; GET k; EXEC; MULTI; SET k v; EXEC",
    old: /^\+OK -OOM .* -EXECABORT .* -OOM .* -EXECABORT/,
    later: /^\+OK \+QUEUED \*1 \$-1 \+OK -OOM .* -EXECABORT/,
  },
  {
    title: "numbers that a script passes to a command",
    commands: `EVAL "redis.call('RPUSH', 'k', 19.99, 1e8, 1e17, 1e-7, tonumber('-0'))" 0; LRANGE k 0 -1`,
    old: / 19.989999999999998 100000000 1e\+17 9.9999999999999995e-08 -0$/,
    later: / 19.99 100000000 100000000000000000 1e-7 0$/,
  },
  {
    title: "scores in ZSCAN and DUMP",
    commands: "CONFIG SET rdbcompression no; ZADD k 0.1 m; ZSCAN k 0; DUMP k",
    old: / m 0.10000000000000001 .*0.10000000000000001/s,
    later: / m 0.1 .*0\.1(?!0)/s,
  },
  {
    title: "SORT stores a list with the configured size of nodes",
    setup: "CONFIG SET list-max-listpack-size 2; RPUSH k 1 2 3 4 5",
    commands: "SORT k STORE d; DUMP d; CONFIG SET list-max-listpack-size -2",
    // The second byte is the number of nodes.
    old: /^:5 .\cA/,
    later: /^:5 .\cC/,
  },
  {
    title: "coordinates",
    commands: "GEOADD k 13.361389 38.115556 m; GEOPOS k m",
    old: / 13.36138933897018433 38.11555639549629859$/,
    later: / 13.361389338970184 38.1155563954963$/,
  },
];

/** Sends the commands on a new connection, and returns all that arrives before the reply to a final QUIT. */
function converse(port: number, commands: string): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = "";
    const socket = connect(port, "127.0.0.1").setEncoding("latin1").on("error", reject);
    socket.on("data", (part) => {
      text += part;
    });
    socket.on("end", () => resolve(flatten(text.replace(/\+OK\r\n$/, ""))));
    socket.write(`${linesOf(commands)}\r\nQUIT\r\n`);
  });
}

async function expectChanges(side: "old" | "later", options: ServerOptions): Promise<void> {
  const server = await startServer(options);
  const send = (commands: string) => converse(server.port, commands);
  const faults: string[] = [];
  try {
    for (const change of versionChanges) {
      await send(
        `CONFIG SET maxmemory 0 notify-keyspace-events "" save ""; FLUSHALL; ${change.setup ?? "PING"}`,
      );
      const replies = send(change.commands);
      if (change.meanwhile !== undefined) {
        await until(async () => (await send("INFO clients")).includes("blocked_clients:1"));
        await send(change.meanwhile);
      }
      if (!change[side].test(await replies)) faults.push(`${change.title}: ${await replies}`);
    }
  } finally {
    await server.stop();
  }
  expect(faults).toEqual([]);
}

test("Atoll has the later behaviour", () =>
  expectChanges("later", { args: ["--double-format", "shortest"] }));
test("with the version set back, it has the old one", () =>
  expectChanges("old", { args: asOracle }));
testWithLater(["redis8"], "Redis 8.8 has the later behaviour", () =>
  expectChanges("later", { real: "redis8" }),
);
testWithRedis("Redis 7.0 has the old one", () => expectChanges("old", { real: true }));
