/** `reshard` moves key by key if the target denies the source a move in one step. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { type AddressInfo, connect, createServer } from "node:net";
import { runAtollAs } from "../../../../support/clients/clients.ts";
import { hashSlot } from "../../../../support/clients/hash-slot.ts";
import { TestCluster } from "../../../../support/cluster/cluster.ts";
import { scaled } from "../../../../support/run/machine-speed.ts";
import { elapse } from "../../../../support/run/time.ts";
import { until } from "../../../../support/servers/server.ts";

let cluster: TestCluster;

/** In front of the target, which learns late that a connection has ended. */
const relay = createServer((near) => {
  const far = connect(cluster.member(1).port, "127.0.0.1");
  for (const socket of [near, far]) socket.on("error", () => undefined);
  far.pipe(near);
  near.pipe(far, { end: false });
  near.on("close", () => elapse(500).then(() => far.destroy()));
});

beforeAll(async () => {
  await new Promise<void>((resolve) => relay.listen(0, "127.0.0.1", resolve));
  const { port } = relay.address() as AddressInfo;
  cluster = await TestCluster.start({
    kinds: ["atoll", "atoll"],
    nodeTimeoutMs: scaled(5000),
    ownArgs: { 1: ["--cluster-announce-port", String(port)] },
  });
  await cluster.form(2);
  await until(async () => (await cluster.member(0).viewOf(cluster.member(1)))?.port === port);
  await cluster.member(1).must("ACL", "SETUSER", "limited", "on", ">secret", "+cluster");
});

afterAll(async () => {
  relay.close();
  await cluster.stop();
});

test.each([
  ["a password that the target does not want", "", "ERR AUTH"],
  ["a user who may not write", "limited", "NOPERM"],
])("with %s, the keys move when the target has ended its import", async (_, user, refusal) => {
  const source = cluster.member(0);
  const target = cluster.member(1);
  const { first } = (await source.viewOf(source))!.slots[0]!;
  let key = 0;
  while (hashSlot(String(key)) !== first) key++;
  await source.must("SET", key, "value");
  await source.must("CONFIG", "SET", "masteruser", user, "masterauth", "secret");
  const plan = ["--from", source.id, "--to", target.id, "--slots", "1", "--yes"];
  const run = await runAtollAs("atoll", ["cluster", "reshard", source.address, ...plan]);
  expect(run).toMatchObject({ code: 0 });
  expect(run.output).toContain(`The target replied: ${refusal}`);
  expect(await target.call("GET", key)).toBe("value");
});
