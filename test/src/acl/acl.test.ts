/** ACL beside redis-server: both get the same commands, and must reply the same. */

import { beforeEach, expect, test } from "bun:test";
import { latin1 } from "../../../src/base/bytes/bytes.ts";
import { Prng } from "../../../src/base/prng.ts";
import {
  aclCommand,
  categoriesOf70,
  commandRule,
  nameRule,
} from "../../compat/differential/acl.ts";
import { generateSteps } from "../../compat/differential/generate.ts";
import type { Reply, RespClient } from "../../support/clients/resp-client.ts";
import { effort, orSoak } from "../../support/run/effort.ts";
import { seedOr } from "../../support/run/seed.ts";
import { asOracle, describeWithRedis } from "../../support/servers/oracle.ts";
import { Shared } from "../../support/servers/shared-server.ts";

const seed = seedOr(1);

/** Returns false where Redis checks other keys than the command would use: see docs/contributing/redis-differences.md. */
function hasSameKeys(args: readonly string[]): boolean {
  const line = args.map((word) => (/^\w+$/.test(word) ? word.toLowerCase() : "x")).join(" ");
  if (line.startsWith("georadius")) return !line.includes(" store");
  if (line.startsWith("pfmerge")) return args.length > 2;
  const validRead = /^\w+( (count|block|group \w+) \w+| noack)* streams( \w+ \w+)+$/;
  return !line.startsWith("xread") || validRead.test(line);
}

