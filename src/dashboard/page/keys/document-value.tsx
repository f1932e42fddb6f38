/** Shows the selected JSON document in the key browser. */
import type { JSX } from "preact";
import { Empty, WhenLoaded } from "../parts/parts.tsx";
import { isEditable } from "./draft.ts";
import { indentedJson } from "./forms.ts";
import { changeDocument, json } from "./kinds.ts";
import { Lacking, useFresh, useRights } from "./pieces.tsx";
import type { Desk } from "./questions.tsx";
import { Value } from "./value.tsx";
import { readDocument } from "./whole-key.ts";

export function DocumentValue({ desk, name }: { desk: Desk; name: string }): JSX.Element {
  const { store } = desk;
  const loaded = useFresh(desk, "", () => readDocument(store, name));
  const sample = desk.isReadOnly ? undefined : changeDocument(name, "", "");
  const rights = useRights(store, [sample]);
  const edit = (old: string): void => {
    const indented = indentedJson(old) ?? old;
    desk.open({
      title: "Edit the document",
      answer: "Save",
      inputs: json.inputs,
      values: [isEditable(indented) ? indented : old],
      save: ([text]) => store.apply(changeDocument(name, old, text!)),
    });
  };
  return (
    <WhenLoaded loaded={loaded}>
      {({ text }) => {
        if (text === undefined)
          return (
            <Empty title="This document is too large to show here.">
              Read parts of it in the console, with JSON.GET and a path.
            </Empty>
          );
        const tools = isEditable(text) ? (
          <button type="button" onClick={() => edit(text)}>
            Edit
          </button>
        ) : (
          <span class="muted">Too large to edit here</span>
        );
        return (
          <>
            <Value label="Document" bytes={text} tools={rights.allow(sample) && tools} />
            <Lacking rights={rights} />
          </>
        );
      }}
    </WhenLoaded>
  );
}
