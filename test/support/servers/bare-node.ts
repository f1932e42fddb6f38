import { readFileSync } from "node:fs";
import { serverEnginePath } from "../../../build/wasm.ts";
import { latin1, latin1Text } from "../../../src/base/bytes/bytes.ts";
import { Logger } from "../../../src/base/log.ts";
import { CommandTable } from "../../../src/commands/table.ts";
import { Configuration } from "../../../src/config/configuration.ts";
import { Engine } from "../../../src/engine/engine.ts";
import { instantiate } from "../../../src/engine/instantiate.ts";
import { SystemClock } from "../../../src/io/clock.ts";
import { type EventLoop, runtimeLoop } from "../../../src/io/event-loop.ts";
import { configEnvironment } from "../../../src/io/files/disk.ts";
import { loadLogSystem } from "../../../src/io/process/log-system.ts";
import { nodeSystem } from "../../../src/io/process/process.ts";
import { type BareNode, createBareNode } from "../../../src/node/bare-node.ts";
import type { Client } from "../../../src/node/clients/client.ts";
import type { Node } from "../../../src/node/node.ts";
import { applySettings } from "../../../src/node/settings.ts";
import { assembleNode } from "../../../src/server/assemble.ts";
import { openDataServices } from "../../../src/server/data-services.ts";
import { isTestRun } from "../run/effort.ts";
import { buildServerModules } from "./server-modules.ts";

// For a script that a test starts, that test builds the modules.
if (isTestRun) await buildServerModules();

let engineModule: WebAssembly.Module | undefined;

function newEngine(wallMs?: () => number): Engine {
  engineModule ??= new WebAssembly.Module(readFileSync(serverEnginePath()));
  return new Engine({ databases: 16, seed: [1, 2] }, instantiate(engineModule, { wallMs }));
}

/** Returns a node without ports, files and replication, whose log goes nowhere. */
export function bareNode(engine: Engine = newEngine(), loop: EventLoop = runtimeLoop): BareNode {
  const environment = configEnvironment(() => true);
  const { localTime } = loadLogSystem();
  return createBareNode({
    engine,
    configuration: new Configuration({ directory: process.cwd() }, { environment }),
    commands: new CommandTable(),
    log: new Logger({ pid: 1 }, { nowMs: () => 0, localTime, write: () => undefined }),
    clock: new SystemClock(),
    system: nodeSystem({
      executable: process.execPath,
      configFile: "",
      startDirectory: ".",
      loop,
      supervisor: "no",
      hurryCron: () => loop.cancelSlack(),
      wakeCron: () => loop.cancelSlack(),
      expectLoad: () => undefined,
    }),
  });
}

/** Returns a node with all commands but without ports and save points. Its loop runs only what the test runs. */
export function wholeNode(soon: (action: () => void) => void = () => undefined): Node {
  const engine = newEngine(() => bare.clock.nowMicroseconds() / 1000);
  const bare = bareNode(engine, { ...runtimeLoop, soon, after: () => undefined });
  // With a clock that stands still, no client uses up its share of a turn.
  const nowMs = bare.clock.monotonicMs();
  bare.clock.monotonicMs = () => nowMs;
  bare.configuration.overwrite("save", []);
  applySettings(bare);
  const data = openDataServices(bare);
  const node = assembleNode(data, undefined, { closeEverything() {}, exit() {} });
  node.replication.begin(null);
  return node;
}

export interface LinkedClient {
  readonly client: Client;
  /** Sends the inline command, if there is one. Returns the bytes that the client has received since the last call. */
  say(line?: string): string;
}

/** Opens a client whose link accepts everything. */
export function linkClient(node: BareNode): LinkedClient {
  let received = "";
  const ignore = (): undefined => undefined;
  const client = node.lifecycle.open({
    remoteAddress: "127.0.0.1:1",
    localAddress: "127.0.0.1:2",
    fileDescriptor: -1,
    unixSocket: false,
    pendingBytes: 0,
    pendingCount: 0,
    offer: () => 0,
    pauseReading: ignore,
    resumeReading: ignore,
    closeAfterSending: ignore,
    destroy: ignore,
    send(memory, at, length) {
      received += latin1Text(memory.subarray(at, at + length));
    },
  }) as Client;
  const say = (line?: string): string => {
    if (line !== undefined) node.execution.receive(client, latin1(`${line}\r\n`));
    const text = received;
    received = "";
    return text;
  };
  return { client, say };
}
