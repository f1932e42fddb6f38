import { Logger } from "../../src/base/log.ts";
import { CommandTable } from "../../src/commands/table.ts";
import { Configuration } from "../../src/config/configuration.ts";
import type { Engine } from "../../src/engine/engine.ts";
import { SystemClock } from "../../src/io/clock.ts";
import type { EventLoop } from "../../src/io/event-loop.ts";
import { runtimeLoop } from "../../src/io/event-loop.ts";
import { configEnvironment } from "../../src/io/files/disk.ts";
import { loadLogSystem } from "../../src/io/process/log-system.ts";
import { nodeSystem } from "../../src/io/process/process.ts";
import type { BareNode } from "../../src/node/bare-node.ts";
import { createBareNode } from "../../src/node/bare-node.ts";

/** Returns a node without ports, files and replication, whose log goes nowhere. */
export function bareNode(engine: Engine, loop: EventLoop = runtimeLoop): BareNode {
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
      expectLoad: () => undefined,
    }),
  });
}
