/** The basic components that all views use, such as cards, badges, notices and tables. */

import type { ComponentChildren, JSX } from "preact";
import { useId } from "preact/hooks";
import { durationText } from "../../../base/text/duration.ts";
import { countText } from "../../../base/text/format.ts";
import { type Loaded, useSurroundings } from "../data/hooks.ts";
import { shown } from "../data/text.ts";
import "./parts.css";

export type Tone = "good" | "warning" | "bad" | "neutral" | "accent";

interface HeadingProps {
  readonly title: ComponentChildren;
  /** A short remark beside the title. */
  readonly note?: ComponentChildren;
  /** Buttons and switches, at the right. */
  readonly tools?: ComponentChildren;
}

/** The first line of a view. */
export function ViewTitle({ title, note, tools }: HeadingProps): JSX.Element {
  return (
    <header class="heading view-title">
      <h1>{title}</h1>
      {note && <span class="muted">{note}</span>}
      {tools && <div class="tools">{tools}</div>}
    </header>
  );
}

/** Its content touches the border, as a table should. Other content goes into a `div` of the class `padded`. */
export function Card(props: HeadingProps & { readonly children: ComponentChildren }): JSX.Element {
  const id = useId();
  return (
    <section class="card" aria-labelledby={id}>
      <header class="heading">
        <h2 id={id}>{props.title}</h2>
        {props.note && <span class="muted">{props.note}</span>}
        {props.tools && <div class="tools">{props.tools}</div>}
      </header>
      {props.children}
    </section>
  );
}

export function Badge(props: { tone?: Tone; children: ComponentChildren }): JSX.Element {
  return <span class={`badge ${props.tone ?? "neutral"}`}>{props.children}</span>;
}

/** A bar. Its number must also stand beside it as text. `part` is from 0 to 1. */
export function Meter({ part, tone = "accent" }: { part: number; tone?: Tone }): JSX.Element {
  const width = `${Math.min(100, Math.max(0, part * 100))}%`;
  return (
    <span class={`meter ${tone}`} aria-hidden="true">
      <span style={{ width }} />
    </span>
  );
}

/** One number with its name. Several go into a `dl` of the class `figures`. */
export function Figure(props: {
  label: string;
  value: ComponentChildren;
  children?: ComponentChildren;
}): JSX.Element {
  return (
    <div class="figure">
      <dt>{props.label}</dt>
      <dd class="figure-value">{props.value}</dd>
      {props.children && <dd class="figure-note">{props.children}</dd>}
    </div>
  );
}

/** Says why there is nothing to show, and what would change that. */
export function Empty(props: { title: string; children?: ComponentChildren }): JSX.Element {
  return (
    <div class="empty">
      <strong>{props.title}</strong>
      {props.children && <div>{props.children}</div>}
    </div>
  );
}

/** Names the right that is missing, and how to grant it. */
export function MayNot(props: {
  see: string;
  command: string | readonly string[];
  children?: ComponentChildren;
}): JSX.Element {
  const user = shown(useSurroundings().session.user, 40);
  const rule = [props.command]
    .flat()
    .map((name) => `+${name.toLowerCase().replace(" ", "|")}`)
    .join(" ");
  return (
    <Empty title={`This user may not see ${props.see}.`}>
      An administrator can allow it with <code>{`ACL SETUSER ${user} ${rule}`}</code>.
      {props.children}
    </Empty>
  );
}

export function Loading(): JSX.Element {
  return (
    <div class="empty loading" role="status">
      Loading…
    </div>
  );
}

export function Notice(props: { tone?: Tone; children: ComponentChildren }): JSX.Element {
  const { tone = "bad" } = props;
  return (
    <div class={`notice ${tone}`} role={tone === "bad" ? "alert" : "status"}>
      {props.children}
    </div>
  );
}

/** Shows the states of something that is loaded. An old value stays below the error. */
export function WhenLoaded<Value>(props: {
  loaded: Loaded<Value>;
  children: (value: Value) => ComponentChildren;
}): JSX.Element {
  const { value, error } = props.loaded;
  return (
    <>
      {error !== undefined && <Notice>{error}</Notice>}
      {value !== undefined ? props.children(value) : error === undefined && <Loading />}
    </>
  );
}

/** Buttons of which one is pressed. */
export function Choice<Value extends string>(props: {
  label: string;
  value: Value;
  options: readonly (readonly [value: Value, text: string])[];
  onChange: (value: Value) => void;
}): JSX.Element {
  return (
    <fieldset class="choice" aria-label={props.label}>
      {props.options.map(([value, text]) => (
        <button
          key={value}
          type="button"
          aria-pressed={value === props.value}
          onClick={() => props.onChange(value)}
        >
          {text}
        </button>
      ))}
    </fieldset>
  );
}

export type Option = readonly [value: string, text: string];

/** A value that is not among the options is never shown as one of them. */
export function Select(props: {
  label: string;
  value: string;
  options: readonly Option[];
  onChange: (value: string) => void;
}): JSX.Element {
  const { value, options } = props;
  return (
    <select
      aria-label={props.label}
      value={value}
      onChange={({ currentTarget }) => props.onChange(currentTarget.value)}
    >
      {options.every(([each]) => each !== value) && <option value={value}>Choose one</option>}
      {options.map(([each, text]) => (
        <option key={each} value={each}>
          {text}
        </option>
      ))}
    </select>
  );
}

/** The last line of a card that has only its first rows at first. */
export function ShowAll(props: {
  count: number;
  showsAll: boolean;
  onChange: (showsAll: boolean) => void;
}): JSX.Element {
  return (
    <p class="foot">
      <button type="button" class="quiet" onClick={() => props.onChange(!props.showsAll)}>
        {props.showsAll ? "Show fewer" : `Show all ${countText(props.count)}`}
      </button>
    </p>
  );
}

/** A table that scrolls sideways where it does not fit, also by the keyboard. */
export function Table(props: { label: string; children: ComponentChildren }): JSX.Element {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls only what has the focus
    <section class="scrolling" aria-label={`Table: ${props.label}`} tabIndex={0}>
      <table>{props.children}</table>
    </section>
  );
}

/** Counts by the node's clock, which may differ from the browser's. */
export function Ago({ atMs }: { atMs: number }): JSX.Element {
  const seconds = (useSurroundings().fleet.nowMs - atMs) / 1000;
  const date = new Date(atMs);
  return (
    <time dateTime={date.toJSON()} title={date.toLocaleString()}>
      {seconds < 5 ? "just now" : `${durationText(seconds)} ago`}
    </time>
  );
}
