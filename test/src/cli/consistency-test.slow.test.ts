/** `atoll consistency-test` on a cluster with IPv6 addresses, which loses its data. */
import { expect, test } from "bun:test";
import { runAtollClient } from "../../support/clients/clients.ts";
import { TestCluster } from "../../support/cluster/cluster.ts";
import { atollCommand, until } from "../../support/servers/server.ts";

test("reads and writes are counted, and so are lost writes", async () => {
  const args = ["--bind", "127.0.0.1", "::1", "--cluster-announce-ip", "::1"];
  const cluster = await TestCluster.start({ kinds: ["atoll", "atoll", "atoll"], args });
  try {
    await cluster.form(3);
    const command = [...atollCommand(), "consistency-test", `[::1]:${cluster.member(0).port}`];
    const child = Bun.spawn(command, { stdout: "pipe", stderr: "inherit" });
    let output = "";
    const reading = (async () => {
      for await (const bytes of child.stdout) output += Buffer.from(bytes).toString();
    })();
    const seen = (pattern: RegExp): Promise<void> =>
      until(
        () => pattern.test(output),
        15_000,
        () => `${pattern} in ${output}`,
      );
    // Only a key that is read again shows a loss, so there must be many.
    await seen(/^\d{3,} R \(0 err\) \| \d{3,} W \(0 err\) \| $/m);
    for (const member of cluster.members) await member.must("FLUSHALL");
    await seen(/ W \(0 err\) \| \d+ lost \| $/m);
    // The node of the command line leaves the cluster. The others continue without errors.
    const first = cluster.member(0);
    const second = cluster.member(1);
    const drain = ["rebalance", second.address, "--cluster-weight", `${first.id}=0`];
    expect(await runAtollClient(["--cluster", ...drain])).toMatchObject({ code: 0 });
    await runAtollClient(["--cluster", "del-node", second.address, first.id]);
    output = "";
    await seen(/^\d+ R \((\d+) err\).*\n\d+ R \(\1 err\)/m);
    child.kill();
    await Promise.all([child.exited, reading]);
  } finally {
    await cluster.stop();
  }
});
