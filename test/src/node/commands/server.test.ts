/** SLOWLOG, DEBUG and similar commands, with their effects. */
import { describe, expect, test } from "bun:test";
import type { Reply } from "../../../support/clients/resp-client.ts";
import { expectAtLeast } from "../../../support/run/time.ts";
import { settle, untilCronRuns } from "../../../support/servers/barriers.ts";
import { startServer, until } from "../../../support/servers/server.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

const shared = new Shared({ args: ["--enable-debug-command", "yes"] });

test("REPLICAOF accepts any host name, also one that cannot be reached", async () => {
  for (const host of ["", "no such host", "["]) {
    expect(await shared.call("REPLICAOF", host, "1")).toBe("OK");
    await untilCronRuns(shared, 1);
    expect(await shared.call("PING")).toBe("PONG");
  }
  expect(await shared.call("REPLICAOF", "NO", "ONE")).toBe("OK");
});

describe("expiry", () => {
  test("keys expire without being accessed, unless active expiry is off", async () => {
    await shared.call("FLUSHALL");
    await shared.call("DEBUG", "SET-ACTIVE-EXPIRE", "0");
    await shared.client.pipeline(
      Array.from({ length: 1000 }, (_, i) => ["SET", `e${i}`, "v", "PX", "1"]),
    );
    await untilCronRuns(shared, 2);
    expect(await shared.call("DBSIZE")).toBe(1000);
    await shared.call("DEBUG", "SET-ACTIVE-EXPIRE", "1");
    await until(async () => (await shared.call("DBSIZE")) === 0);
    expect(Number((await shared.info()).get("expired_keys"))).toBeGreaterThanOrEqual(1000);
  });

  test("FLUSHALL ASYNC frees in slices", async () => {
    await shared.client.pipeline(
      Array.from({ length: 20_000 }, (_, i) => ["SET", `f${i}`, "v".repeat(50)]),
    );
    const before = Number((await shared.info()).get("used_memory"));
    expect(await shared.call("FLUSHALL", "ASYNC")).toBe("OK");
    expect(await shared.call("DBSIZE")).toBe(0);
    await until(async () => {
      const fields = await shared.info();
      const freed = before - Number(fields.get("used_memory"));
      return fields.get("lazyfree_pending_objects") === "0" && freed > 1_000_000;
    });
  });
});

describe("SLOWLOG", () => {
  test("contains engine and host commands, newest first, without passwords", async () => {
    await shared.call("CONFIG", "SET", "slowlog-log-slower-than", "0");
    await shared.call("SLOWLOG", "RESET");
    await shared.call("CLIENT", "SETNAME", "slow");
    await shared.call("SET", "a", "x".repeat(200));
    await shared.call("CONFIG", "SET", "masterauth", "secret");
    await shared.call("DEBUG", "SLEEP", "0.02");
    await shared.call("CONFIG", "SET", "slowlog-log-slower-than", "-1");
    const entries = (await shared.call("SLOWLOG", "GET", "-1")) as Reply[][];
    const lines = entries.map((entry) => (entry[3] as string[]).join(" "));
    expect(lines).toContain(`SET a ${"x".repeat(128)}... (72 more bytes)`);
    expect(lines).toContain("CONFIG SET masterauth (redacted)");
    const sleep = entries.find((entry) => (entry[3] as string[])[0] === "DEBUG");
    expect(Number(sleep?.[2])).toBeGreaterThanOrEqual(20_000);
    expect(sleep?.[5]).toBe("slow");
    expect(entries[0]?.[0]).toBeGreaterThan(Number(entries.at(-1)?.[0]));
    expect(await shared.call("SLOWLOG", "RESET")).toBe("OK");
    expect(await shared.call("SLOWLOG", "LEN")).toBe(0);
  });
});

describe("DEBUG and others", () => {
  test("SLEEP stops the whole server", async () => {
    const other = await shared.server.connect();
    await expectAtLeast(195, async () => {
      shared.client.send("DEBUG SLEEP 0.2\r\n");
      await settle(other);
    });
    expect(await shared.client.next()).toBe("OK");
    other.close();
  });

  test("OBJECT and MEMORY USAGE describe a key", async () => {
    await shared.client.pipeline([
      ["SET", "int", "12345"],
      ["SET", "short", "abc"],
      ["SET", "long", "y".repeat(5000)],
    ]);
    expect(String(await shared.call("DEBUG", "OBJECT", "int"))).toMatch(
      /^Value at:0x[0-9a-f]{12} refcount:1 encoding:int serializedlength:3 lru:\d+ lru_seconds_idle:\d+$/,
    );
    expect(String(await shared.call("DEBUG", "OBJECT", "short"))).toContain(
      "encoding:embstr serializedlength:4 ",
    );
    expect(String(await shared.call("DEBUG", "OBJECT", "long"))).toContain("encoding:raw ");
    const usage = Number(await shared.call("MEMORY", "USAGE", "long"));
    expect(usage).toBeGreaterThan(5000);
    expect(usage).toBeLessThan(7000);
    expect(Number(await shared.call("MEMORY", "USAGE", "short"))).toBeLessThan(64);
    const inside = await shared.client.pipeline([["MULTI"], ["MEMORY", "USAGE", "long"], ["EXEC"]]);
    expect(inside.at(-1)).toEqual([usage]);
  });

  test("TIME and LASTSAVE are seconds since 1970", async () => {
    const before = Math.floor(Date.now() / 1000);
    await shared.call("SAVE");
    const saved = Number(await shared.call("LASTSAVE"));
    const [seconds, micros] = (await shared.call("TIME")) as string[];
    const after = Math.ceil(Date.now() / 1000);
    expect(saved).toBeWithin(before, after + 1);
    expect(Number(seconds)).toBeWithin(before, after + 1);
    expect(Number(micros)).toBeLessThan(1_000_000);
  });

  test("ROLE of a primary without replicas", async () => {
    expect(await shared.call("ROLE")).toEqual(["master", 0, []]);
  });

  test("LOLWUT ends with the version", async () => {
    for (const words of [[], ["VERSION", "5"], ["VERSION", "99", "1"]]) {
      const picture = String(await shared.call("LOLWUT", ...words));
      expect(picture).toContain("#");
      expect(picture).toMatch(/\nRedis ver\. 7\.4\.0 .*\n$/);
    }
  });

  test("COMMAND", async () => {
    const count = (await shared.call("COMMAND", "COUNT")) as number;
    expect(count).toBeGreaterThan(80);
    expect(await shared.call("COMMAND")).toHaveLength(count);
  });

  test("rename-command hides and renames", async () => {
    const server = await startServer({
      config: 'rename-command DEBUG ""\nrename-command CONFIG settings\n',
    });
    const client = await server.connect();
    expect(String(await client.call("DEBUG", "SLEEP", "0"))).toContain("unknown command");
    expect(String(await client.call("CONFIG", "GET", "port"))).toContain("unknown command");
    expect(await client.call("SETTINGS", "GET", "port")).toEqual(["port", String(server.port)]);
    await server.stop();
  });
});
