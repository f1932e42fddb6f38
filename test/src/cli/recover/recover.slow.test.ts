/** Tests `atoll recover HOST:PORT` on manually configured clusters. Sites are tested in test/servers/site. */

import { afterEach, describe, expect, test } from "bun:test";
import { ClusterMember, TestCluster } from "../../../support/cluster/cluster.ts";
import { durable, factsOf, untilWhole } from "../../../support/cluster/durable.ts";
import { advised } from "../../../support/health/remedies.ts";
import { freePorts } from "../../../support/run/ports.ts";
import { runProgram } from "../../../support/run/programs.ts";
import { laterServers, testWithLater } from "../../../support/servers/later-servers.ts";
import { atollCommand, until } from "../../../support/servers/server.ts";

const clusters: TestCluster[] = [];
afterEach(() => Promise.all(clusters.splice(0).map((cluster) => cluster.stop())));

async function start(options) {
  const cluster = await TestCluster.start(options);
  clusters.push(cluster);
  return cluster;
}

async function recover(words, code, ...parts) {
  const child = Bun.spawn([...atollCommand(), "recover", ...words], { stderr: "pipe" });
  const text = (await Promise.all([child.stdout.text(), child.stderr.text()])).join("");
  for (const part of parts) expect(text).toMatch(part);
  expect(await child.exited, text).toBe(code);
  return text;
}

/** Runs an advised command, with a new member in place of its placeholder. */
async function follow(command, member) {
  const words = command.replace("NEW_ADDRESS", member?.address).split(" ").slice(1);
  const { code, output, errors } = await runProgram([...atollCommand(), ...words]);
  expect(code, output + errors).toBe(0);
}

async function untilTrouble(member, code) {
  await until(
    async () => (await factsOf(member)).causes[0]?.code === code,
    30_000,
    () => member.history,
  );
  return (await factsOf(member)).trouble;
}

/** The first member gets the key "b". */
async function form(count, primaries, options = {}, kind = "atoll") {
  const cluster = await start({ kinds: Array(count).fill(kind), ...options });
  await cluster.form(primaries);
  if (options.args === durable) await untilWhole(cluster);
  await cluster.member(0).must("SET", "b", "kept");
  await cluster.untilInSync();
  return cluster;
}

async function losesTwoPrimaries(kind) {
  const cluster = await form(4, 3, {}, kind);
  const [copied, uncopied, survivor, replica] = cluster.members;
  await Promise.all([copied.kill(), uncopied.kill()]);
  await recover(
    [survivor.address],
    1,
    `cannot reach the old primary ${copied.address}`,
    "add --yes",
  );
  await recover(
    [survivor.address, "--yes"],
    2,
    `Make ${replica.address} the primary`,
    "All keys in 5,46",
  );
  expect(await replica.must("GET", "b")).toBe("kept");
  await survivor.must("SET", "c", "new");

  await Promise.all([copied.start(), uncopied.start()]);
  for (const old of [copied, uncopied])
    await until(async () => (await old.viewOf(old)).slots.length === 0, 30_000);
  // Other servers have forgotten the lost nodes, and do not take them back by themselves.
  if (kind !== "atoll") {
    for (const member of [survivor, replica]) expect(await member.clusterNodes()).toHaveLength(2);
  } else await cluster.untilOk();
  expect(await survivor.must("GET", "c")).toBe("new");
}

