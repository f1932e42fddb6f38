/** `atoll cluster --progress`. With a node of Redis 7.0 the slots move one by one. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { runAtollAs } from "../../../../support/clients/clients.ts";
import { TestCluster } from "../../../../support/cluster/cluster.ts";
import { scaled } from "../../../../support/run/machine-speed.ts";
import { describeWithRedis } from "../../../../support/servers/oracle.ts";
import { atollCommand } from "../../../../support/servers/server.ts";

describeWithRedis("--progress", () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await TestCluster.start({
      kinds: ["atoll", "atoll", "atoll", "atoll", "redis"],
      ownArgs: { 3: ["--cluster-witness", "yes"] },
      nodeTimeoutMs: scaled(10_000),
    });
    await cluster.form(2, () => null);
    for (let key = 0; key < 1000; key++) await cluster.callCluster("SET", key, key);
  });
  afterAll(() => cluster.stop());

  const rebalance = (...more: string[]) => [
    ...["cluster", "rebalance", cluster.member(0).address, "--progress"],
    ...["--use-empty-primaries", ...more],
  ];
  const reportsIn = (text: string) =>
    text
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));

  test("the lines count all steps together, and end with the result; a witness gets no slots", async () => {
    const run = await runAtollAs("atoll", rebalance("--weight", `${cluster.member(4).id}=0.001`));
    const reports = reportsIn(run.output);
    expect(reports.pop()).toMatchObject({ ok: true, errors: [] });
    const counts = reports.map(({ progress }) => progress.done);
    expect(counts).toEqual(counts.toSorted((left, right) => left - right));
    const moving = reports.map(({ progress }) => progress).filter(({ total }) => total > 0);
    expect(moving[0]).toMatchObject({ done: 0, total: 5466, unit: "slots" });
    expect(moving.at(-1)).toMatchObject({ done: 5466, total: 5466 });
    expect(run.errors).toContain("Rebalancing across 4 nodes");
  });

  test.each(["a signal", "the end of the reader"])("%s stops it between two slots", async (way) => {
    await cluster.untilAgreed();
    const words = [...atollCommand(), ...rebalance()];
    const piped = ["bash", "-c", '"$@" | grep -m1 \'"done":[1-9]\'', "-", ...words];
    const child = Bun.spawn(way === "a signal" ? words : piped, { stderr: "pipe" });
    let output = "";
    for await (const bytes of child.stdout) {
      output += Buffer.from(bytes).toString();
      // Each further line causes another signal.
      if (way === "a signal" && /"done":[1-9]/.test(output)) child.kill("SIGTERM");
    }
    expect(await new Response(child.stderr).text()).toContain(
      "Stopped before all slots were moved",
    );
    for (const member of cluster.members)
      expect((await member.viewOf(member))?.openSlots).toEqual([]);
  });
});
