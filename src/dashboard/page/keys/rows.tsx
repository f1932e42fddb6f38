/** Shows one page of a collection's elements as a table, with buttons to edit or delete each element. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { bytesText, counted } from "../../../base/text/format.ts";
import { shown } from "../data/text.ts";
import { Select, Table } from "../parts/parts.tsx";
import { isEditable } from "./draft.ts";
import type { Elements, Kind } from "./kinds.ts";
import type { Item } from "./pages.ts";
import { Bytes, ttlText } from "./pieces.tsx";
import { type Desk, expiryForm } from "./questions.tsx";
import { Value } from "./value.tsx";
import type { Summary } from "./whole-key.ts";

export interface CollectionProps {
  readonly desk: Desk;
  readonly name: string;
  readonly kind: Kind;
  readonly elements: Elements;
  readonly summary: Summary;
}

interface Deeds {
  readonly change: boolean;
  readonly remove: boolean;
  readonly expire: boolean;
}

const cellBytesMax = 120;
/** Of an entry of a stream: in its row, and when it is unfolded. */
const rowPairsMax = 6;
const unfoldedPairsMax = 200;

type RowsProps = CollectionProps & { readonly hasTtls: boolean; readonly deeds: Deeds };

function titlesOf({ inputs }: Kind): string[] {
  return inputs.some(({ repeats }) => repeats) ? ["Fields"] : inputs.map(({ label }) => label);
}

export function Rows(props: RowsProps & { items: readonly Item[] }): JSX.Element {
  const { kind, elements, items } = props;
  return (
    <div class="keys-elements">
      <Table label={kind.title}>
        <thead>
          <tr>
            {elements.idTitle && <th class="keys-id">{elements.idTitle}</th>}
            {titlesOf(kind).map((title) => (
              <th key={title}>{title}</th>
            ))}
            {props.hasTtls && <th class="number">Expires in</th>}
            <th>
              <span class="unseen">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {items.map((item, at) => (
            <Row key={item.id.length > cellBytesMax ? at : item.id} {...props} item={item} />
          ))}
        </tbody>
      </Table>
    </div>
  );
}

function Row(props: RowsProps & { item: Item }): JSX.Element {
  const { desk, name: key, kind, elements, item, deeds } = props;
  const { id, values, missingBytes } = item;
  const { noun } = elements;
  const [isUnfolded, setUnfolded] = useState(false);
  const titles = titlesOf(kind);
  const hasPairs = kind.inputs.some(({ repeats }) => repeats);
  const isCut =
    values.length > 2 * rowPairsMax ||
    values.some(
      (each) => each.length > cellBytesMax || /^[{[]/.test(each) || shown(each).includes("\\"),
    );
  const isWhole = missingBytes === undefined && values.every(isEditable);
  const ttlMs = item.ttlMs !== undefined && item.ttlMs >= 0 ? item.ttlMs : undefined;
  const edit = (): void =>
    desk.open({
      title: `Edit the ${noun}`,
      answer: "Save",
      inputs: kind.inputs,
      values,
      save: (typed) => desk.store.apply(elements.change!(key, item, typed)),
    });
  const remove = (): void =>
    desk.open({
      title: `Delete the ${noun}?`,
      answer: "Delete",
      isDangerous: true,
      text: (
        <>
          The {noun} <Bytes of={id} /> will be deleted
          {props.summary.length === 1 && !hasPairs && ", and with it the key"}. This cannot be
          undone.
        </>
      ),
      save: () => desk.store.apply(elements.remove(key, item)),
    });
  const button = (text: string, onClick: () => void): JSX.Element => (
    <button type="button" class="quiet" onClick={onClick}>
      {text}
    </button>
  );
  const cell = (value: string | undefined): JSX.Element => {
    if (value !== undefined) return <Bytes of={value} lengthMax={cellBytesMax} />;
    return (
      <em class="muted">too large to show{missingBytes ? ` (${bytesText(missingBytes)})` : ""}</em>
    );
  };
  return (
    <>
      <tr>
        {elements.idTitle && <td class="keys-id mono muted">{id}</td>}
        {titles.map((title, at) => (
          <td key={title} class="keys-part">
            {hasPairs ? <Pairs values={values} countMax={rowPairsMax} /> : cell(values[at])}
          </td>
        ))}
        {props.hasTtls && (
          <td class={`number muted ${ttlMs === undefined ? "wide-only" : "keys-ttl"}`}>
            {ttlMs === undefined ? "–" : ttlText(ttlMs)}
          </td>
        )}
        <td class="keys-deeds">
          {isCut && button(isUnfolded ? "Hide" : "Show", () => setUnfolded(!isUnfolded))}
          {deeds.change && isWhole && button("Edit", edit)}
          {deeds.expire &&
            props.hasTtls &&
            button("Expiry", () => desk.open(expiryForm(desk, key, id, ttlMs)))}
          {deeds.remove && values.length > 0 && button("Delete", remove)}
        </td>
      </tr>
      {isUnfolded && (
        <tr class="keys-unfolded">
          <td colSpan={titles.length + 1 + Number(props.hasTtls) + Number(!!elements.idTitle)}>
            <Unfolded values={values} titles={hasPairs ? undefined : titles} />
          </td>
        </tr>
      )}
    </>
  );
}

function Pairs({ values, countMax }: { values: Item["values"]; countMax: number }): JSX.Element {
  const count = values.length / 2;
  return (
    <div class="keys-pairs">
      {Array.from({ length: Math.min(count, countMax) }, (_, at) => (
        <span key={at}>
          <span class="muted">
            <Bytes of={values[2 * at]!} lengthMax={cellBytesMax} />
          </span>{" "}
          <Bytes of={values[2 * at + 1]!} lengthMax={cellBytesMax} />
        </span>
      ))}
      {count > countMax && <em class="muted">{counted(count - countMax, "more field")}</em>}
    </div>
  );
}

/** One part of an element in full. Without titles, the values are pairs of field and value. */
function Unfolded(props: { values: Item["values"]; titles: string[] | undefined }): JSX.Element {
  const { values, titles } = props;
  const parts = titles
    ? values.map((bytes, at) => ({ title: titles[at]!, bytes }))
    : values
        .slice(0, 2 * unfoldedPairsMax)
        .flatMap((bytes, at) => (at % 2 ? [{ title: shown(values[at - 1]!, 60), bytes }] : []));
  const sizes = parts.map(({ bytes }) => bytes.length);
  const [chosen, setChosen] = useState(sizes.indexOf(Math.max(...sizes)));
  const { title, bytes } = parts[chosen] ?? parts[0]!;
  const tools = (
    <>
      <span class="muted">{bytesText(bytes.length)}</span>
      {parts.length > 1 && (
        <Select
          label="Part"
          value={`${chosen}`}
          options={parts.map((part, at) => [`${at}`, part.title])}
          onChange={(at) => setChosen(Number(at))}
        />
      )}
    </>
  );
  return <Value label={`Part ${title}`} bytes={bytes} tools={tools} />;
}
