import type { ClientLimits } from "./clients/limits.ts";
import type { Monitors } from "./clients/monitors.ts";
import type { Pauses } from "./clients/pauses.ts";
import type { ClientRegistry } from "./clients/registry.ts";
import type { Gates } from "./gates.ts";
import type { HostHandlers } from "./host-command.ts";
import type { Journal } from "./journal/journal.ts";
import type { LazyFree } from "./lazy-free.ts";
import type { NodeModules } from "./modules.ts";
import type { Diagnostics } from "./stats/diagnostics.ts";

/**
 * The basic services that all components of a node share. None of them executes commands or knows where data is
 * persisted or replicated.
 */
export interface Commons extends NodeModules {
  readonly diagnostics: Diagnostics;
  readonly gates: Gates;
  readonly pauses: Pauses;
  readonly clients: ClientRegistry;
  readonly limits: ClientLimits;
  readonly monitors: Monitors;
  readonly journal: Journal;
  readonly handlers: HostHandlers;
  readonly lazyFree: LazyFree;
}
