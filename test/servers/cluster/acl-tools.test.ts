/** The tools with a cluster whose default user is disabled, and whose nodes may only replicate each other. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { TestCluster } from "../../support/cluster/cluster.ts";
import { scaled } from "../../support/run/machine-speed.ts";
import { atollCommand } from "../../support/servers/server.ts";

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ kinds: ["atoll", "atoll"], nodeTimeoutMs: scaled(15_000) });
  await cluster.form(2);
  for (const member of cluster.members) {
    await member.must("ACL", "SETUSER", "admin", "on", ">secret", "~*", "+@all");
    await member.must("ACL", "SETUSER", "node", "on", ">x", "+psync", "+replconf", "+ping");
    await member.must("CONFIG", "SET", "masteruser", "node", "masterauth", "x");
    await member.must("ACL", "SETUSER", "default", "off");
  }
});

afterAll(() => cluster.stop());

async function runAsAdmin(line: string): Promise<string> {
  const args = `${line} --user admin -a secret`.split(" ");
  const child = Bun.spawn([...atollCommand(), ...args], { stderr: "ignore" });
  const text = await child.stdout.text();
  expect(await child.exited, text).toBe(0);
  return text;
}

test("atoll ping logs in as a user", async () => {
  expect(await runAsAdmin(`ping -p ${cluster.member(0).port}`)).toBe("PONG\n");
});

test("reshard moves keys one by one when nodes may not send slots to each other", async () => {
  const source = cluster.member(0);
  const target = cluster.member(1);
  const inFirstSlot = "06S";
  await source.must("SET", inFirstSlot, "value");
  const move = `--from ${source.id} --to ${target.id} --slots 2 --yes`;
  expect(await runAsAdmin(`cluster reshard 127.0.0.1:${source.port} ${move}`)).toContain(
    "one by one",
  );
  expect(await target.must("GET", inFirstSlot)).toBe("value");
});
