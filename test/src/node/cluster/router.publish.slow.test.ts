import { expect, test } from "bun:test";
import { TestCluster } from "../../../support/cluster/cluster.ts";
import { SecretFiles } from "../../../support/cluster/secrets.ts";
import { scaled } from "../../../support/run/machine-speed.ts";

test.each(["open", "closed"])(
  "a pipeline of messages crosses the %s bus whole, also to a node that is slow",
  async (bus) => {
    const files = new SecretFiles();
    const args =
      bus === "open" ? [] : files.argumentsFor("site", "a-secret-of-this-test-0123456789abcdef");
    const cluster = await TestCluster.start({
      kinds: ["atoll", "atoll"],
      args,
      nodeTimeoutMs: scaled(30_000),
    });
    try {
      await cluster.form(1);
      const [sender, receiver] = cluster.members;
      const listener = await receiver.running.connect();
      await listener.pipeline([
        ["SUBSCRIBE", "news"],
        ["SSUBSCRIBE", "news"],
      ]);
      const commands = Array.from({ length: 10_000 }, (_, at) => [
        at % 500 < 50 ? "SPUBLISH" : "PUBLISH",
        "news",
        `${at}`.padEnd(at % 3333 === 7 ? 300_000 : at % 200),
      ]);
      process.kill(receiver.running.pid, "SIGSTOP");
      await (await sender.running.connect())
        .pipeline(commands)
        .finally(() => process.kill(receiver.running.pid, "SIGCONT"));
      for (const [name, channel, text] of commands)
        expect(await listener.next()).toEqual([
          name === "PUBLISH" ? "message" : "smessage",
          channel,
          text,
        ]);
      expect(await sender.must("CLUSTER", "INFO")).toContain("_publish_sent:9000\r");
      expect(await receiver.must("CLUSTER", "INFO")).toContain("_publishshard_received:1000\r");
    } finally {
      await cluster.stop();
      files.remove();
    }
  },
);
