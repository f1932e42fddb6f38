import { AccessControl } from "./access/access.ts";
import { ClientLimits } from "./clients/limits.ts";
import { Monitors } from "./clients/monitors.ts";
import { Pauses } from "./clients/pauses.ts";
import { ClientRegistry } from "./clients/registry.ts";
import type { Commons } from "./commons.ts";
import { Cron } from "./cron.ts";
import { Execution } from "./execution/execution.ts";
import { Lifecycle } from "./execution/lifecycle.ts";
import type { ExecutionParts } from "./execution/parts.ts";
import { Gates } from "./gates.ts";
import { HostHandlers } from "./host-command.ts";
import { Journal } from "./journal/journal.ts";
import { LazyFree } from "./lazy-free.ts";
import type { NodeModules } from "./modules.ts";
import { Publisher } from "./pubsub/publisher.ts";
import { FunctionLibraries } from "./scripts/libraries.ts";
import { Scripts } from "./scripts/scripts.ts";
import { Diagnostics } from "./stats/diagnostics.ts";
import { Tracking } from "./tracking/tracking.ts";

/** A node that runs its clients' commands on data in memory. It has no files, no replicas and no cluster. */
export interface BareNode extends ExecutionParts {
  readonly execution: Execution;
  readonly lifecycle: Lifecycle;
  readonly cron: Cron;
}

/**
 * Creates the parts, each from those before it. Where one must call a later one, it gets a function here. No
 * constructor calls these.
 */
export function createBareNode(modules: NodeModules): BareNode {
  const { engine, commands, clock } = modules;
  const diagnostics = new Diagnostics(modules);
  const gates = new Gates(engine);
  const clients: ClientRegistry = new ClientRegistry(modules, {
    subscriptionsOf: (client) => publisher.countsOf(client),
    onDropped: (client) => lifecycle.close(client),
  });
  const limits = new ClientLimits(modules, clients, diagnostics);
  const commons: Commons = {
    ...modules,
    diagnostics,
    gates,
    clients,
    limits,
    pauses: new Pauses(modules, gates, (client) => execution.unparkLater(client)),
    monitors: new Monitors(modules, gates, limits, diagnostics.stats),
    journal: new Journal(modules, clients),
    handlers: new HostHandlers(),
    lazyFree: new LazyFree(modules),
  };
  const publisher = new Publisher(commons, (client) => execution.flushOutput(client));
  const access = new AccessControl(commons, publisher);
  const scripts = new Scripts(commons, publisher, access, {
    takeEvents: () => execution.takeEvents(),
    setSuspended: (client, on) =>
      on ? execution.suspend(client) : execution.endSuspension(client),
    serveOthers: (client, servesClients) => execution.serveOthers(client, servesClients),
    silenceMs: () => execution.scriptSilenceMs,
  });
  const libraries = new FunctionLibraries(scripts, clock);
  const tracking = new Tracking(commons, { publisher, access, scripts }, () =>
    execution.afterChanges(),
  );
  const parts: ExecutionParts = { ...commons, publisher, access, scripts, libraries, tracking };
  const execution = new Execution(parts);
  const lifecycle = new Lifecycle(parts, execution);
  engine.setCommands(commands.engineRows());
  return { ...parts, execution, lifecycle, cron: new Cron(commons, execution) };
}
