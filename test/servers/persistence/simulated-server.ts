/** A server without sockets, in simulated time. Its other parts are those of the real one. */
import { readFileSync } from "node:fs";
import { serverEnginePath } from "../../../build/wasm.ts";
import { Logger } from "../../../src/base/log.ts";
import type { Prng } from "../../../src/base/prng.ts";
import { CommandTable } from "../../../src/commands/table.ts";
import { Configuration } from "../../../src/config/configuration.ts";
import { Engine } from "../../../src/engine/engine.ts";
import { instantiate } from "../../../src/engine/instantiate.ts";
import { configEnvironment } from "../../../src/io/files/disk.ts";
import { Connection } from "../../../src/io/net/connection.ts";
import { loadLogSystem } from "../../../src/io/process/log-system.ts";
import { createBareNode } from "../../../src/node/bare-node.ts";
import type { Clock } from "../../../src/node/clock.ts";
import type { Node } from "../../../src/node/node.ts";
import { applySettings } from "../../../src/node/settings.ts";
import type { NodeSystem } from "../../../src/node/system.ts";
import { assembleNode } from "../../../src/server/assemble.ts";
import { type DataServices, openDataServices } from "../../../src/server/data-services.ts";
import { nodeClients } from "../../../src/server/node-clients.ts";
import { encodeCommand, parseReply, type Reply } from "../../support/clients/resp-client.ts";
import { root } from "./volatile-disk.ts";

const engineModule = new WebAssembly.Module(readFileSync(serverEnginePath()));
const environment = configEnvironment(() => true);
const commands = new CommandTable();
const { localTime } = loadLogSystem();

/** Runs actions in the order of their times. */
export class SimulatedTime {
  nowMs = 1_700_000_000_000;
  private events: { readonly atMs: number; readonly action: () => void }[] = [];

  after(milliseconds: number, action: () => void): void {
    const event = { atMs: this.nowMs + milliseconds, action };
    const next = this.events.findIndex(({ atMs }) => atMs > event.atMs);
    this.events.splice(next < 0 ? this.events.length : next, 0, event);
  }

  /** Runs the next action. Returns false if there is none. */
  advance(): boolean {
    const event = this.events.shift();
    if (event === undefined) return false;
    this.nowMs = Math.max(this.nowMs, event.atMs);
    event.action();
    return true;
  }

  /** Forgets all actions. */
  clear(): void {
    this.events = [];
  }

  readonly clock: Clock = {
    // Time passes while the server works.
    monotonicMs: () => {
      this.nowMs += 0.01;
      return this.nowMs;
    },
    steadyMs: () => Math.floor(this.nowMs),
    wallOffsetMs: 0,
    wallMs: Math.floor,
    nowMs: () => Math.floor(this.nowMs),
    nowMicroseconds: () => Math.floor(this.nowMs * 1000),
    systemMs: () => Math.floor(this.nowMs),
    resync: () => undefined,
  };
}

export interface SimulatedServer {
  readonly node: Node;
  readonly services: DataServices;
}

/** Creates a server whose data is not loaded yet. */
export function createServer(
  time: Pick<SimulatedTime, "after" | "clock">,
  options: {
    readonly random: Prng;
    readonly log: string[];
    readonly configure: (configuration: Configuration) => void;
    readonly system?: Partial<NodeSystem>;
    readonly cronMs?: number;
  },
): SimulatedServer {
  const configuration = new Configuration({ directory: root }, { environment });
  configuration.overwrite("save", []);
  options.configure(configuration);
  const system: Partial<NodeSystem> = {
    pid: 1,
    executable: "",
    configFile: "",
    supervisor: "no",
    operatingSystem: "",
    randomHex: (length) => options.random.hex(length),
    soon: (action) => time.after(0, action),
    after: (milliseconds, action) => time.after(milliseconds, action),
    hurryCron: () => undefined,
    residentBytes: () => 0,
    usage: () => ({ userSeconds: 0, systemSeconds: 0, mainUserSeconds: 0, mainSystemSeconds: 0 }),
    ...options.system,
  };
  const write = (line: string): void => {
    options.log.push(line.trimEnd());
  };
  const bare = createBareNode({
    engine: new Engine({ databases: 1, seed: [1, 2] }, instantiate(engineModule)),
    configuration,
    commands,
    log: new Logger({ pid: 1 }, { nowMs: time.clock.nowMs, localTime, write }),
    clock: time.clock,
    system: system as NodeSystem,
  });
  const services = openDataServices(bare);
  const node = assembleNode(services, undefined, { closeEverything() {}, exit() {} });
  applySettings(node);
  const { cronMs = 100 } = options;
  const cron = (): void => {
    node.cron.tick();
    time.after(cronMs, cron);
  };
  time.after(cronMs, cron);
  return { node, services };
}

export type Call = (words: readonly (string | number)[], done?: (reply: Reply) => void) => void;

/** Connects a client. The returned function sends a command; replies are lost while `isDead` returns true. */
export function connectClient(node: Node, isDead: () => boolean = () => false): Call {
  const waiting: ((reply: Reply) => void)[] = [];
  let received = Buffer.alloc(0);
  const socket = {
    fd: -1,
    write: (bytes: Uint8Array, offset: number, length: number) => {
      if (isDead()) return length;
      received = Buffer.concat([received, bytes.subarray(offset, offset + length)]);
      while (received.length > 0) {
        const next = parseReply(received, 0);
        if (next === null) break;
        received = received.subarray(next.end);
        waiting.shift()?.(next.value);
      }
      return length;
    },
    pause: () => undefined,
    resume: () => undefined,
    end: () => undefined,
  };
  const connection = new Connection(socket, nodeClients(node), "client:1", "server:1", false);
  connection.client = node.lifecycle.open(connection);
  return (words, done = () => undefined) => {
    waiting.push(done);
    connection.onData(encodeCommand(words));
  };
}
