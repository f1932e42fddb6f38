/** The two ends of an uplink in the test's own process, and servers for them. Disposing the rig ends them all. */
import { createServer, type Socket } from "node:net";
import { parseArguments } from "../../../src/cli/shared/option-table.ts";
import { uplinkOptionsOf, uplinkTable } from "../../../src/cli/uplink/options.ts";
import { ReplyReader } from "../../../src/resp/reader.ts";
import { openEnds } from "../../../src/uplink-daemon/ends.ts";
import { freePort } from "../../support/run/ports.ts";
import { type ServerOptions, startServer } from "../../support/servers/server.ts";

type Answer = (words: string[], socket: Socket) => string;

export class Rig extends AsyncDisposableStack {
  ends(sitePort: number, centrePort: number, ...args: string[]) {
    const places = [`127.0.0.1:${sitePort}`, `redis://127.0.0.1:${centrePort}`];
    const { values, words } = parseArguments(uplinkTable, [
      ...places,
      "--keys=*",
      "--prefix=p:",
      "--interval=20ms",
      ...args,
    ]);
    const ends = openEnds(uplinkOptionsOf(values, words), () => undefined);
    this.defer(() => ends.site.close());
    this.defer(() => ends.centre.close());
    return ends;
  }

  async server(args: string[] = [], options: ServerOptions = {}) {
    const usual = ["--save", "", "--repl-diskless-sync-delay", "0"];
    const server = await startServer({ args: [...usual, ...args], ...options });
    this.defer(() => server.signal("SIGKILL").then(() => server.stop()));
    const client = this.adopt(await server.connect(), (each) => each.close());
    return {
      port: server.port,
      must: client.must.bind(client),
      kill: () => server.signal("SIGKILL"),
    };
  }

  /** A server whose replies the test chooses. */
  mock(answer: Answer = () => "+OK\r\n") {
    const sockets: Socket[] = [];
    const cut = () => {
      for (const socket of sockets) socket.destroy();
    };
    const mock = { port: freePort(), answer, sockets, commands: [] as string[], cut };
    const server = createServer({ noDelay: true }, (socket) => {
      const reader = new ReplyReader({ bytesMax: 1 << 24, depthMax: 2 });
      sockets.push(socket);
      socket.on("error", () => undefined);
      socket.on("data", (bytes) => {
        for (const { items } of reader.read(bytes)) {
          const words = items.map(({ text }) => text);
          mock.commands.push(words[0]);
          socket.write(mock.answer(words, socket));
        }
      });
    }).listen(mock.port, "127.0.0.1");
    this.defer(() => {
      cut();
      server.close();
    });
    return mock;
  }

  /** Returns a function that moves the monotonic clock forward. Timers are not affected. */
  clock() {
    const { now } = performance;
    let aheadMs = 0;
    performance.now = () => now.call(performance) + aheadMs;
    this.defer(() => {
      performance.now = now;
    });
    return (ms: number) => {
      aheadMs += ms;
    };
  }
}

export const hangingUp: Answer = (_, socket) => {
  socket.destroy();
  return "";
};

/** Answers as a node of a cluster whose primaries have 100 slots each. */
export function clusterOf(name: string, ports: number[]): Answer {
  const ranges = ports.map(
    (port, at) =>
      `*3\r\n:${100 * at}\r\n:${100 * at + 99}\r\n*3\r\n+127.0.0.1\r\n:${port}\r\n+${name}${at}\r\n`,
  );
  return ([command]) =>
    command === "CLUSTER" ? `*${ports.length}\r\n${ranges.join("")}` : "+OK\r\n";
}
