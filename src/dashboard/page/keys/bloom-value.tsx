/** Shows the statistics of the selected Bloom filter. A Bloom filter cannot list its items. */
import type { JSX } from "preact";
import { bytesText, countText } from "../../../base/text/format.ts";
import { fieldsOf } from "../../../resp/reply.ts";
import { Figure, WhenLoaded } from "../parts/parts.tsx";
import { useFresh } from "./pieces.tsx";
import type { Desk } from "./questions.tsx";

const figures = [
  ["Capacity", "Capacity", countText],
  ["Size", "Size", bytesText],
  ["Number of filters", "Filters", countText],
  ["Expansion rate", "Expansion rate", countText],
] as const;

export function BloomValue({ desk, name }: { desk: Desk; name: string }): JSX.Element {
  const loaded = useFresh(desk, "", async () => fieldsOf(await desk.store.read(["BF.INFO", name])));
  return (
    <WhenLoaded loaded={loaded}>
      {(info) => (
        <dl class="figures">
          {figures.map(([field, label, textOf]) => {
            const text = info.get(field)?.text;
            return <Figure key={field} label={label} value={text ? textOf(Number(text)) : "–"} />;
          })}
        </dl>
      )}
    </WhenLoaded>
  );
}
