/** The card in the overview that describes recent events, such as failovers, in plain sentences. */

import type { JSX } from "preact";
import { counted } from "../../../base/text/format.ts";
import type { HistoryEvent } from "../../../resp/history.ts";
import { call, pollMsMax } from "../data/api.ts";
import { useLoaded } from "../data/hooks.ts";
import { hrefWith, useRoute } from "../data/route.ts";
import { NodeLink } from "../parts/nodes.tsx";
import { Ago, Card, Empty, Loading, type Tone } from "../parts/parts.tsx";
import { keeperBadges } from "./keeper.tsx";

const eventsEveryMs = 5000;
const eventsShownMax = 6;

export function Events(): JSX.Element {
  const { value, error } = useLoaded(
    "events",
    () => call("events", null, pollMsMax),
    eventsEveryMs,
  );
  const { query } = useRoute();
  const events = value ?? [];
  const isCut = query.get("events") !== "all";
  const href = hrefWith({ events: isCut ? "all" : undefined });
  const more = events.length > eventsShownMax && (
    <a href={href}>{isCut ? `Show all ${events.length}` : "Show fewer"}</a>
  );
  return (
    <Card title="Recent events" tools={more}>
      {value === undefined &&
        (error === undefined ? (
          <Loading />
        ) : (
          <Empty title="The events cannot be shown.">{error}</Empty>
        ))}
      {value?.length === 0 && (
        <Empty title="Nothing has happened yet.">
          Failovers, full synchronizations and moved slots appear here.
        </Empty>
      )}
      {events.length > 0 && (
        <ol class="overview-events">
          {events.slice(0, isCut ? eventsShownMax : undefined).map((event) => {
            const [tone, sentence] = describe(event);
            return (
              <li key={`${event.atMs} ${event.kind} ${event.node} ${event.from}`} class={tone}>
                <p>{sentence}</p>
                <Ago atMs={event.atMs} />
              </li>
            );
          })}
        </ol>
      )}
    </Card>
  );
}

function describe(event: HistoryEvent): readonly [Tone, readonly (JSX.Element | string)[]] {
  const node = <NodeLink address={event.node} />;
  const from = event.from === null ? [] : [" from ", <NodeLink key="from" address={event.from} />];
  switch (event.kind) {
    case "start":
      return ["neutral", [node, " started."]];
    case "failure":
      return ["bad", [node, " failed."]];
    case "return":
      return ["good", [node, " came back."]];
    case "failover":
      return ["warning", [node, " took over as primary", ...from, "."]];
    case "full-sync":
      return ["accent", [node, " copied all data", ...from, "."]];
    case "slots":
      return ["accent", [node, ` got ${counted(event.count, "slot")}`, ...from, "."]];
    case "join":
      if (event.from === null) return ["neutral", [node, " joined."]];
      return ["neutral", [node, " became a replica of ", ...from.slice(1), "."]];
    case "leave":
      return ["neutral", [node, " left."]];
    case "keeper": {
      const { state, text } = event.outlook!;
      const [tone, word] = keeperBadges[state];
      if (state === "absent") return [tone, ["The box process of ", node, " stopped responding."]];
      return [tone, [`Keeper: ${text.replace(/^now: /, "") || word.toLowerCase()}.`]];
    }
  }
}
