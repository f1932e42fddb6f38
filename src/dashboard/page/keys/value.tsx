/** Shows a value of any size in the key browser, one range of bytes at a time. */
import type { ComponentChildren, JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { wholeValueBytesMax } from "../../../base/limits.ts";
import { countText } from "../../../base/text/format.ts";
import { useLoaded } from "../data/hooks.ts";
import { Choice, Empty, WhenLoaded } from "../parts/parts.tsx";
import { hexText, indentedJson, linesText, looksBinary } from "./forms.ts";
import { Finder, Pager } from "./pieces.tsx";

type ValueForm = "text" | "json" | "hex";

const windowBytes: Readonly<Record<ValueForm, number>> = { text: 32_768, json: 32_768, hex: 4096 };

interface Rest {
  readonly length: number;
  /** The window is read again when this changes. */
  readonly revision: number;
  read(first: number, last: number): Promise<string>;
}

interface ValueProps {
  readonly label: string;
  /** The whole value, or without that its beginning, and `read` for the rest. */
  readonly bytes: string;
  readonly rest?: Rest | undefined;
  readonly tools?: ComponentChildren;
}

export function Value({ label, bytes, rest, tools }: ValueProps): JSX.Element {
  const isSmall = rest === undefined && bytes.length <= wholeValueBytesMax;
  const json = useMemo(() => (isSmall ? indentedJson(bytes) : undefined), [bytes, isSmall]);
  const [chosen, setChosen] = useState<ValueForm>();
  const [wantedOffset, setOffset] = useState(0);
  const natural = json !== undefined ? "json" : looksBinary(bytes) ? "hex" : "text";
  const form = chosen === undefined || (chosen === "json" && !json) ? natural : chosen;
  const source = form === "json" ? json! : bytes;
  const length = rest?.length ?? source.length;
  const size = windowBytes[form];
  const offset = Math.max(0, Math.min(wantedOffset, length - 1));
  const end = Math.min(length, offset + size);
  const fetched = useLoaded(
    `${offset} ${end} ${rest?.revision}`,
    async () => rest?.read(offset, end - 1) ?? "",
  );
  const loaded = rest ? fetched : { ...fetched, value: source.slice(offset, end) };
  const forms: [ValueForm, string][] = [
    ["text", "Text"],
    ["json", "JSON"],
    ["hex", "Hex"],
  ];
  return (
    <div class="keys-value">
      <div class="keys-bar">
        <Choice
          label={`Form of: ${label}`}
          value={form}
          options={forms.filter(([each]) => each !== "json" || json !== undefined)}
          onChange={(next) => {
            setChosen(next);
            if (next === "json" || form === "json") setOffset(0);
          }}
        />
        {length > size && form !== "json" && (
          <Finder
            label="Start at byte"
            value=""
            onFind={(text) => setOffset(Math.floor(Number(text.replaceAll(",", ""))) || 0)}
          />
        )}
        <div class="tools">{tools}</div>
      </div>
      <WhenLoaded loaded={loaded}>
        {(part) => <Window key={offset} label={label} part={part} form={form} offset={offset} />}
      </WhenLoaded>
      {length > size && (
        <Pager
          label={`Parts of: ${label}`}
          onPrevious={offset > 0 && (() => setOffset(Math.max(0, offset - size)))}
          onNext={end < length && (() => setOffset(end))}
        >
          Bytes {countText(offset)} to {countText(end - 1)} of {countText(length)}
          {form === "json" && " with indentation"}
        </Pager>
      )}
    </div>
  );
}

function Window(props: {
  label: string;
  part: string;
  form: ValueForm;
  offset: number;
}): JSX.Element {
  const { part, form, offset } = props;
  const width = innerWidth < 1200 ? 8 : 16;
  const text = useMemo(
    () => (form === "hex" ? hexText(part, offset, width) : linesText(part)),
    [part, form, offset, width],
  );
  if (part === "") return <Empty title="The value is empty." />;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls only what has the focus
    <section class={`keys-window keys-${form}`} aria-label={props.label} tabIndex={0}>
      <pre>{text}</pre>
    </section>
  );
}
