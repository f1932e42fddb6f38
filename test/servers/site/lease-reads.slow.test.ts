/** Reads under a lease, with real boxes. While both replicas are stopped, no write and no round trip can complete. */
import { expect, test } from "bun:test";
import { readDurableFacts } from "../../../src/resp/durable-info.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { until } from "../../support/servers/server.ts";
import { ownersOf, SITE_TIMEOUT_MS, TestSite } from "../../support/site/site.ts";
import { connect } from "../../support/workloads/confirmed-writes.ts";

test(
  "a quiet key is read beside an unconfirmed write, but only until the lease ends",
  async () => {
    await using site = await TestSite.create({ args: ["--durable"], nodeTimeoutMs: scaled(5000) });
    await site.found();
    const [{ node: primary }] = ownersOf(await site.poll());
    await primary.box.must("config", "set", "cluster-durable-reads", "lease", "--yes");
    const replicas = site.members.filter((node) => node !== primary);
    const pids = await Promise.all(replicas.map((node) => node.pid()));
    using stack = new DisposableStack();
    const open = async () => stack.adopt(await connect(primary), (client) => client.close());
    const [reader, writer, watcher] = await Promise.all([open(), open(), open()]);
    const heldClients = async () =>
      readDurableFacts(String(await watcher.must("INFO", "cluster")))!.heldClients;
    await writer.must("SET", "quiet", "x");

    /** Returns false if the lease had ended before the first read, as it may on a busy machine. */
    const readsWithoutReplicas = async (): Promise<boolean> => {
      await reader.must("GET", "quiet");
      let answered = 0;
      let isWaiting = true;
      const replies: Promise<unknown>[] = [];
      const readOn = async () => {
        while ((await reader.must("GET", "quiet")) === "x" && isWaiting) answered++;
      };
      for (const pid of pids) process.kill(pid, "SIGSTOP");
      try {
        replies.push(writer.must("INCR", "busy"));
        await until(async () => (await heldClients()) === 1);
        replies.push(readOn());
        // Within the site's write lease, which is longer, the read runs and is held. After it, the read is paused.
        const isStuck = async () =>
          (await heldClients()) === 2 ||
          /blocked_clients:1/.test(String(await watcher.must("INFO")));
        await until(isStuck);
      } finally {
        isWaiting = false;
        for (const pid of pids) process.kill(pid, "SIGCONT");
      }
      await Promise.all(replies);
      return answered > 0;
    };
    await until(readsWithoutReplicas, 20_000);
    expect(await reader.must("GET", "busy")).not.toBeNull();
  },
  SITE_TIMEOUT_MS,
);
