/** One plot, drawn by uPlot. All charts of the page share their cursor. */
import "./language.ts";
import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { type FilledPlot, type Line, ticksOf } from "./plots.ts";

interface ChartProps {
  readonly plot: FilledPlot;
  /** Seconds since 1970. */
  readonly times: readonly number[];
  /** The axis covers at least this much. */
  readonly secondsMin: number;
  /** Gets the index of the point at the cursor. */
  readonly onCursor: (index: number | null) => void;
}

const height = 150;
const font = "11px Inter, system-ui, sans-serif";
/** With fewer points, each gets a dot. */
const dottedBelow = 16;

export function clockText(seconds: number, withSeconds: boolean): string {
  return new Date(seconds * 1000).toTimeString().slice(0, withSeconds ? 8 : 5);
}

export function Chart(props: ChartProps): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  const chart = useRef<uPlot | undefined>(undefined);
  const latest = useRef(props);
  latest.current = props;
  const { plot, times } = props;
  const data = (): uPlot.AlignedData => [times, ...plot.columns] as uPlot.AlignedData;
  useLayoutEffect(() => {
    const element = box.current!;
    const drawn = new uPlot(
      optionsOf(() => latest.current, element.clientWidth),
      data(),
      element,
    );
    chart.current = drawn;
    const resizing = new ResizeObserver(() => {
      if (element.clientWidth !== drawn.width)
        drawn.setSize({ width: element.clientWidth, height });
    });
    resizing.observe(element);
    const theme = matchMedia("(prefers-color-scheme: dark)");
    theme.onchange = () => drawn.redraw();
    return () => {
      theme.onchange = null;
      resizing.disconnect();
      drawn.destroy();
    };
  }, []);
  useLayoutEffect(() => chart.current?.setData(data()), [plot, times]);
  const label = `Curve: ${plot.title}. Its numbers are in the table below the curves.`;
  return <div ref={box} class="node-chart" role="img" aria-label={label} />;
}

/** A canvas knows no variables, so it asks at each drawing. */
function colour(name: string, opacity = ""): () => string {
  return () => getComputedStyle(document.body).getPropertyValue(name).trim() + opacity;
}

function optionsOf(props: () => ChartProps, width: number): uPlot.Options {
  const { unit, lines } = props().plot;
  const ticks = (): number[] => ticksOf(props().plot);
  const axis = { font, stroke: colour("--muted"), ticks: { show: false } };
  const timeRange = (): uPlot.Range.MinMax => {
    const { times, secondsMin } = props();
    const last = times.at(-1) ?? 0;
    return [Math.min(times[0] ?? 0, last - secondsMin), last];
  };
  return {
    width,
    height,
    padding: [10, 24, 0, 0],
    legend: { show: false },
    cursor: {
      y: false,
      drag: { x: false, y: false },
      points: { size: 7, width: 0 },
      sync: { key: "node" },
    },
    scales: { x: { range: timeRange }, y: { range: () => [0, ticks().at(-1) ?? 1] } },
    axes: [
      {
        ...axis,
        size: 26,
        space: 70,
        grid: { show: false },
        values: (_, splits, _axis, _space, step) => splits.map((at) => clockText(at, step < 60)),
      },
      {
        ...axis,
        size: 68,
        grid: { stroke: colour("--line"), width: 1 },
        splits: ticks,
        values: (_, splits) => splits.map((value) => (value === 0 ? "0" : unit.text(value))),
      },
    ],
    series: [{}, ...lines.map(seriesOf)],
    hooks: { setCursor: [({ cursor }) => props().onCursor(cursor.idx ?? null)] },
  };
}

function seriesOf({ isLimit }: Line, index: number): uPlot.Series {
  if (isLimit)
    return { stroke: colour("--muted"), width: 1, dash: [4, 4], points: { show: false } };
  const stroke = colour(`--series-${index}`);
  return {
    stroke,
    width: 1.5,
    ...(index === 0 && { fill: colour("--series-0", "1c") }),
    points: {
      show: ({ data }) => data[0].length < dottedBelow,
      // A value between two gaps has no line.
      filter: ({ data }, series, isShown) => (isShown ? null : loneIndexes([...data[series]!])),
      size: 4,
      fill: stroke,
    },
  };
}

function loneIndexes(values: readonly (number | null | undefined)[]): number[] {
  return [...values.keys()].filter(
    (at) => values[at] != null && values[at - 1] == null && values[at + 1] == null,
  );
}
