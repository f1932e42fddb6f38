import type { JSX } from "preact";
import { wholeValueBytesMax } from "../../../base/limits.ts";
import { bytesText } from "../../format.ts";
import { WhenLoaded } from "../parts/parts.tsx";
import { changeString, kinds } from "./kinds.ts";
import { Lacking, useFresh, useRights } from "./pieces.tsx";
import type { Desk } from "./questions.tsx";
import { Value } from "./value.tsx";
import { readRange, readString } from "./whole-key.ts";

export function StringValue({ desk, name }: { desk: Desk; name: string }): JSX.Element {
  const { store } = desk;
  const loaded = useFresh(desk, "", () => readString(store, name));
  const sample = desk.isReadOnly ? undefined : changeString(name, "", "");
  const rights = useRights(store, [sample]);
  const edit = (old: string): void =>
    desk.open({
      title: "Edit the value",
      answer: "Save",
      inputs: kinds.get("string")!.inputs,
      values: [old],
      save: ([value]) => store.apply(changeString(name, old, value!)),
    });
  return (
    <WhenLoaded loaded={loaded}>
      {({ bytes, length }) => (
        <>
          {bytes.length === length ? (
            <Value
              label="Value"
              bytes={bytes}
              tools={
                rights.allow(sample) && (
                  <button type="button" onClick={() => edit(bytes)}>
                    Edit
                  </button>
                )
              }
            />
          ) : (
            <Value
              key={desk.revision}
              label="Value"
              bytes={bytes}
              rest={{ length, read: (first, last) => readRange(store, name, first, last) }}
              tools={
                <span class="muted">
                  Over {bytesText(wholeValueBytesMax)}: cannot be edited here
                </span>
              }
            />
          )}
          <Lacking rights={rights} />
        </>
      )}
    </WhenLoaded>
  );
}
