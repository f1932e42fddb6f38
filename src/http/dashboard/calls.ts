/** The handlers for those calls of the dashboard's API that require a session. */
import { typedAddress } from "../../dashboard/action-plans.ts";
import type { CallName, InputOf, OutputOf } from "../../dashboard/protocol.ts";
import type { DashboardModules } from "../context.ts";
import { Census } from "./census/census.ts";
import { FleetEvents, sentinelEvents } from "./events.ts";
import * as inputs from "./inputs.ts";
import { Jobs } from "./jobs/jobs.ts";
import { CentreSites } from "./sites.ts";
import type { Visit } from "./visit.ts";

export type Handler = (visitor: Visit, body: Uint8Array) => unknown;

export function createCalls(modules: DashboardModules): ReadonlyMap<string, Handler> {
  const { node, events, startTool } = modules;
  const census = new Census(node);
  const fleetEvents = new FleetEvents(node);
  const jobs = new Jobs({ node, census, startTool });
  const sites = new CentreSites(node);
  return new Map([
    call("may", inputs.commands, (visitor, commands) => commands.map((it) => visitor.may(it))),
    call("run", inputs.batches, (visitor, batches) =>
      visitor.run(batches, (address) => census.knows(visitor, address)),
    ),
    call("site", inputs.nothing, (visitor) => census.fleet(visitor)),
    call("approve", inputs.addresses, (visitor, addresses) => visitor.approve(addresses)),
    call("events", inputs.nothing, async (visitor) =>
      events === undefined
        ? fleetEvents.list(visitor, await census.recentFleet(visitor))
        : sentinelEvents(visitor, events),
    ),
    call("sites", inputs.sitesRequest, async (visitor, { mustSearch }) =>
      sites.list(visitor, await census.recentFleet(visitor), mustSearch),
    ),
    call("start-job", inputs.action, (visitor, action) => {
      // The user has typed this address.
      const added = action.kind === "add-node" ? typedAddress(action.address) : undefined;
      if (added) visitor.approve([added]);
      return jobs.start(visitor, action, visitor.source.peer.remoteIp);
    }),
    call("job", inputs.nothing, (visitor) => jobs.job(visitor)),
    call("stop-job", inputs.jobId, (visitor, id) =>
      jobs.stop(visitor, id, visitor.source.peer.remoteIp),
    ),
  ]);
}

function call<Name extends CallName>(
  name: Name,
  schema: inputs.Schema<InputOf<Name>>,
  answer: (visitor: Visit, input: InputOf<Name>) => OutputOf<Name> | Promise<OutputOf<Name>>,
): [Name, Handler] {
  return [name, (visitor, body) => answer(visitor, inputs.inputIn(body, schema))];
}
