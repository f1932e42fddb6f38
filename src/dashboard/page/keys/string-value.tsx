/** Shows the value of the selected string key in the key browser. */
import type { JSX } from "preact";
import { WhenLoaded } from "../parts/parts.tsx";
import { isEditable } from "./draft.ts";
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
      {({ bytes, length }) => {
        const isWhole = bytes.length === length;
        const read = (first: number, last: number): Promise<string> =>
          readRange(store, name, first, last);
        const tools =
          isWhole && isEditable(bytes) ? (
            <button type="button" onClick={() => edit(bytes)}>
              Edit
            </button>
          ) : (
            <span class="muted">Too large to edit here</span>
          );
        return (
          <>
            <Value
              label="Value"
              bytes={bytes}
              rest={isWhole ? undefined : { length, revision: desk.revision, read }}
              tools={rights.allow(sample) && tools}
            />
            <Lacking rights={rights} />
          </>
        );
      }}
    </WhenLoaded>
  );
}
