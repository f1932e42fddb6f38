/** Protected mode on the cluster bus, between real machines. */
import { expect } from "bun:test";
import { TestNetwork, testWithNetwork } from "../../support/faults/network.ts";
import { freePorts } from "../../support/run/ports.ts";
import { runProgram } from "../../support/run/programs.ts";
import { atollCommand, startServer, type TestServer, until } from "../../support/servers/server.ts";

testWithNetwork("another machine can join the bus only once protected mode has ended", async () => {
  const network = TestNetwork.create(2);
  const servers: TestServer[] = [];
  const port = freePorts(1);
  const cli = async (index: number, ...words: string[]) => {
    const command = [...atollCommand(), "cli", "-p", String(port), ...words];
    return (await runProgram([...network.places[index].wrapper!, ...command])).output;
  };
  try {
    for (const [index, { host, wrapper }] of network.places.entries()) {
      const args = ["--cluster-enabled", "yes", ...(index === 1 ? ["--protected-mode", "no"] : [])];
      servers.push(await startServer({ port, wrapper, address: { host, port }, args }));
    }
    const meet = (from: number, to: number) =>
      cli(from, "cluster", "meet", network.address(to), String(port));
    await meet(1, 0);
    await servers[0].untilLogged("this node is in protected mode");
    expect(await cli(0, "cluster", "info")).toContain("cluster_known_nodes:1");

    await cli(0, "config", "set", "requirepass", "word");
    await meet(1, 0);
    const id = (await cli(1, "cluster", "myid")).trim();
    await until(async () => (await cli(0, "-a", "word", "cluster", "nodes")).includes(id));
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
    network.close();
  }
});
