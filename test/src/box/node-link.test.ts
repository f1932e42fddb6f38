import { expect, test } from "bun:test";
import { NodeLink, ownNodeOf } from "../../../src/box/node-link.ts";
import type { Reply } from "../../../src/resp/reply.ts";

const nodes = [
  "a 10.0.0.1:7001@17001 myself,slave b 0 0 1 connected",
  "b 10.0.0.2:7000@17000 master - 0 0 1 connected 0-16383",
].join("\n");

const list = (items: Reply[]): Reply => ({ type: "array", text: "", items });
const job = (state: string): Reply =>
  list(["state", state].map((text) => ({ type: "string", text, items: [] })));

function poll(fields: Record<string, string | number>, states: string[] = []) {
  const all = { master_host: "10.0.0.2", master_port: 7000, master_link_status: "up", ...fields };
  const info = Object.entries({ ...all, cluster_site_voters: 3 }).map(
    ([name, value]) => `${name}:${value}\r\n`,
  );
  return ownNodeOf(7001, info.join(""), nodes, list(states.map(job)));
}

test("the figures of a node", () => {
  const memory = { used_memory: 5, maxmemory: 9, maxmemory_policy: "allkeys-lru" };
  const busy = {
    ...memory,
    cluster_state: "ok",
    cluster_keeper_paused: 1,
    db3: "keys=2,expires=0",
  };
  expect(poll(busy, ["success", "streaming"])).toMatchObject({
    port: 7001,
    usedBytes: 5,
    limitBytes: 9,
    evicts: true,
    isOk: true,
    isPaused: true,
    hasKeys: true,
    isMoving: true,
    isSynchronized: true,
  });
  const idle = { maxmemory_policy: "noeviction", cluster_state: "fail", cluster_keeper_paused: 0 };
  expect(poll(idle, ["success", "failed", "cancelled"])).toMatchObject({
    evicts: false,
    isOk: false,
    isPaused: false,
    hasKeys: false,
    isMoving: false,
  });
});

test.each([
  { master_link_status: "down" },
  { master_host: "10.0.0.3" },
  { master_port: 7001 },
  { replica_lacks_data: "memory" },
])("a replica with %j is not synchronized", (fields) => {
  expect(poll(fields as Record<string, string | number>).isSynchronized).toBe(false);
});

test.each([
  ["-LOADING Redis is loading the dataset in memory", "loading"],
  ["-NOAUTH Authentication required.", "silent"],
])("a node that replies %s is %s", async (reply, expected) => {
  const socket = { data: (client: Bun.Socket) => void client.write(`${reply}\r\n`) };
  using server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket });
  const link = new NodeLink({ host: "127.0.0.1", port: server.port, directory: "" }, () => ({}));
  expect(await link.poll()).toBe(expected);
  link.close();
});

function warningOf(fields: string) {
  return ownNodeOf(1, `${fields}\r\ncluster_site_voters:3\r\n`, "", { items: [] }).warning;
}

test("a node warns at maxclients, which the bus's links count against, and without its secret file", () => {
  const warning = (text) => warningOf(text.replaceAll(" ", "\r\n"));
  expect(warning("connected_clients:9 cluster_connections:10 maxclients:20")).toBeUndefined();
  expect(warning("connected_clients:10 cluster_connections:10 maxclients:20")).toContain(
    "maxclients",
  );
  expect(warning("cluster_bus_secret_file_status:err")).toContain("secret file");
});

test("of the nodes with an unfinished restore, the primary warns", () => {
  const warning = (role) => warningOf(`role:${role}\r\nrestore_is_unfinished:1`);
  expect(warning("master")).toContain("unfinished restore");
  expect(warning("slave")).toBeUndefined();
});

test.each([
  ["aof_rewrite_missing_bytes:5", "no room on its disk"],
  ["role:master\r\nfiles_may_lack_writes:1", "is waiting for a node with more complete data"],
])("%j is a warning", (fields, text) => {
  expect(warningOf(fields)).toContain(text);
});
