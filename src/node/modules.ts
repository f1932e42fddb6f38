import type { Logger } from "../base/log.ts";
import type { CommandTable } from "../commands/table.ts";
import type { Configuration } from "../config/configuration.ts";
import type { Engine } from "../engine/engine.ts";
import type { Clock } from "./clock.ts";
import type { NodeSystem } from "./system.ts";

/**
 * The external dependencies that are passed to a node when it is created. A component that depends on no other
 * component takes only these.
 */
export interface NodeModules {
  readonly engine: Engine;
  readonly configuration: Configuration;
  readonly commands: CommandTable;
  readonly log: Logger;
  readonly clock: Clock;
  readonly system: NodeSystem;
}
