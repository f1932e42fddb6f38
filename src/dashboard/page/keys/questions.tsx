/** The dialogs for creating, renaming and deleting a key, and for setting an expiry. */
import { type Address, hrefToKey } from "./address.ts";
import type { Form } from "./editor.tsx";
import { type Input, kinds } from "./kinds.ts";
import { Bytes } from "./pieces.tsx";
import type { Search } from "./search.ts";
import type { Change, Store } from "./store.ts";
import { createKey, exactTtlText, expire, renameKey, ttlMsOf } from "./whole-key.ts";

/** What the parts of the view work with. */
export interface Desk {
  readonly address: Address;
  readonly store: Store;
  readonly search: Search;
  readonly isReadOnly: boolean;
  /** Grows whenever all that is shown should be read again. */
  readonly revision: number;
  reload(): void;
  open(form: Form): void;
}

const name: Input = { label: "Name", form: "name" };
const ttl: Input = {
  label: "Time to live",
  form: "word",
  hint: "Such as 90 s, 15 min, 2 h or 7 d. Leave it empty for no expiry.",
};

export function createForm({ store, search, address }: Desk): Form {
  const all = [...kinds.values()];
  const kindOf = (title: string | undefined) =>
    all.find((kind) => kind.title === title) ?? kinds.get(address.type) ?? all[0]!;
  const choices = all.map(({ title }) => title);
  const type: Input = { label: "Type", form: "word", choices, preset: kindOf(undefined).title };
  return {
    title: "New key",
    answer: "Create",
    inputs: (drafts) => [name, type, ttl, ...kindOf(drafts[type.label]?.text).inputs],
    save: async ([key, title, time, ...values]) => {
      await store.apply(createKey(key!, kindOf(title), values, ttlMsOf(time!)));
      search.replace(undefined, key);
      location.hash = hrefToKey(address, key);
    },
  };
}

export function renameForm({ store, search, address }: Desk, key: string): Form {
  return {
    title: "Rename the key",
    answer: "Rename",
    text: "The key keeps its value and its expiry. No other key is overwritten.",
    inputs: [name],
    values: [key],
    save: async ([wanted]) => {
      if (wanted === key) return;
      await store.apply(renameKey(key, wanted!));
      search.replace(key, wanted);
      location.replace(hrefToKey(address, wanted));
    },
  };
}

/** `ttlMs` is the time that is left, if there is an expiry. */
export function expiryForm(
  { store }: Desk,
  key: string,
  field: string | undefined,
  ttlMs: number | undefined,
): Form {
  const old = ttlMs === undefined ? "" : exactTtlText(ttlMs);
  return {
    title: `Expiry of the ${field === undefined ? "key" : "field"}`,
    answer: "Save",
    text: (
      <>
        When the time has run out, <Bytes of={field ?? key} /> is deleted.
      </>
    ),
    inputs: [ttl],
    values: [old],
    save: async ([time]) => {
      if (time!.trim() !== old) await store.apply(expire(key, field, ttlMsOf(time!)));
    },
  };
}

export function deleteForm({ store, search, address }: Desk, change: Change, size: string): Form {
  return {
    title: "Delete the key?",
    answer: "Delete",
    isDangerous: true,
    text: (
      <>
        <Bytes of={change.key} /> {size && `(${size})`} will be deleted. This cannot be undone.
      </>
    ),
    save: async () => {
      await store.apply(change);
      search.replace(change.key, undefined);
      location.replace(hrefToKey(address, undefined));
    },
  };
}
