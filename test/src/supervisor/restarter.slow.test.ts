import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { damageNoteName } from "../../../src/io/files/damage-note.ts";
import { NodeProcess } from "../../../src/supervisor/node.ts";
import { NodeRestarter, restartDelayMs } from "../../../src/supervisor/restarter.ts";
import { until } from "../../support/servers/server.ts";
import { folders } from "../../support/site/box-folder.ts";

const newFolder = folders();

test("the delay before restarts grows up to one minute", () => {
  expect([0, 1, 2, 5, 6, 50].map(restartDelayMs)).toEqual([
    1000, 2000, 4000, 32_000, 60_000, 60_000,
  ]);
});

test("a failed start is tried again", async () => {
  const directory = newFolder();
  const place = { host: "127.0.0.1", port: 1, directory };
  const nodes = new Map([[1, NodeProcess.start(place, ["false"], [])]]);
  const said: string[] = [];
  const restarted = Promise.withResolvers<void>();
  let starts = 0;
  const restarter = new NodeRestarter({
    nodes,
    start: () => {
      starts += 1;
      if (starts === 1) throw new Error("no process is left");
      restarted.resolve();
      return NodeProcess.start(place, ["false"], []);
    },
    print: (text) => said.push(text),
    waitForTakeover: async () => {},
    warnings: () => [],
  });
  restarter.watch();
  await restarted.promise;
  restarter.stop();
  expect(said[0]).toStartWith("Node 127.0.0.1:1 died (exit code 1)");
  expect(said[1]).toStartWith("Node 127.0.0.1:1 cannot be started: no process is left\n");
});

/** Runs `command` as a node, again and again. */
function restarting(command, more = {}) {
  const place = { host: "127.0.0.1", port: 1, directory: newFolder(), ...more.place };
  const said = [];
  const starts = [];
  const restarter = new NodeRestarter({
    nodes: new Map(),
    start: () => {
      starts.push(NodeProcess.start(place, command, []));
      return starts.at(-1);
    },
    print: (text) => said.push(text),
    warnings: () => [],
    login: more.login,
  });
  restarter.add(place);
  return { directory: place.directory, restarter, said, starts };
}

test("a node with damage waits a minute, unless its files change or it is hurried", async () => {
  const note = { reason: "", kind: "rdb", file: "d", clusterFile: "n", dataFiles: ["d"] };
  const script = `echo '${JSON.stringify(note)}' > ${damageNoteName}`;
  const { directory, restarter, said } = restarting(["sh", "-c", script]);
  await until(() => said.length === 1);
  expect(said[0]).toEndWith("restarted in 60 s, or when its files have changed.\n");
  writeFileSync(join(directory, "d"), "repaired");
  await until(() => said.length === 2, 30_000);
  restarter.hurry();
  await until(() => said.length === 3, 30_000);
  restarter.stop();
});

test("a node with a password is not running again while it loads", async () => {
  const replies = [];
  const server = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      data(socket, bytes) {
        const isLogin = String(bytes).includes("AUTH");
        socket.data ||= isLogin;
        const reply = isLogin ? "+OK" : socket.data ? "-LOADING ..." : "-NOAUTH ...";
        replies.push(reply);
        socket.write(`${reply}\r\n`);
      },
    },
  });
  const { restarter, said, starts } = restarting(["sh", "-c", "exec sleep 60"], {
    place: { port: server.port },
    login: () => ({ password: "secret" }),
  });
  starts[0].terminate();
  await until(() => said.length > 1 || replies.length > 4, 30_000);
  restarter.stop();
  starts[1].terminate();
  server.stop(true);
  expect(said).toEqual([expect.stringContaining("died")]);
});
