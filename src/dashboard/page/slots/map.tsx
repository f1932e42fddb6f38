/** The map of all hash slots. The user can select a slot by mouse, touch or keyboard. */

import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { allSlotCount } from "../../../deployment/findings/finding.ts";
import { isSilent } from "../data/inquiry.ts";
import { centreOf, type Grid, gridOf, labelsOn, slotAfter, slotAt } from "./grid.ts";
import { outliersOf, type Picture, paint } from "./paint.ts";
import { measureText } from "./scale.ts";

/** In pixels of CSS: how near to a marked slot counts as on it. */
const mouseReach = 7;
const fingerReach = 20;

interface MapProps {
  readonly picture: Picture;
  readonly selected: number | undefined;
  readonly onSelect: (slot: number) => void;
}

/** Returns a new grid whenever the map must be drawn again: for another width, pixel ratio or colour scheme. */
function useGrid(frame: { readonly current: HTMLElement | null }): Grid | undefined {
  const [grid, setGrid] = useState<Grid>();
  useLayoutEffect(() => {
    const ended = new AbortController();
    const element = frame.current!;
    const update = (): void => setGrid(gridOf(element.clientWidth, devicePixelRatio));
    const observer = new ResizeObserver(update);
    observer.observe(element);
    for (const query of [`(resolution: ${devicePixelRatio}dppx)`, "(prefers-color-scheme: dark)"])
      matchMedia(query).addEventListener("change", update, { signal: ended.signal });
    return () => {
      observer.disconnect();
      ended.abort();
    };
  }, [grid?.ratio]);
  return grid;
}

function describe({ ownership, scale }: Picture, slot: number): string {
  const amount = scale?.amounts[slot];
  const unit = scale?.measure === "keys" ? (amount === 1 ? " key" : " keys") : "";
  return [
    `Slot ${slot}`,
    ownership.bySlot[slot]?.node.label ?? "no owner",
    ...(scale && amount !== undefined ? [measureText(scale.measure, amount) + unit] : []),
  ].join(" · ");
}

export function SlotMap({ picture, selected, onSelect }: MapProps): JSX.Element {
  const frame = useRef<HTMLDivElement>(null);
  const canvas = useRef<HTMLCanvasElement>(null);
  const grid = useGrid(frame);
  const [hovered, setHovered] = useState<number>();
  const { ownership, scale, only } = picture;
  // Each census brings a new fleet, but mostly the same picture.
  const layout = useMemo(
    () =>
      JSON.stringify([
        ownership.owners.map(({ node }) => [node.slots, isSilent(node)]),
        [...ownership.moves],
      ]),
    [ownership],
  );
  useLayoutEffect(
    () => grid && paint(canvas.current!, grid, picture),
    [grid, layout, scale, only?.node.address],
  );
  const labels = useMemo(
    () => (grid && !scale ? labelsOn(grid, only ? [only] : ownership.owners) : []),
    [grid, ownership, scale, only],
  );
  const pointed = (event: MouseEvent): number => {
    const { left, top } = canvas.current!.getBoundingClientRect();
    const marked = [...outliersOf(picture), ...ownership.moves.keys()];
    const reach = (event as PointerEvent).pointerType === "touch" ? fingerReach : mouseReach;
    return slotAt(grid!, [event.clientX - left, event.clientY - top], marked, reach);
  };
  const press = (event: KeyboardEvent): void => {
    const slot = grid && slotAfter(grid, selected, event.key);
    if (slot === undefined || event.altKey || event.metaKey) return;
    event.preventDefault();
    onSelect(slot);
  };
  const placeOf = (slot: number): { left: string; top: string } => {
    const [x, y] = centreOf(grid!, slot);
    return { left: `${x}px`, top: `${y}px` };
  };
  const length = (count: number): string => `${(count * grid!.cell) / grid!.ratio}px`;
  return (
    <div
      ref={frame}
      class="slots-map"
      role="slider"
      tabIndex={0}
      aria-label="Slot"
      aria-valuemin={0}
      aria-valuemax={allSlotCount - 1}
      aria-valuenow={selected ?? 0}
      aria-valuetext={selected === undefined ? "None selected" : describe(picture, selected)}
      onKeyDown={press}
      onClick={(event) => grid && onSelect(pointed(event))}
      onPointerMove={(event) => grid && event.pointerType !== "touch" && setHovered(pointed(event))}
      onPointerLeave={() => setHovered(undefined)}
    >
      <canvas
        ref={canvas}
        style={grid && { width: length(grid.columns), height: length(grid.rows) }}
      />
      {labels.map(({ text, colour, x, y }) => (
        <span
          key={text}
          class="slots-label"
          style={{ left: `${x}px`, top: `${y}px`, borderColor: `var(${colour})` }}
        >
          {text}
        </span>
      ))}
      {grid && selected !== undefined && <span class="slots-cursor" style={placeOf(selected)} />}
      {grid && hovered !== undefined && (
        <span
          class="slots-tip"
          style={{
            ...placeOf(hovered),
            // From the left edge to the right one, it moves from the right of the pointer to its left.
            translate:
              `${(-100 * (hovered % grid.columns)) / grid.columns}% ` +
              `${hovered < 8 * grid.columns ? "22px" : "-36px"}`,
          }}
        >
          {describe(picture, hovered)}
        </span>
      )}
    </div>
  );
}
