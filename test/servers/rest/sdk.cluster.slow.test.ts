/** `@upstash/redis`, unchanged, against one node of a cluster. All nodes need a password. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { Redis } from "@upstash/redis";
import { PlainCluster, type PlainClusterOptions } from "../../support/plain/plain.ts";
import { freePorts } from "../../support/run/ports.ts";
import { describeWithTools } from "../../support/servers/oracle.ts";
import { until } from "../../support/servers/server.ts";
import { restArguments, sdkScenarios, token } from "./sdk-scenarios.ts";

/** Starts a cluster whose last node serves REST. */
function withCluster(options: PlainClusterOptions) {
  const count = options.shards + (options.replicas ?? 0);
  const state = { url: "", plain: undefined as unknown as PlainCluster };
  beforeAll(async () => {
    const port = freePorts(1);
    const ownArgs = Array.from({ length: count }, (_, at) =>
      at === count - 1 ? ["--http-port", String(port), ...restArguments] : [],
    );
    state.plain = await PlainCluster.start({ ...options, ownArgs });
    state.url = `http://127.0.0.1:${port}`;
    for (let at = 0; at < count; at++) {
      const member = state.plain.member(at);
      await member.must("ACL", "SETUSER", "app", "on", ">pass", "~app:*", "+@all");
      await member.must("CONFIG", "SET", "requirepass", "secret", "masterauth", "secret");
    }
  });
  afterAll(() => state.plain.stop());
  return state;
}

describe("one shard, through its replica", () => {
  const state = withCluster({ shards: 1, replicas: 1 });
  sdkScenarios(() => state.url);

  test("the primary's passwords hold, also if the replica's differ", async () => {
    const replica = state.plain.member(1);
    await replica.must("ACL", "SETUSER", "local", "on", ">pass", "~*", "+@all");
    const post = async (authorization: string) => {
      const request = { method: "POST", headers: { authorization }, body: '[["PING"],["PING"]]' };
      return (await fetch(`${state.url}/pipeline`, request)).status;
    };
    expect(await post(`Basic ${btoa("local:pass")}`)).toBe(401);
    const setTokens = (...[all, readOnly, password]: string[]) =>
      replica.must(
        "CONFIG",
        "SET",
        "http-rest-token",
        all!,
        "http-rest-read-only-token",
        readOnly!,
        "requirepass",
        password!,
      );
    await setTokens("", "", "");
    expect(await post("Bearer any")).toBe(401);
    await setTokens(token, "read-only", "secret");
  });

  test("a transaction has any keys, and a subscription outlasts a failover", async () => {
    const redis = new Redis({ url: state.url, token });
    expect(await redis.multi().set("x", 1).rename("x", "y").exec()).toEqual(["OK", "OK"]);
    const received: unknown[] = [];
    const subscriber = redis.subscribe("c");
    subscriber.on("subscribe", () => received.push("subscribed"));
    subscriber.on("message", ({ message }) => received.push(message));
    await until(() => received.length === 1);
    await state.plain.member(1).must("CLUSTER", "FAILOVER");
    await until(() => received.length === 2);
    await until(async () => (await redis.publish("c", "after")) === 1);
    await until(() => received.length > 2);
    expect(received.slice(0, 3)).toEqual(["subscribed", "subscribed", "after"]);
    expect(await redis.incr("y")).toBe(2);
    await subscriber.unsubscribe();
  });
});

describe("three shards", () => {
  const state = withCluster({ shards: 3 });
  sdkScenarios(() => state.url);

  test("a transaction with keys of several slots is refused whole", async () => {
    const redis = new Redis({ url: state.url, token });
    await expect(redis.multi().set("x", 1).set("y", 1).exec()).rejects.toThrow(/CROSSSLOT/);
    expect(await redis.exists("x", "y")).toBe(0);
  });
});

describeWithTools(["redis-server"], "with Redis as an owner", () => {
  const state = withCluster({ shards: 2, kinds: ["redis", "atoll"] });

  test("the configured token and that of an ACL user reach its keys", async () => {
    const redis = new Redis({ url: state.url, token });
    const own = await redis.exec<string>(["ACL", "RESTTOKEN", "app", "pass"]);
    const app = new Redis({ url: state.url, token: own });
    const keys = ["app:{a}", "app:{b}"];
    expect(await Promise.all(keys.map((key) => app.incr(key)))).toEqual([1, 1]);
    expect(await redis.mget(...keys)).toEqual([1, 1]);
    expect(await state.plain.member(0).must("DBSIZE")).toBe(1);
    await expect(app.get("{b}")).rejects.toThrow(/NOPERM/);
  });
});
