import { expect, test } from "bun:test";
import { causeWithAdvice } from "../../../src/health/cause.ts";
import { advised } from "../../support/health/remedies.ts";
import { freePort } from "../../support/run/ports.ts";
import { runProgram } from "../../support/run/programs.ts";
import { atollCommand, until } from "../../support/servers/server.ts";
import { clusterOf, hangingUp, Rig } from "./ends-rig.ts";

const error = (text: string) => ({ type: "error", text, items: [] });

test("--check refuses a centre that announces the site's address, and sends nothing there", async () => {
  await using rig = new Rig();
  const site = rig.mock();
  const args = [
    "--cluster-enabled",
    "yes",
    "--cluster-announce-ip",
    "127.0.0.1",
    "--cluster-announce-port",
    `${site.port}`,
  ];
  const node = await rig.server(args, { cluster: true });
  await node.must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  const places = [`localhost:${site.port}`, `redis://127.0.0.1:${node.port}`];
  const { code, errors } = await runProgram([
    ...atollCommand(),
    "uplink",
    ...places,
    "--keys=*",
    "--prefix=p:",
    "--check",
  ]);
  expect(errors).toMatch(/a node of the site itself.*cluster-announce-ip/);
  expect([code, site.sockets.length]).toEqual([1, 0]);
});

test("both remedies make a centre reachable that announces a wrong address", async () => {
  await using rig = new Rig();
  const node = await rig.server(["--cluster-enabled", "yes", "--bind", "127.0.0.1"], {
    cluster: true,
  });
  await node.must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  for (const settingsOf of [
    (text) => [...advised("announce-centre-ip", text), "127.0.0.1"],
    (text) => advised("announce-centre-name", text).join(" localhost ").split(" "),
  ]) {
    await node.must("CONFIG", "SET", "cluster-announce-ip", "127.0.0.2");
    const { centre } = rig.ends(freePort(), node.port);
    await centre.refresh();
    await until(() => centre.problem?.code === "centre-unreachable");
    await node.must("CONFIG", "SET", ...settingsOf(causeWithAdvice(centre.problem)));
    await until(() => centre.peerFor(0).isReached && centre.problem === undefined);
  }
});

test("the other nodes of the site do not get the centre's login either", async () => {
  await using rig = new Rig();
  const other = rig.mock();
  const first = rig.mock(clusterOf("site", [other.port]));
  const seed = rig.mock(clusterOf("centre", [other.port]));
  const { site, centre } = rig.ends(first.port, seed.port, "--centre-user=plant7");
  await Promise.all([centre.refresh(), site.refresh()]);
  await until(() => centre.problem?.code === "centre-announces-site");
  expect(other.commands).not.toContain("AUTH");
});

test("a node that refuses the login gets advice about the user first", async () => {
  await using rig = new Rig();
  const node = rig.mock(() => "-WRONGPASS invalid username-password pair\r\n");
  const seed = rig.mock(clusterOf("centre", [node.port]));
  const { centre } = rig.ends(freePort(), seed.port, "--centre-user=plant7");
  await centre.refresh();
  await until(() => !centre.peerFor(0).connection && centre.problem !== undefined);
  expect(causeWithAdvice(centre.problem)).toMatch(
    /WRONGPASS.*create the site's user.*cluster-announce-ip/,
  );
});

test("a server of another cluster is not used, and a rebuilt centre is", async () => {
  await using rig = new Rig();
  const node = rig.mock();
  const seed = rig.mock(clusterOf("centre", [node.port]));
  node.answer = clusterOf("stranger", [node.port]);
  const { centre } = rig.ends(freePort(), seed.port);
  await centre.refresh();
  await until(() => !centre.peerFor(0).connection && node.sockets.length >= 3);
  expect(causeWithAdvice(centre.problem)).toMatch(
    /does not belong to the centre's cluster.*cluster-announce-ip/,
  );
  expect([centre.isReached, seed.sockets.length]).toEqual([false, 1]);
  for (const name of ["centre", "rebuilt"]) {
    const before = centre.peerFor(0).connection;
    node.answer = seed.answer = clusterOf(name, [node.port]);
    node.cut();
    await until(() => ![undefined, before].includes(centre.peerFor(0).connection));
    expect(centre.openPeers).toEqual(centre.primaries);
  }
});

test.each([true, false])(
  "a stranger named by MOVED is refused (slots are readable: %p)",
  async (mayAsk) => {
    await using rig = new Rig();
    const [seed, member, stranger] = Array.from({ length: 3 }, () => rig.mock());
    seed.answer = member.answer = mayAsk
      ? clusterOf("centre", [seed.port, member.port])
      : () => "-NOPERM no\r\n";
    const { centre } = rig.ends(freePort(), seed.port);
    await centre.refresh();
    const redirected = async ({ port }) => {
      centre.note(centre.primaries[0], error(`MOVED 100 127.0.0.1:${port}`));
      const peer = centre.peerFor(100);
      await peer.open();
      return peer;
    };
    expect((await redirected(stranger)).trouble.code).toBe("centre-announces-stranger");
    const peer = await redirected(member);
    expect([peer.isReached, centre.peerFor(100) === peer]).toEqual([true, true]);
  },
);

test("endless errors ask for the slots ever more rarely", async () => {
  await using rig = new Rig();
  const pass = rig.clock();
  const seed = rig.mock();
  const { centre } = rig.ends(freePort(), seed.port, "--interval=5s");
  await centre.refresh();
  const [peer] = centre.primaries;
  for (let round = 0; round < 100; round++) {
    pass(5000);
    centre.note(peer, error("CLUSTERDOWN The cluster is down"));
    await peer.connection.call(["PING"]);
  }
  expect(seed.commands.filter((name) => name === "CLUSTER").length).toBeWithin(2, 16);
});

test("failing nodes share their attempts, and all return with the first", async () => {
  await using rig = new Rig();
  const pass = rig.clock();
  const nodes = Array.from({ length: 7 }, () => rig.mock());
  const healthy = clusterOf(
    "centre",
    nodes.map(({ port }) => port),
  );
  const { centre } = rig.ends(freePort(), nodes[0].port, "--interval=5s");
  const attemptsIn = async (minutes: number, answer) => {
    for (const node of nodes) node.answer = answer;
    for (let minute = 0; minute < minutes; minute++) {
      pass(60_000);
      await Promise.all(centre.primaries.map((peer) => peer.open()));
    }
    return nodes.flatMap(({ sockets }) => sockets).length;
  };
  await attemptsIn(1, healthy);
  await centre.refresh();
  await until(() => centre.openPeers.length === 7);
  for (const node of nodes) {
    node.answer = hangingUp;
    node.cut();
  }
  await until(() => centre.openPeers.length === 0);
  const before = await attemptsIn(80, hangingUp);
  expect((await attemptsIn(60, hangingUp)) - before).toBeWithin(20, 28);
  await attemptsIn(6, healthy);
  expect(centre.openPeers).toHaveLength(7);
});
