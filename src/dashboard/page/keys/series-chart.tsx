/** The chart of one or more time series, with a selector for the time range and a legend. */
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { useKept, useSurroundings } from "../data/hooks.ts";
import { Chart, type Stroke } from "../parts/chart.tsx";
import { Choice, Empty, Notice, Table, WhenLoaded } from "../parts/parts.tsx";
import { go } from "./address.ts";
import { LinkToKey, useFresh } from "./pieces.tsx";
import type { Desk } from "./questions.tsx";
import { type Curves, dayMs, type Point, readCurves } from "./series.ts";
import { hasDates, layoutOf, lengthText, numbersIn, timeText } from "./series-layout.ts";
import "./series.css";

const spans = [
  ["15m", "15 min", 900_000],
  ["1h", "1 h", 3_600_000],
  ["1d", "1 day", dayMs],
  ["7d", "7 days", 7 * dayMs],
  ["30d", "30 days", 30 * dayMs],
  ["all", "All", Infinity],
] as const;

export function SeriesChart({ desk, keys }: { desk: Desk; keys: readonly string[] }): JSX.Element {
  const { address, store } = desk;
  const { nowMs } = useSurroundings().fleet;
  const [span, , spanMs] = spans.find(([name]) => name === address.span) ?? spans[5];
  const loaded = useFresh(desk, JSON.stringify([span, keys]), async () => ({
    all: await readCurves(store, keys, spanMs, nowMs),
  }));
  // The old curves stay until the new ones are here, so that the page does not jump.
  const value = useKept(loaded.value);
  return (
    <>
      <div class="keys-bar">
        <Choice
          label="Span of the curves"
          value={span}
          options={spans.map(([name, text]) => [name, text] as const)}
          onChange={(next) => go({ ...address, span: next })}
        />
      </div>
      <WhenLoaded loaded={loaded.error === undefined ? { ...loaded, value } : loaded}>
        {({ all }) => (all ? <Drawn desk={desk} all={all} /> : <Empty title="No samples." />)}
      </WhenLoaded>
    </>
  );
}

function valuesText(point: Point | undefined): string | undefined {
  if (point === undefined || point.count === 0) return undefined;
  return point.low < point.high ? `${point.low} to ${point.high}` : `${point.low}`;
}

function captionOf({ curves, from, to }: Curves): string {
  const isTime = hasDates(to);
  const start = curves.flatMap(numbersIn).length > 0 ? "From" : "No numbers from";
  const span = `${start} ${timeText(from, isTime)} to ${timeText(to, isTime)}.`;
  if (!isTime) return `${span} These times do not look like milliseconds since 1970.`;
  const bucket = curves.find((curve) => curve.bucket > 0)?.bucket;
  if (bucket === undefined) return span;
  return `${span} Each point shows the lowest and highest value within ${lengthText(Number(bucket))}.`;
}

function Drawn({ desk, all }: { desk: Desk; all: Curves }): JSX.Element {
  const { curves, to } = all;
  const [cursor, setCursor] = useState<number | null>(null);
  const { drawing, times, lines } = useMemo(() => layoutOf(all), [all]);
  const isTime = hasDates(to);
  const time = times[cursor ?? -1];
  const strokes = curves.flatMap((_, colour): Stroke[] => [{ colour, fills: "next" }, { colour }]);
  return (
    <>
      {all.runsIntoFuture && (
        <Notice tone="warning">
          Some samples lie in the future. Every span but “All” ends now.
        </Notice>
      )}
      <Chart
        key={`${curves.length} ${isTime}`}
        label="Curves. Their numbers are in the table below."
        strokes={strokes}
        drawing={drawing}
        isTime={isTime}
        height={260}
        timeWidth={90}
        onCursor={setCursor}
      />
      <div class="keys-legend">
        <Table label="The curves">
          <thead>
            <tr>
              <th>Series</th>
              <th class="number">Lowest</th>
              <th class="number">Highest</th>
              <th class="number">{time === undefined ? "Last" : timeText(time, isTime)}</th>
            </tr>
          </thead>
          <tbody>
            {curves.map((curve, at) => {
              const numbers = numbersIn(curve);
              const value =
                time === undefined
                  ? curve.points.at(-1)?.last
                  : valuesText(lines[at]?.findLast((point) => point.time <= time));
              return (
                <tr key={curve.key}>
                  <td>
                    <span class="keys-swatch" style={{ color: `var(--series-${at})` }} />
                    <LinkToKey address={desk.address} name={curve.key} />
                  </td>
                  <td class="number">{numbers.length > 0 ? Math.min(...numbers) : "–"}</td>
                  <td class="number">{numbers.length > 0 ? Math.max(...numbers) : "–"}</td>
                  <td class="number">{value ?? "–"}</td>
                </tr>
              );
            })}
          </tbody>
        </Table>
      </div>
      <p class="foot">{captionOf(all)}</p>
    </>
  );
}
