/** The sections of INFO follow what the server does. */
import { describe, expect, test } from "bun:test";
import { until } from "../../../support/servers/server.ts";
import { Shared } from "../../../support/servers/shared-server.ts";

const shared = new Shared();

describe("INFO", () => {
  test("counts commands, errors and connections", async () => {
    await shared.call("SET", "a", "b");
    await shared.call("CONFIG", "RESETSTAT");
    for (let i = 0; i < 10; i++) await shared.call("SET", "counted", i);
    await shared.call("INCR", "a");
    await shared.call("NOSUCH");
    await shared.call("CLIENT", "NOSUCH");
    await shared.call("CLIENT", "LIST", "TYPE", "x");
    await shared.call("GET");
    const fields = await shared.info("everything");
    expect(fields.get("cmdstat_set")).toMatch(
      /^calls=10,usec=\d+,usec_per_call=\d+\.\d\d,rejected_calls=0,failed_calls=0$/,
    );
    expect(fields.get("cmdstat_incr")).toEndWith("rejected_calls=0,failed_calls=1");
    expect(fields.get("cmdstat_get")).toMatch(/^calls=0,.*rejected_calls=1,failed_calls=0$/);
    expect(fields.get("cmdstat_client|list")).toMatch(/^calls=1,.*failed_calls=1$/);
    expect(fields.get("errorstat_ERR")).toBe("count=5");
    expect(fields.get("total_error_replies")).toBe("5");
    expect(fields.get("latency_percentiles_usec_set")).toMatch(
      /^p50=\d+\.\d{3},p99=\d+\.\d{3},p99\.9=\d+\.\d{3}$/,
    );
    expect(Number(fields.get("total_commands_processed"))).toBeGreaterThanOrEqual(12);
  });

  test("keyspace and memory", async () => {
    await shared.call("FLUSHALL");
    await shared.call("SET", "k", "v", "PX", "100000");
    await shared.call("SELECT", "2");
    await shared.call("SET", "k", "v");
    await shared.call("SELECT", "0");
    const fields = await shared.info();
    expect(fields.get("db0")).toMatch(/^keys=1,expires=1,avg_ttl=\d+$/);
    expect(fields.get("db2")).toBe("keys=1,expires=0,avg_ttl=0");
    expect(Number(fields.get("used_memory"))).toBeGreaterThan(100_000);
    expect(Number(fields.get("used_memory_rss"))).toBeGreaterThan(1_000_000);
  });

  test("turns of the event loop, and their time", async () => {
    await shared.call("CONFIG", "RESETSTAT");
    await shared.call("EVAL", "for i = 1, 100000 do end", "0");
    await shared.call("PING");
    const fields = await shared.info("stats");
    const [turns, all, commands] = ["cycles", "duration_sum", "duration_cmd_sum"].map((name) =>
      Number(fields.get(`eventloop_${name}`)),
    );
    expect(turns).toBeGreaterThanOrEqual(2);
    expect(commands).toBeGreaterThan(0);
    expect(all).toBeGreaterThan(0);
    await until(async () => {
      const later = await shared.info("stats");
      return ["cycles_per_sec", "duration_usec"].every(
        (name) => Number(later.get(`instantaneous_eventloop_${name}`)) > 0,
      );
    });
  });

  test("instantaneous rates follow the load", async () => {
    const commands = Array.from({ length: 500 }, (_, i) => ["SET", `k${i}`, "v"]);
    const rate = async () => Number((await shared.info()).get("instantaneous_ops_per_sec"));
    await until(async () => {
      await shared.client.pipeline(commands);
      return (await rate()) > 100;
    });
  });
});
