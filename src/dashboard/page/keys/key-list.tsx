/** The paged list of the keys that a search has found, with the progress of the search. */

import type { JSX } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { keyListedNameBytesMax, keyOpenedNameBytesMax } from "../../../base/limits.ts";
import {
  bytesText,
  counted,
  countText,
  percentText,
  roughText,
} from "../../../base/text/format.ts";
import { useKept } from "../data/hooks.ts";
import { Empty, Loading, Meter, Notice, Table } from "../parts/parts.tsx";
import { hrefTo, hrefToKey } from "./address.ts";
import { patternOf } from "./escapes.ts";
import { kinds } from "./kinds.ts";
import { Bytes, Pager, ttlText, useFresh } from "./pieces.tsx";
import type { Desk } from "./questions.tsx";
import { inNaturalOrder } from "./search.ts";
import { type Summary, summarizeAll } from "./whole-key.ts";

export const pageKeyCount = 50;

/** `keyCount` is that of the database, if it is known. */
export function KeyList(props: { desk: Desk; keyCount: number | undefined }): JSX.Element {
  const { desk, keyCount } = props;
  const { search } = desk;
  const [turned, setTurned] = useState({ search, page: 0 });
  const page = turned.search === search ? turned.page : 0;
  const first = page * pageKeyCount;
  // One more shows whether there is a next page.
  const wantedCount = first + pageKeyCount + 1;
  useLayoutEffect(() => void search.fill(wantedCount), [search, wantedCount]);
  const names = search.names.slice(first, first + pageKeyCount).sort(inNaturalOrder);
  const { state, examinedCount } = search;
  const isUnfinished = state === "running" || state === "stopped";
  const part = keyCount ? Math.min(0.99, examinedCount / keyCount) : undefined;
  const foundCount = search.names.length;
  return (
    <>
      {search.error !== undefined && <Notice>{search.error}</Notice>}
      {isUnfinished && examinedCount > 0 && (
        <div class="keys-progress">
          <span class="muted">
            {state === "running" ? "Searching" : "Stopped"}: about {roughText(examinedCount)} keys
            scanned
            {part !== undefined && ` (${percentText(part)})`}
          </span>
          <button
            type="button"
            onClick={() => (state === "running" ? search.stop() : search.fill(wantedCount))}
          >
            {state === "running" ? "Stop" : "Search further"}
          </button>
          {part !== undefined && <Meter part={part} />}
        </div>
      )}
      {names.length > 0 ? (
        <KeyRows key={page} desk={desk} names={names} />
      ) : state === "done" ? (
        <Nothing desk={desk} />
      ) : examinedCount > 0 ? (
        <Empty title="No key found so far." />
      ) : (
        state !== "stopped" && <Loading />
      )}
      {search.hasSkipped && <p class="foot">Some keys have names too long to list.</p>}
      {state === "full" && (
        <p class="foot">The list is full. Use a narrower pattern to find other keys.</p>
      )}
      {foundCount > 0 && (
        <Pager
          key={search}
          label="Pages of keys"
          onPrevious={page > 0 && (() => setTurned({ search, page: page - 1 }))}
          onNext={foundCount >= wantedCount && (() => setTurned({ search, page: page + 1 }))}
        >
          {foundCount > pageKeyCount &&
            `${countText(first + 1)}–${countText(first + names.length)} of `}
          {state === "done" ? counted(foundCount, "key") : `${countText(foundCount)} so far`}
        </Pager>
      )}
    </>
  );
}

function Nothing({ desk: { address } }: { desk: Desk }): JSX.Element {
  const { pattern, type } = address;
  if (pattern === "" && type === "") return <Empty title="There are no keys here." />;
  if (patternOf(pattern).exact === undefined)
    return (
      <Empty title="No key matches.">
        In a pattern, * stands for any text, and ? for one byte.
      </Empty>
    );
  return (
    <Empty title={`No key ${type && "of this type "}has this name.`}>
      <a href={hrefTo({ ...address, pattern: `*${pattern}*` })}>Search for names that contain it</a>
    </Empty>
  );
}

/** The arrow keys go from one name to the next. */
function moveFocus(event: KeyboardEvent): void {
  const row = (event.currentTarget as Element).closest("tr");
  const other = { ArrowDown: row?.nextElementSibling, ArrowUp: row?.previousElementSibling }[
    event.key
  ];
  if (!other) return;
  event.preventDefault();
  other.querySelector("a")?.focus();
}

function KeyRows({ desk, names }: { desk: Desk; names: readonly string[] }): JSX.Element {
  const { address, store } = desk;
  const loaded = useFresh(
    desk,
    JSON.stringify(names.map((name) => name.slice(0, keyListedNameBytesMax + 1))),
    () => summarizeAll(store, names),
  );
  // While a search adds names, the rows that are there keep their details.
  const known = useKept(loaded.value);
  return (
    <div class="keys-names">
      {loaded.error !== undefined && <Notice>{loaded.error}</Notice>}
      <Table label="Keys">
        <thead>
          <tr>
            <th>Name</th>
            <th>Type</th>
            <th class="number">Expires in</th>
            <th class="number wide-only">Size</th>
          </tr>
        </thead>
        <tbody>
          {names.map((name, at) => (
            <tr key={name.length > keyOpenedNameBytesMax ? at : name}>
              <td>
                {name.length > keyOpenedNameBytesMax ? (
                  <Bytes of={name} />
                ) : (
                  <a
                    href={hrefToKey(address, name)}
                    aria-current={name === address.key ? "true" : undefined}
                    onKeyDown={moveFocus}
                  >
                    <Bytes of={name} />
                  </a>
                )}
              </td>
              <Details
                summary={
                  name.length > keyOpenedNameBytesMax
                    ? `name of ${bytesText(name.length)}: too long to open`
                    : known?.get(name)
                }
              />
            </tr>
          ))}
        </tbody>
      </Table>
    </div>
  );
}

function Details({ summary = "" }: { summary: Summary | string | undefined }): JSX.Element {
  if (typeof summary === "string" || summary.type === "none")
    return (
      <td colSpan={3} class="muted">
        {typeof summary === "string" ? summary : "no longer exists"}
      </td>
    );
  const { type, expiresAtMs = Infinity, length } = summary;
  const kind = kinds.get(type);
  return (
    <>
      <td>{kind?.title ?? type}</td>
      <td class="number muted">
        {expiresAtMs === Infinity ? "–" : ttlText(expiresAtMs - Date.now())}
      </td>
      <td class="number muted wide-only">{length !== undefined && kind?.lengthText(length)}</td>
    </>
  );
}
