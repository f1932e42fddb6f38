/** A line chart that uPlot draws on a canvas. The node view and the key browser use it. */
import "./language.ts";
import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import type { Drawing } from "./drawing.ts";

export interface Stroke {
  /** The number of its colour. A limit is grey and dashed. */
  readonly colour: number | "limit";
  /** Tints the area down to the axis, or to the next column. */
  readonly fills?: "axis" | "next" | undefined;
}

/** Only `drawing` may change. For other changes, give the chart another key. */
interface ChartProps {
  readonly label: string;
  readonly height: number;
  /** One for each column. */
  readonly strokes: readonly Stroke[];
  readonly isTime: boolean;
  /** The least distance between the texts of times. */
  readonly timeWidth: number;
  readonly drawing: Drawing;
  /** Gets the index of the point at the cursor. All charts of the page share their cursor. */
  readonly onCursor: (index: number | null) => void;
}

const font = "11px Inter, system-ui, sans-serif";
/** With fewer points, each gets a dot. */
const dottedBelow = 16;
/** In pixels. */
const lineWidthMin = 2;

export function Chart(props: ChartProps): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  const chart = useRef<uPlot | undefined>(undefined);
  const latest = useRef(props);
  latest.current = props;
  const { drawing, height, label } = props;
  const data = (): uPlot.AlignedData => [drawing.times, ...drawing.columns] as uPlot.AlignedData;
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
  useLayoutEffect(() => chart.current?.setData(data()), [drawing]);
  return (
    <div ref={box} class="chart" style={{ height: `${height}px` }} role="img" aria-label={label} />
  );
}

/** A canvas knows no variables, so it asks at each drawing. */
function colour(name: string, opacity = ""): () => string {
  return () => getComputedStyle(document.body).getPropertyValue(name).trim() + opacity;
}

function optionsOf(props: () => ChartProps, width: number): uPlot.Options {
  const { height, strokes, isTime, timeWidth } = props();
  const drawing = (): Drawing => props().drawing;
  const axis = { font, stroke: colour("--muted"), ticks: { show: false } };
  return {
    width,
    height,
    padding: [10, timeWidth / 3, 0, 0],
    legend: { show: false },
    cursor: {
      y: false,
      drag: { x: false, y: false },
      points: { size: 7, width: 0 },
      sync: { key: "page" },
    },
    scales: {
      x: { time: isTime, range: () => [...drawing().timeRange] },
      y: { range: () => [drawing().ticks[0] ?? 0, drawing().ticks.at(-1) ?? 1] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: timeWidth,
        grid: { show: false },
        values: (_, splits, _axis, _space, step) =>
          splits.map((at) => drawing().timeText(at, step)),
      },
      {
        ...axis,
        size: () => drawing().tickWidth,
        grid: { stroke: colour("--line"), width: 1 },
        splits: () => [...drawing().ticks],
        values: (_, splits) => splits.map(drawing().tickText),
      },
    ],
    series: [{}, ...strokes.map(seriesOf)],
    bands: strokes.flatMap((stroke, at): uPlot.Band[] =>
      stroke.fills === "next"
        ? [{ series: [at + 1, at + 2], fill: colour(`--series-${stroke.colour}`, "55") }]
        : [],
    ),
    hooks: { setCursor: [({ cursor }) => props().onCursor(cursor.idx ?? null)] },
  };
}

function seriesOf({ colour: index, fills }: Stroke): uPlot.Series {
  if (index === "limit")
    return { stroke: colour("--muted"), width: 1, dash: [4, 4], points: { show: false } };
  const stroke = colour(`--series-${index}`);
  return {
    stroke,
    width: 1.5,
    ...(fills === "axis" && { fill: colour(`--series-${index}`, "1c") }),
    points: {
      show: ({ data }) => data[0].length < dottedBelow,
      filter: (chart, series, isShown) => (isShown ? null : loneIndexes(chart, series)),
      size: 4,
      fill: stroke,
    },
  };
}

/** Returns the points of the lines between gaps that are too short to be seen. */
function loneIndexes(chart: uPlot, series: number): number[] {
  const lines: number[][] = [[]];
  for (const [index, value] of [...chart.data[series]!].entries()) {
    if (value === null) lines.push([]);
    else if (value !== undefined) lines.at(-1)?.push(index);
  }
  const placeOf = (index = 0): number => chart.valToPos(chart.data[0][index] ?? 0, "x");
  return lines.filter((line) => placeOf(line.at(-1)) - placeOf(line[0]) < lineWidthMin).flat();
}
