/** Shows the elements of a hash, list, set, sorted set or stream, using the description of its type in `kinds.ts`. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { countText } from "../../../base/text/format.ts";
import { Empty, Notice, WhenLoaded } from "../parts/parts.tsx";
import { hrefTo } from "./address.ts";
import { sampleOf } from "./kinds.ts";
import { type Position, pageCountOf } from "./pages.ts";
import { Finder, Lacking, Pager, useFresh, useRights } from "./pieces.tsx";
import { type CollectionProps, Rows } from "./rows.tsx";
import { expire } from "./whole-key.ts";

export function Collection(props: CollectionProps): JSX.Element {
  const { desk, name: key, kind, elements, summary } = props;
  const { store, address } = desk;
  const { find } = address;
  const [turned, setTurned] = useState({ find, trail: [] as readonly Position[] });
  const trail = turned.find === find ? turned.trail : [];
  const position = trail.at(-1) ?? { cursor: "" };
  const count = pageCountOf(summary.memoryBytes, summary.length ?? Infinity);
  const loaded = useFresh(desk, JSON.stringify([find, position]), () =>
    elements.page({ store, key, position, find, count }),
  );
  const addInputs = [...kind.inputs, ...(elements.addInputs ?? [])];
  const values = sampleOf(addInputs);
  const sample = { id: "", values };
  const [add, change, remove, expiry] = desk.isReadOnly
    ? []
    : [
        elements.add(key, values),
        elements.change?.(key, sample, sampleOf(kind.inputs)),
        elements.remove(key, sample),
        expire(key, "", 1),
      ];
  const rights = useRights(store, [add, change, remove, expiry]);
  const deeds = {
    change: rights.allow(change),
    remove: rights.allow(remove),
    expire: rights.allow(expiry),
  };
  const { items, next } = loaded.value ?? {};
  return (
    <>
      <div class="keys-bar">
        <Finder
          label={elements.findLabel}
          value={find}
          onFind={(text) => location.replace(hrefTo({ ...address, find: text }))}
        />
        {rights.allow(add) && (
          <div class="tools">
            <button
              type="button"
              onClick={() =>
                desk.open({
                  title: `New ${elements.noun}`,
                  answer: "Add",
                  inputs: addInputs,
                  save: (typed) => store.apply(elements.add(key, typed)),
                })
              }
            >
              Add {elements.noun}
            </button>
          </div>
        )}
      </div>
      <WhenLoaded loaded={loaded}>
        {(page) => (
          <>
            {page.hasSkipped && (
              <Notice tone="warning">Some elements are too large to show, and are left out.</Notice>
            )}
            {page.items.length === 0 ? (
              <Empty
                title={`No ${elements.noun} ${find ? "found" : "here"}${next ? " so far" : ""}.`}
              >
                {next && "Choose “Next” to continue the search."}
              </Empty>
            ) : (
              <Rows {...props} items={page.items} hasTtls={page.hasTtls ?? false} deeds={deeds} />
            )}
          </>
        )}
      </WhenLoaded>
      {(trail.length > 0 || next) && (
        <Pager
          label="Pages of the key"
          onPrevious={trail.length > 0 && (() => setTurned({ find, trail: trail.slice(0, -1) }))}
          onNext={next !== undefined && (() => setTurned({ find, trail: [...trail, next] }))}
        >
          Page {countText(trail.length + 1)}
          {items && ` · ${kind.lengthText(items.length)}`}
        </Pager>
      )}
      <Lacking rights={rights} />
    </>
  );
}
