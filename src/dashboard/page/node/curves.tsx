/**
 * The card with the charts of the node view. It draws the history that the node keeps or, if that is unavailable, the
 * values that the page has polled since the view was opened.
 */
import { decode } from "@msgpack/msgpack";
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { FleetNode } from "../../../deployment/fleet.ts";
import type { Curves } from "../../../resp/history.ts";
import { run } from "../data/api.ts";
import { useKept, useLoaded } from "../data/hooks.ts";
import { hrefWith } from "../data/route.ts";
import { bytesOf, shown } from "../data/text.ts";
import { Chart, type Stroke } from "../parts/chart.tsx";
import type { Drawing } from "../parts/drawing.ts";
import { Card, Choice, Loading, Table } from "../parts/parts.tsx";
import { type FilledPlot, measured, plotsOf, pointsOf, ticksOf } from "./plots.ts";
import type { Point, Watched } from "./readings.ts";

export type Span = "hour" | "day";

const spans = {
  hour: { everyMs: 10_000, secondsMin: 10, note: "One point every 10 seconds" },
  day: { everyMs: 60_000, secondsMin: 300, note: "One point every 5 minutes" },
} as const;

interface CurvesProps {
  readonly node: FleetNode;
  readonly watched: Watched;
  readonly span: Span;
  readonly mayAsk: boolean;
}

/** Returns why there is no history to ask for. */
function lackOf({ node, watched, mayAsk }: CurvesProps): string | undefined {
  const { fields } = watched.reading;
  if (node.role === "sentinel") return "A sentinel keeps no history.";
  if (!fields.has("atoll_version"))
    return `${fields.has("valkey_version") ? "Valkey" : "Redis"} keeps no history.`;
  return mayAsk ? undefined : "This user may not run HISTORY.";
}

function clockText(seconds: number, withSeconds: boolean): string {
  return new Date(seconds * 1000).toTimeString().slice(0, withSeconds ? 8 : 5);
}

function refusalText(error: string): string {
  if (error.startsWith("NOPERM")) return "This user may not run HISTORY on this node.";
  return shown(error);
}

export function CurvesCard(props: CurvesProps): JSX.Element {
  const { node, watched, span } = props;
  const { address } = node;
  const [refusal, setRefusal] = useState<string>();
  const lack = lackOf(props) ?? refusal;
  const load = async (): Promise<Point[] | undefined> => {
    if (lack !== undefined) return undefined;
    const [reply] = await run({ target: address, commands: [["HISTORY", span]] });
    if (reply?.type === "string")
      return pointsOf(decode(bytesOf(reply.text)) as Curves, Date.now());
    // A node that is busy with a script will answer later.
    if (reply?.text.startsWith("BUSY")) throw new Error(shown(reply.text));
    setRefusal(refusalText(reply?.text ?? ""));
    return undefined;
  };
  const key = `${span} ${lack} ${watched.reading.fields.get("run_id")}`;
  const history = useLoaded(key, load, spans[span].everyMs);
  // The old curves stay until the new ones are here, so that the page does not jump.
  const kept = useKept(history.value);
  const points = lack === undefined ? kept : watched.points;
  const choice = (
    <Choice<Span>
      label="Time of the curves"
      value={span}
      options={[
        ["hour", "Last hour"],
        ["day", "Last day"],
      ]}
      onChange={(next) =>
        location.assign(hrefWith({ address, span: next === "day" ? next : undefined }))
      }
    />
  );
  const note =
    lack === undefined
      ? (history.error ?? spans[span].note)
      : `${lack} These curves began when you opened this view.`;
  return (
    <Card title="History" note={note} tools={lack === undefined && choice}>
      {points === undefined ? (
        <Loading />
      ) : (
        <Plots
          points={points}
          hasData={node.role !== "sentinel"}
          secondsMin={lack === undefined ? spans[span].secondsMin : 10}
        />
      )}
    </Card>
  );
}