/** The survivor is off while its replica takes over, and while the others go through more epochs. */
async function recoversFromStaleSurvivor(kind) {
  const cluster = await form(4, 3, { args: ["--appendonly", "yes"] }, kind);
  const [survivor, ...lost] = cluster.members;
  const successor = lost[2];
  await survivor.kill();
  await successor.must("CLUSTER", "FAILOVER", "TAKEOVER");
  await until(async () => {
    await lost[0].must("CLUSTER", "BUMPEPOCH");
    return Number((await successor.must("CLUSTER", "BUMPEPOCH")).split(" ")[1]) > 10;
  }, 30_000);
  await successor.must("CLUSTER", "SAVECONFIG");
  await Promise.all(lost.map((member) => member.kill()));
  await survivor.start();
  const detail = kind === "atoll" ? /current about \d+ \w+ ago/ : "only with empty folders";
  // Other servers forget the lost nodes, so they miss none afterwards.
  const code = kind === "atoll" ? 2 : 0;
  await recover([survivor.address, "--yes"], code, /Any writes to 5,46\d slots \(0–/, detail);
  await survivor.must("SET", "b", "new");

  // A forgotten node of Valkey introduces itself again, so it needs the manual's way to raise an epoch.
  if (kind.startsWith("valkey")) {
    const [spare] = (await start({ kinds: [kind] })).members;
    await spare.must("CLUSTER", "SET-CONFIG-EPOCH", 1_000_000);
    await spare.must("CLUSTER", "MEET", "127.0.0.1", survivor.port);
    await until(async () => / \d{7}$/.test(await survivor.must("CLUSTER", "BUMPEPOCH")), 30_000);
  }
  await successor.start();
  const startedMs = Date.now();
  await until(async () => {
    const lines = (await successor.must("CLUSTER", "NODES")).split("\n");
    const pongMs = Number(lines.find((line) => line.startsWith(survivor.id)).split(" ")[5]);
    return pongMs > startedMs + 1500;
  }, 30_000);
  expect(await survivor.must("GET", "b")).toBe("new");
}

describe("a cluster by hand", () => {
  test("lost nodes with higher epochs do not undo a recovery", () =>
    recoversFromStaleSurvivor("atoll"));
  for (const kind of laterServers)
    testWithLater([kind], `nor do those of ${kind}`, () => recoversFromStaleSurvivor(kind));

  test("the replica of a forgotten primary keeps its keys", async () => {
    const [primary, other, replica] = (await form(3, 2)).members;
    await primary.kill();
    await other.must("CLUSTER", "FORGET", primary.id);
    for (const words of [["status"], ["cluster", "fix"]]) {
      const { output, code } = await runProgram([...atollCommand(), ...words, other.address]);
      expect(output).toContain("atoll recover");
      expect(output).not.toMatch(/cluster fix|no keys across/);
      expect(code).toBe(1);
    }
    await recover([other.address, "--yes"], 2, `Make ${replica.address} the primary`);
    expect(await replica.must("GET", "b")).toBe("kept");
  });

  test.each([
    ["with", 3],
    ["without", 2],
  ])("the target of a move dies %s a replica", async (_, count) => {
    const cluster = await start({
      kinds: Array(count).fill("atoll"),
      args: ["--cluster-allow-replica-migration", "no"],
    });
    await cluster.form(1, (index) => (index === 2 ? 1 : null));
    const [source, target, replica] = cluster.members;
    await source.must("MSET", "b", "moved", "{b}2", "stayed");
    await target.must("CLUSTER", "SETSLOT", 3300, "IMPORTING", source.id);
    await source.must("CLUSTER", "SETSLOT", 3300, "MIGRATING", target.id);
    await source.must("MIGRATE", "127.0.0.1", target.port, "b", 0, 30_000);
    await until(async () => (await (replica ?? target).must("DBSIZE")) === 1, 30_000);
    await target.kill();
    const { address } = replica ?? source;
    await until(
      async () => (await (replica ?? source).viewOf(target)).flags.includes("fail"),
      30_000,
    );
    const { output } = await runProgram([...atollCommand(), "status", address]);
    expect(output).toMatch(/already moved are not served.*atoll recover/s);
    expect(output).not.toMatch(/still served|cluster fix/);
    const text = await recover([address, "--yes"], 2, "1 slot (3300)");
    await follow(advised("replace-node", text)[0]);
    if (replica) await follow(`atoll cluster fix ${address}`);
    expect(await (replica ?? source).must("MGET", "b", "{b}2")).toEqual([
      replica ? "moved" : null,
      "stayed",
    ]);
  });

  test("two of three primaries are lost, and yield when they return", () =>
    losesTwoPrimaries("atoll"));
  for (const kind of laterServers)
    testWithLater([kind], `the same with ${kind}`, () => losesTwoPrimaries(kind));

  test("a primary that has lost its voting replicas continues after a yes in the terminal", async () => {
    const [primary, ...replicas] = (await form(3, 1, { args: ["--cluster-replicas-vote", "yes"] }))
      .members;
    await until(() => primary.log.includes("Replicas vote"));
    await Promise.all(replicas.map((replica) => replica.kill()));
    let screen = "";
    const data = (_, bytes) => {
      screen += Buffer.from(bytes);
    };
    await using child = Bun.spawn([...atollCommand(), "recover", primary.address], {
      terminal: { data },
    });
    await until(
      () => screen.includes("type 'yes'"),
      30_000,
      () => screen,
    );
    child.terminal.write("yes\n");
    expect(await child.exited, screen).toBe(2);
    child.terminal.close();
    expect(await primary.must("GETSET", "b", "new")).toBe("kept");
  });

  test("a replica continues without its primary and the witness", async () => {
    const cluster = await start({
      kinds: ["atoll", "atoll", "atoll"],
      ownArgs: { 2: ["--cluster-witness", "yes"] },
    });
    await cluster.form(1, (index) => (index === 1 ? 0 : null));
    const [primary, replica, witness] = cluster.members;
    await Promise.all([primary.kill(), witness.kill()]);
    // The nodes have no password, so the steps must not send one either.
    await recover([replica.address, "--yes", "-a", "unneeded"], 2, `Remove ${witness.address}`);
    await replica.must("SET", "b", "new");
  });

  test("a durable shard continues from its last copy, and asks for two replicas", async () => {
    const [primary, other, survivor] = (await form(3, 1, { args: durable })).members;
    await Promise.all([primary.kill(), other.kill()]);
    const trouble = await untilTrouble(survivor, "durable-minority");
    expect(advised("recover-durable", trouble)).toEqual(["atoll recover"]);
    await recover(
      [survivor.address, "--yes"],
      1,
      "even confirmed ones",
      "What to do: Start two empty nodes",
    );
    const text = await recover(
      [survivor.address, "--yes"],
      1,
      "changed nothing",
      "What to do: Start two empty nodes",
    );
    await recover([primary.address], 1, `Cannot ask ${primary.address}`);
    const [options, add] = advised("add-durable-replicas", text);
    const { members } = await start({ kinds: ["atoll", "atoll"], args: options.split(" ") });
    for (const member of members) await follow(add, member);
    await until(async () => (await survivor.call("GETSET", "b", "kept")) === "kept", 30_000);
  });

  test("a durable replica that may not take over is told to", async () => {
    const cluster = await form(3, 1, { args: durable });
    const [primary, ...replicas] = cluster.members;
    for (const replica of replicas)
      await replica.must("CONFIG", "SET", "cluster-replica-no-failover", "yes");
    await primary.kill();
    const trouble = await untilTrouble(replicas[0], "durable-barred");
    const heir = replicas.find(({ address }) => trouble.endsWith(address));
    await heir.must(...advised("force-failover", trouble)[0].split(" "));
    await until(async () => (await heir.call("GETSET", "b", "kept")) === "kept", 30_000);
  });

  test("primaries that have all moved find each other again", async () => {
    const { members } = await form(2, 2, { args: ["--appendonly", "yes"] });
    await Promise.all(members.map((member) => member.kill()));
    await using stack = new AsyncDisposableStack();
    const [one, other] = members.map(({ directory, args }) =>
      stack.adopt(new ClusterMember("atoll", freePorts(1), directory, args), (member) =>
        member.kill(),
      ),
    );
    await Promise.all([one.start(), other.start()]);
    const [meet] = advised("meet-moved-node", await recover([one.address, "--dry-run"], 1));
    await other.must(...meet.split(" "));
    await until(
      async () => (await one.call("GET", "b")) === "kept",
      30_000,
      () => one.history,
    );
    await until(
      async () => (await other.call("SET", "a", 1)) === "OK",
      30_000,
      () => other.history,
    );
  });

  test("a lost replica is replaced", async () => {
    const cluster = await form(2, 1);
    const [primary, replica] = cluster.members;
    await replica.kill();
    const [remove, add] = advised("replace-node", await recover([primary.address], 2));
    const [member] = (await start({ kinds: ["atoll"] })).members;
    await follow(remove);
    await follow(add, member);
    await until(async () => (await member.must("DBSIZE")) === 1, 30_000);
    expect(await primary.clusterNodes()).toHaveLength(2);
  });
});

test.each([
  ["--dry-run --yes", "cannot be used with --yes"],
  ["nonsense", "is not the HOST:PORT"],
  ["nonsense --dir nowhere", "not both"],
  ["--dir nowhere --user me", "--user needs HOST:PORT"],
  ["--dir nowhere", "there is no box in"],
])("%s is refused", (line, message) => recover(line.split(" "), 1, message));
