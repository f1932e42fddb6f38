/** Shows a node's current statistics, such as its hit rate and network traffic, in the node view. */

import type { JSX } from "preact";
import { durationText } from "../../../base/text/duration.ts";
import {
  bytesText,
  counted,
  countText,
  percentText,
  roughText,
} from "../../../base/text/format.ts";
import { memoryPartHigh } from "../../../deployment/findings/conditions.ts";
import { Figure, Meter } from "../parts/parts.tsx";
import { units } from "./plots.ts";
import {
  diskFields,
  hitRateOf,
  numberOf,
  type Reading,
  type Values,
  type Watched,
} from "./readings.ts";

function orDash(value: number | null | undefined, text: (value: number) => string): string {
  return value == null ? "–" : text(value);
}

export function Figures({ watched, hasData }: { watched: Watched; hasData: boolean }): JSX.Element {
  const { reading, points } = watched;
  const values = points.at(-1)?.values ?? {};
  const number = (...names: string[]): number | null => numberOf(reading, ...names);
  // Until there is a second reading, the node's own recent means stand in.
  const traffic = (rate: number | null | undefined, field: string): string =>
    units.byteRate.text(rate ?? (number(field) ?? 0) * 1024);
  const allHits = hitRateOf({ hits: number("keyspace_hits"), misses: number("keyspace_misses") });
  return (
    <dl class="figures node-figures">
      {hasData && <Memory reading={reading} values={values} />}
      <Figure
        label="Commands"
        value={orDash(values.commands ?? number("instantaneous_ops_per_sec"), units.rate.text)}
      >
        {orDash(number("total_commands_processed"), roughText)} in all
      </Figure>
      {hasData && (
        <Figure label="Hit rate" value={orDash(hitRateOf(values), percentText)}>
          {allHits === null ? "no key was read yet" : `${percentText(allHits)} of all reads`}
        </Figure>
      )}
      <Figure label="Connections" value={orDash(values.clients, countText)}>
        {orDash(number("blocked_clients"), countText)} blocked
      </Figure>
      <Figure label="Processor" value={orDash(values.processorSeconds, percentText)}>
        of one core
      </Figure>
      <Figure label="Network out" value={traffic(values.outputBytes, "instantaneous_output_kbps")}>
        {traffic(values.inputBytes, "instantaneous_input_kbps")} in
      </Figure>
      {hasData && <LastSave reading={reading} />}
      {number(...diskFields) !== null && (
        <Figure
          label="Written to flash"
          value={orDash(number(...diskFields.map((name) => `${name}_last_day`)), bytesText)}
        >
          in the last 24 hours
          <br />
          {orDash(number(...diskFields), bytesText)} in all
        </Figure>
      )}
    </dl>
  );
}

function Memory({ reading, values }: { reading: Reading; values: Values }): JSX.Element {
  const { memoryBytes, ceilingBytes } = values;
  const part = (memoryBytes ?? 0) / (ceilingBytes ?? 1);
  // A cache is meant to be full.
  const evicts =
    numberOf(reading, "maxmemory") !== 0 && reading.fields.get("maxmemory_policy") !== "noeviction";
  const tone = evicts || part < memoryPartHigh ? "accent" : "warning";
  return (
    <Figure label="Memory" value={orDash(memoryBytes, bytesText)}>
      {ceilingBytes && (
        <>
          {percentText(part)} of {bytesText(ceilingBytes)}
          <Meter part={part} tone={tone} />
        </>
      )}
    </Figure>
  );
}

function LastSave({ reading }: { reading: Reading }): JSX.Element {
  const { fields } = reading;
  const nowSeconds = (numberOf(reading, "server_time_usec") ?? reading.atMs * 1000) / 1e6;
  const age = durationText(nowSeconds - (numberOf(reading, "rdb_last_save_time") ?? 0));
  const changes = numberOf(reading, "rdb_changes_since_last_save") ?? 0;
  // Without a save, the node gives the time of its start.
  const hasSaved = fields.get("rdb_saves") !== "0";
  const problem =
    (fields.get("aof_last_write_status") === "err" && "The append-only file cannot be written") ||
    (fields.get("rdb_last_bgsave_status") === "err" && "The last attempt failed");
  const remark =
    (fields.get("rdb_bgsave_in_progress") === "1" && "saving now") ||
    (fields.get("aof_enabled") === "1" && "append-only file is on");
  return (
    <Figure label="Last save" value={hasSaved ? `${age} ago` : "None yet"}>
      {changes < 10_000 ? counted(changes, "change") : `${roughText(changes)} changes`}
      {hasSaved ? " since" : ""}
      <br />
      {problem ? <span class="node-problem">{problem}</span> : remark}
    </Figure>
  );
}