describeWithRedis("ACL beside redis-server", () => {
  const atoll = new Shared({ args: asOracle });
  const real = new Shared({ real: true });

  async function expectSame(commands: readonly (readonly string[])[]): Promise<string[]> {
    const [ours = [], theirs = []] = await Promise.all(
      [atoll, real].map(({ client }) =>
        Promise.all(commands.map((args) => client.rawCall(...args.map(latin1)))),
      ),
    );
    const at = ours.findIndex((reply, index) => reply !== theirs[index]);
    expect(ours[at], JSON.stringify([commands[0], commands[at]])).toBe(theirs[at]);
    return ours;
  }

  /** Runs lines of the form `client: command`, with `·` for blanks in arguments. Compares replies, counters and ACL LOG. */
  async function expectSameScene(scene: string): Promise<void> {
    const [ours, theirs] = await Promise.all([atoll, real].map((side) => play(side, scene)));
    expect(ours).toEqual(theirs);
  }

  async function play(side: Shared, scene: string): Promise<string[]> {
    const clients = new Map<string, RespClient>([["admin:", side.client]]);
    const seen: string[] = [];
    for (const line of scene.trim().split(/\n\s*/)) {
      const [who = "", ...args] = line.split(" ").map((word) => word.replaceAll("·", " "));
      const client = clients.get(who) ?? (await side.server.connect());
      clients.set(who, client);
      seen.push(`${line} -> ${await client.rawCall(...args).catch(() => "closed")}`);
    }
    for (const client of clients.values()) if (client !== side.client) client.close();
    for (const entry of (await side.call("ACL", "LOG", 100)) as Reply[][]) {
      seen.push(`${entry.slice(0, 10)} ${/cmd=\S+ user=\S+/.exec(String(entry[13]))}`);
    }
    const counters = await side.info("errorstats", "commandstats");
    return [
      ...seen,
      ...[...counters].map((pair) => String(pair).replace(/usec.*?,rej/, "rej")).sort(),
    ];
  }

  beforeEach(async () => {
    const lines = [
      "ACL DELUSER ann bob",
      "ACL SETUSER default on nopass ~* &* +@all",
      "ACL LOG RESET",
      "FLUSHALL",
      "CONFIG RESETSTAT",
    ];
    await expectSame(lines.map((line) => line.split(" ")));
  });

  test(`random rules are accepted, refused and shown in the same way, seed ${seed}`, async () => {
    const prng = new Prng(seed);
    await expectSame(
      Array.from({ length: effort(1000, orSoak(2000, 5000)) }, () => aclCommand(prng)),
    );
  });

  test(`random users may run the same random commands, seed ${seed}`, async () => {
    const prng = new Prng(seed);
    const some = (rule: typeof nameRule) => Array.from({ length: prng.below(5) }, () => rule(prng));
    const selector = () => [prng.pick(["+@all", "-@all"]), ...some(commandRule), ...some(nameRule)];
    const verdicts = new Set<string>();
    for (let round = 0; round < effort(10, orSoak(20, 40)); round++) {
      const commands = generateSteps(seed * 1000 + round, {
        count: 200,
        protocol: 2,
        cluster: false,
      })
        .flatMap((step) =>
          step.kind === "command" ? [step.args.map((arg) => arg.slice(0, 60))] : [],
        )
        .filter(hasSameKeys)
        .concat(
          [
            "PUBLISH a b",
            "SUBSCRIBE a b1",
            "PSUBSCRIBE ?",
            "PSUBSCRIBE a",
            "SSUBSCRIBE {t}s",
            "SUNSUBSCRIBE a",
            "GEORADIUS a 0 0 1 m STORE b1",
            "MIGRATE h 1  0 0 AUTH keys KEYS a b2",
          ].map((line) => line.split(" ")),
        );
      const more = prng.chance(0.5) ? [`(${selector().join(" ")})`] : [];
      const replies = await expectSame([
        ["ACL", "SETUSER", "ann", "reset", ...selector(), ...more],
        ...commands.map((args) => ["ACL", "DRYRUN", "ann", ...args]),
      ]);
      for (const reply of replies) verdicts.add(/\w*(?=\r\n$)/.exec(reply)?.[0] ?? "");
    }
    expect([...verdicts]).toEqual(expect.arrayContaining(["OK", "command", "key", "channel"]));
  });

  test("categories have the same commands", async () => {
    const [ours = [], theirs = []] = (await Promise.all(
      [atoll, real].map((side) => side.call("COMMAND", "LIST")),
    )) as string[][];
    for (const category of categoriesOf70) {
      const names = async (side: Shared) =>
        ((await side.call("ACL", "CAT", category)) as string[])
          .filter((name) => ours.includes(name) && theirs.includes(name))
          .sort();
      expect(await names(atoll)).toEqual(await names(real));
    }
  });

  test("logging in and out", () =>
    expectSameScene(`
      admin: ACL SETUSER ann >one >two +acl|whoami
      a: AUTH ann one
      admin: ACL SETUSER ann on
      a: AUTH one
      a: auth nobody one
      a: HELLO 2 AUTH ann three
      a: AUTH ann two
      a: AUTH ann three
      a: ACL WHOAMI
      admin: ACL SETUSER ann off
      a: ACL WHOAMI
      a: PING
      a: RESET
      a: PING
      admin: ACL SETUSER default off
      a: PING
      b: PING
      b: AUTH default any
      admin: ACL SETUSER default on
      b: PING
      admin: CONFIG SET requirepass secret
      b: PING
      b: AUTH secret
      admin: ACL GETUSER default
      admin: CONFIG SET requirepass ${""}
      c: PING
      c: ACL GENPASS 0
      c: ACL GENPASS x
      c: ACL LOG x
      c: ACL LOG -1`));

  test("commands, keys and channels; in transactions and scripts", () =>
    expectSameScene(`
      admin: ACL SETUSER ann on nopass +@all -incr -config|set ~a* %R~r* %W~w* &news
      a: AUTH ann any
      a: INCR a
      a: INCR a
      a: CONFIG SET hz 10
      a: MSET a 1 b 2
      a: SET w 1
      a: SET w 1 GET
      a: COPY r w
      a: COPY w r
      a: BITFIELD r GET u8 0
      a: BITFIELD r GET u8 0 SET u8 0 1
      a: SORT alist BY b*
      a: SORT_RO alist GET b*
      a: SORT alist BY nosort STORE r
      a: PUBLISH other x
      a: PSUBSCRIBE n*
      a: MULTI
      a: GET b
      a: EXEC
      a: EVAL return·1 1 r
      a: EVAL return·redis.call('incr','a') 0
      a: EVAL return·redis.pcall('get','b') 0
      a: EVAL return·redis.call('publish','b','x') 0
      a: EVAL return·redis.call('sort','alist','get','b*') 0
      a: EVAL return·{redis.acl_check_cmd('get','a'),redis.acl_check_cmd('get','b'),ARGV[1]} 0 x
      admin: EVAL return·redis.call('incr','b') 0
      a: MULTI
      a: SET a 1
      a: GET r
      a: PUBLISH news x
      a: ECHO x
      admin: ACL SETUSER ann -set resetkeys resetchannels
      a: EXEC
      admin: ACL SETUSER ann -exec (+sort %R~*)
      a: SORT alist BY b*
      a: MULTI
      a: EXEC
      a: PING
      admin: KEYS a*`));

  test("clients are disconnected when they lose a channel or their user", () =>
    expectSameScene(`
      admin: ACL SETUSER ann on nopass +@all &a* &b* &c*
      admin: ACL SETUSER bob on nopass +@all
      ${["a", "b", "c", "d", "e"].map((name) => `${name}: AUTH ann x`).join("\n")}
      a: SUBSCRIBE a1
      b: PSUBSCRIBE b*
      c: SSUBSCRIBE c1
      d: SUBSCRIBE b1
      admin: ACL SETUSER ann resetchannels (&b?)
      a: PING
      b: PING
      c: PING
      d: PING
      e: ACL DELUSER ann
      d: PING
      e: PING
      f: AUTH bob x
      admin: CLIENT KILL USER ann
      admin: CLIENT KILL USER bob
      f: PING`));
});