function Plots(props: {
  points: readonly Point[];
  hasData: boolean;
  secondsMin: number;
}): JSX.Element {
  const { points, hasData, secondsMin } = props;
  const [cursor, setCursor] = useState<number | null>(null);
  const plots = useMemo(() => plotsOf(points, hasData), [points, hasData]);
  const times = useMemo(() => points.map(({ atMs }) => atMs / 1000), [points]);
  const cursorTime = times[cursor ?? -1];
  return (
    <>
      <div class="node-plots">
        {plots.map((plot) => (
          <div key={plot.title} class="node-plot">
            <header>
              <h3>{plot.title}</h3>
              {cursorTime !== undefined && <span class="muted">{clockText(cursorTime, true)}</span>}
            </header>
            <Legend plot={plot} index={cursor ?? times.length - 1} />
            <PlotChart plot={plot} times={times} secondsMin={secondsMin} onCursor={setCursor} />
            {plot.columns.every((column) => measured(column).length === 0) && (
              <span class="node-no-values muted">
                {points.length < 2
                  ? "The first value comes in a few seconds."
                  : "No values in this period."}
              </span>
            )}
          </div>
        ))}
      </div>
      <details class="node-fold">
        <summary>The curves as a table</summary>
        <Summary plots={plots} />
      </details>
    </>
  );
}

function PlotChart(props: {
  plot: FilledPlot;
  times: readonly number[];
  /** The axis covers at least this much. */
  secondsMin: number;
  onCursor: (index: number | null) => void;
}): JSX.Element {
  const { plot, times, secondsMin, onCursor } = props;
  const last = times.at(-1) ?? 0;
  const drawing = useMemo(
    (): Drawing => ({
      times,
      columns: plot.columns,
      timeRange: [Math.min(times[0] ?? 0, last - secondsMin), last],
      timeText: (at, step) => clockText(at, step < 60),
      ticks: ticksOf(plot),
      tickText: (value) => (value === 0 ? "0" : plot.unit.text(value)),
      tickWidth: 68,
    }),
    [plot, times],
  );
  const strokes = plot.lines.map(
    ({ isLimit }, at): Stroke => ({
      colour: isLimit ? "limit" : at,
      fills: at === 0 ? "axis" : undefined,
    }),
  );
  const label = `Curve: ${plot.title}. Its numbers are in the table below the curves.`;
  return (
    <Chart
      label={label}
      strokes={strokes}
      drawing={drawing}
      onCursor={onCursor}
      height={150}
      timeWidth={70}
      isTime
    />
  );
}

function Legend({ plot, index }: { plot: FilledPlot; index: number }): JSX.Element {
  return (
    <p class="node-legend">
      {plot.lines.map(({ label, isLimit }, at) => {
        const value = plot.columns[at]?.[index];
        return (
          <span key={label} class={label && `node-key node-key-${isLimit ? "limit" : at}`}>
            <strong>{value == null ? "–" : plot.unit.text(value)}</strong> {label}
          </span>
        );
      })}
    </p>
  );
}

function Summary({ plots }: { plots: readonly FilledPlot[] }): JSX.Element {
  const rows = plots.flatMap(({ title, unit, lines, columns }) =>
    lines.map(({ label }, at) => {
      const values = measured(columns[at] ?? []);
      const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
      const numbers = [Math.min(...values), mean, Math.max(...values), values.at(-1) ?? 0];
      const name = label === "" ? title : `${title}, ${label}`;
      return { name, texts: numbers.map((each) => (values.length === 0 ? "–" : unit.text(each))) };
    }),
  );
  return (
    <Table label="The curves">
      <thead>
        <tr>
          <th>Curve</th>
          {["Lowest", "Mean", "Highest", "Last"].map((title) => (
            <th key={title} class="number">
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map(({ name, texts }) => (
          <tr key={name}>
            <td>{name}</td>
            {texts.map((text, at) => (
              <td key={at} class="number">
                {text}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </Table>
  );
}
