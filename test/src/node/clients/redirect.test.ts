/** CLIENT CAPA redirect, with the replies of Valkey 9.1. */
import { expect, test } from "bun:test";
import { ReplyError } from "../../../support/clients/resp-client.ts";
import { startServer, until } from "../../../support/servers/server.ts";

test("after FAILOVER, the former primary sends capable clients to the new one", async () => {
  const args = ["--save", "", "--repl-diskless-sync-delay", "0"];
  const [first, second] = await Promise.all([startServer({ args }), startServer({ args })]);
  try {
    const connect = async (...capabilities: string[]) => {
      const client = await first.connect();
      await client.must("CLIENT", "CAPA", "unknown", ...capabilities);
      return client;
    };
    const plain = await connect();
    const client = await connect("redirect");
    const blocked = await connect("redirect");
    const inMulti = await connect("redirect");
    const shows = (text: string) => async () => String(await plain.call("INFO")).includes(text);
    await (await second.connect()).must("REPLICAOF", "127.0.0.1", first.port);
    await client.must("SET", "k", "v");
    await inMulti.must("MULTI");
    await inMulti.must("SET", "k", "w");
    const popped = blocked.call("BLPOP", "list", 0);
    await until(shows("blocked_clients:1"));
    await until(shows("state=online"));
    await plain.must("FAILOVER");

    const redirect = new ReplyError(`REDIRECT 127.0.0.1:${second.port}`);
    expect(await client.call("SET", "k", "w")).toEqual(redirect);
    expect(await (await second.connect()).call("SET", "other", 1)).toBe("OK");
    expect(await popped).toEqual(redirect);
    expect(await blocked.call("PING")).toBe("PONG");
    expect(await inMulti.call("EXEC")).toEqual(redirect);
    expect(await inMulti.call("EXEC")).toEqual(new ReplyError("ERR EXEC without MULTI"));
    const script = ["EVAL", "return redis.call('GET', KEYS[1])", 1, "k"];
    for (const read of [["GET", "k"], ["DBSIZE"], script]) {
      expect(await client.call(...read)).toEqual(redirect);
    }
    expect(await client.call("READONLY")).toBe("OK");
    expect([await client.call("GET", "k"), await client.call(...script)]).toEqual(["v", "v"]);
    expect(await client.call("DEL", "k")).toEqual(redirect);
    await client.must("RESET");
    expect(await client.call("GET", "k")).toEqual(redirect);
    expect(await plain.call("GET", "k")).toBe("v");
    expect(String(await plain.call("DEL", "k"))).toContain("READONLY");
  } finally {
    await Promise.all([first.stop(), second.stop()]);
  }
});
