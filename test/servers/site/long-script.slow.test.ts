/** A script that runs for longer than the node timeout, on a site of real boxes. */
import { expect, test } from "bun:test";
import { RespClient } from "../../support/clients/resp-client.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { plainPortOf } from "./reshaping.ts";

const spin = `
  local due = os.clock() + ARGV[1]
  while os.clock() < due do end
  return redis.call('INCR', KEYS[1])`;

test.each([1, 3])(
  "with %i shards, a script of 8 s gets its reply, and the other clients stay connected",
  async (shards) => {
    await using site = await TestSite.create({
      args: ["--shards", `${shards}`],
      nodeTimeoutMs: "default",
    });
    for (const each of site.boxes) each.args.push("--plain-port", `${plainPortOf(site)}`);
    await site.found();
    const ownerIds = async () => ownersOf(await site.untilHealthy()).map(({ id }) => id);
    const before = await ownerIds();
    await using stack = new AsyncDisposableStack();
    const connect = async (box) => {
      const client = await RespClient.connect({ host: box.host, port: plainPortOf(site) });
      await client.must("AUTH", box.password);
      return stack.adopt(client, (it) => it.close());
    };
    const subscribers = await Promise.all(site.boxes.map(connect));
    const workers = await Promise.all(site.boxes.map(connect));
    const writers = await Promise.all(site.boxes.map(connect));
    for (const client of subscribers) await client.must("SUBSCRIBE", "news", "__keyevent@0__:set");
    for (const client of subscribers) await client.next();
    const jobs = Promise.all(workers.map((client) => client.call("BLPOP", "{a}jobs", 0)));
    for (const client of writers) await client.must("SET", "{a}count", 0);

    const script = writers[0].call("EVAL", spin, 1, "{a}count", 8);
    const writes = writers.slice(1).map((client) => client.call("INCR", "{a}other"));
    expect(await script).toBe(1);
    for (const reply of await Promise.all(writes)) expect(String(reply)).toMatch(/^\d$|BUSY/);

    await writers[1].must("RPUSH", "{a}jobs", 1, 2, 3);
    expect((await jobs).map((job) => job[1]).sort()).toEqual(["1", "2", "3"]);
    await writers[2].must("PUBLISH", "news", "done");
    for (const client of subscribers)
      expect(await client.next()).toEqual(["message", "news", "done"]);
    expect(await ownerIds()).toEqual(before);
    expect(site.history).not.toContain("as failing");
  },
  SITE_TIMEOUT_MS,
);
