import { expect, test } from "bun:test";
import { PlainCluster } from "../../support/plain/plain.ts";
import { until } from "../../support/servers/server.ts";

test("a primary without AUTH gets no password into a reply or a log", async () => {
  const ownArgs = [
    ["--rename-command", "AUTH", "LOGIN"],
    ["--masterauth", "hidden"],
  ];
  const plain = await PlainCluster.start({ shards: 1, empty: 1, ownArgs });
  const single = await PlainCluster.start({ shards: 1 });
  try {
    const primary = plain.member(0);
    const other = plain.member(1);
    await other.must("ACL", "SETUSER", "app", "on", ">hidden", "~*", "+@all");
    const client = await plain.connect(1);
    const [, forwarded] = await client.pipeline([
      ["AUTH", "app", "hidden"],
      ["GET", "a"],
    ]);
    await single.member(0).must("SET", "a", 1);
    const migrated = await single
      .member(0)
      .call("MIGRATE", primary.host, primary.port, "a", 0, 20_000, "COPY", "AUTH", "hidden");
    for (const reply of [forwarded, migrated])
      expect(String(reply)).toEndWith("unknown command 'AUTH'");
    await until(() => other.log.includes("has refused a tunnel"));
    await other.must("CLUSTER", "REPLICATE", String(await primary.must("CLUSTER", "MYID")));
    await until(() => other.log.includes("Unable to AUTH"));
    expect(other.log).not.toContain("hidden");
  } finally {
    await Promise.all([plain.stop(), single.stop()]);
  }
});
