/** The collapsible card in the node view that lists all INFO fields. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { fromTyped, shown } from "../data/text.ts";
import { Empty } from "../parts/parts.tsx";
import type { Reading } from "./readings.ts";

export function RawInfo({ reading }: { reading: Reading }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <details
      class="card node-fold node-info"
      onToggle={(event) => setOpen(event.currentTarget.open)}
    >
      <summary>All fields of INFO</summary>
      {isOpen && <Fields reading={reading} />}
    </details>
  );
}

function Fields({ reading }: { reading: Reading }): JSX.Element {
  const [filter, setFilter] = useState("");
  const wanted = fromTyped(filter.trim()).toLowerCase();
  const sections = reading.sections
    .map(([title, fields]) => ({
      title,
      fields: fields.filter((field) =>
        `${title} ${field.join(":")}`.toLowerCase().includes(wanted),
      ),
    }))
    .filter(({ fields }) => fields.length > 0);
  return (
    <div class="padded">
      <input
        type="search"
        aria-label="Filter the fields"
        placeholder="Filter"
        value={filter}
        onInput={(event) => setFilter(event.currentTarget.value)}
      />
      {sections.length === 0 && <Empty title="No field matches." />}
      <div class="node-sections">
        {sections.map(({ title, fields }) => (
          <section key={title}>
            <h3>{shown(title)}</h3>
            <dl class="mono">
              {fields.map(([name, value]) => (
                <div key={name}>
                  <dt class="muted">{shown(name)}</dt>
                  <dd>{shown(value, 1000)}</dd>
                </div>
              ))}
            </dl>
          </section>
        ))}
      </div>
    </div>
  );
}
