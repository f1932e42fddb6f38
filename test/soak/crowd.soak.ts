/**
 * 10 000 connections to the plain ports of a site with three shards. Half of them are blocked or subscribed. A box loses
 * power, and the site is reshaped, while another client keeps writing.
 */
import { expect, test } from "bun:test";
import { plainPortOf } from "../servers/site/reshaping.ts";
import { RespClient } from "../support/clients/resp-client.ts";
import { pace } from "../support/run/time.ts";
import { anonymousBytes, MIB } from "../support/servers/peak-memory.ts";
import { until } from "../support/servers/server.ts";
import { untilAccepted } from "../support/site/advice.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../support/site/site.ts";

const quarter = 2500;
const queues = ["a", "b", "c"];

test(
  "10 000 connections stay served through a failover and a reshape",
  async () => {
    await using site = await TestSite.create({ args: ["--shards", "3"], nodeTimeoutMs: "default" });
    for (const each of site.boxes) each.args.push("--plain-port", `${plainPortOf(site)}`);
    await site.found();
    await site.untilHealthy();
    const { password } = site.boxes[0];
    const opened: RespClient[] = [];
    using _ = { [Symbol.dispose]: () => opened.splice(0).forEach((client) => void client.close()) };
    // The third box will lose power, so the clients use the other two.
    const connect = async (index: number) => {
      const { host } = site.boxes[index % 2];
      const client = await RespClient.connect({ host, port: plainPortOf(site) });
      opened.push(client);
      await client.must("AUTH", password);
      return client;
    };
    const connectMany = async (count: number) => {
      const clients: RespClient[] = [];
      while (clients.length < count) clients.push(await connect(clients.length));
      return clients;
    };
    const pooled = await connectMany(2 * quarter);
    const subscribers = await connectMany(quarter);
    const workers = await connectMany(quarter);
    const usePool = () => Promise.all(pooled.map((client) => client.must("EXISTS", ...queues)));
    await usePool();
    for (const client of subscribers) await client.must("SUBSCRIBE", "news");
    // A worker whose primary dies is closed, and connects again.
    const work = async (client: RespClient, index: number) => {
      try {
        return await client.must("BLPOP", queues[index % 3], 0);
      } catch (failure) {
        if (opened.length === 0) return failure;
        return work(await connect(index), index);
      }
    };
    const jobs = Promise.all(workers.map(work));

    let phase = "start";
    const longestMs = new Map<string, number>();
    let replies = 0;
    const steady = (async () => {
      let client = await connect(0);
      for (let lastMs = performance.now(); phase !== "end"; await pace(10)) {
        const reply = await client.call("INCR", `{${queues[replies % 3]}}n`).catch(() => "closed");
        if (reply === "closed") client = await connect(0);
        if (typeof reply !== "number") continue;
        replies++;
        longestMs.set(phase, Math.max(longestMs.get(phase) ?? 0, performance.now() - lastMs));
        lastMs = performance.now();
      }
    })();
    const begin = (name: string) => {
      phase = name;
      console.log(`${new Date().toISOString()} ${name}`);
    };
    const untilMoreReplies = () => {
      const wanted = replies + 100;
      return until(() => replies >= wanted, site.waitMs);
    };
    await untilMoreReplies();
    const sizes = site.boxes.map(({ childPids }) => childPids.map((pid) => anonymousBytes(pid)));

    begin("power cut");
    await site.boxes[2].losePower();
    await untilMoreReplies();
    begin("return");
    site.boxes[2].start();
    await site.untilHealthy();
    begin("reshape");
    await untilAccepted(site.boxes[0], "reshape", "--shards", "1", "--yes");
    await until(async () => ownersOf(await site.untilHealthy()).length === 1, site.waitMs);
    await untilMoreReplies();
    begin("end");
    await steady;

    // Idle clients are sent away once there is a single shard.
    for (const client of pooled.splice(0)) client.close();
    pooled.push(...(await connectMany(2 * quarter)));
    await usePool();
    for (const index of workers.keys()) await pooled[0].must("RPUSH", queues[index % 3], index);
    expect(new Set((await jobs).map((job) => job[1])).size).toBe(quarter);
    await pooled[0].must("PUBLISH", "news", "done");
    for (const client of subscribers)
      expect(await client.next()).toEqual(["message", "news", "done"]);
    const shown = [...longestMs].map(([name, ms]) => `${name} ${Math.round(ms)} ms`);
    console.log(`Longest time without a confirmed write: ${shown.join(", ")}`);
    console.log(`MiB of the nodes: ${sizes.map((box) => box.map((it) => Math.round(it / MIB)))}`);
  },
  SITE_TIMEOUT_MS,
);
