/** Small components and hooks that the parts of the key browser share. */

import type { ComponentChildren, JSX } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { keyOpenedNameBytesMax } from "../../../base/limits.ts";
import { durationText } from "../../../base/text/duration.ts";
import type { Words } from "../../protocol.ts";
import { type Loaded, useLoaded } from "../data/hooks.ts";
import { shown } from "../data/text.ts";
import { type Address, hrefToKey } from "./address.ts";
import { type Change, commandsOf, type Store } from "./store.ts";

/** A backslash that could be taken for the start of an escape. */
const misleading = /\\(?=[\\nrt]|x[\da-f]{2}|[^!-~])/g;

/** Bytes in one line. Spaces at the ends are marked, since they are part of the name. */
export function Bytes({ of, lengthMax = 200 }: { of: string; lengthMax?: number }): JSX.Element {
  if (of === "") return <em class="muted">empty</em>;
  const text = shown(of.slice(0, lengthMax + 1).replace(misleading, "\\\\"), lengthMax).replace(
    /^ | $/g,
    "\\x20",
  );
  return <span class="mono keys-bytes">{text}</span>;
}

export function ttlText(ttlMs: number): string {
  return ttlMs <= 0 ? "expired" : durationText(Math.ceil(ttlMs / 1000));
}

export function LinkToKey({ address, name }: { address: Address; name: string }): JSX.Element {
  if (name === address.key || name.length > keyOpenedNameBytesMax) return <Bytes of={name} />;
  return (
    <a href={hrefToKey(address, name)}>
      <Bytes of={name} />
    </a>
  );
}

/** What is open beside the list. */
export function Opened(props: { address: Address; children: ComponentChildren }): JSX.Element {
  const back = useRef<HTMLAnchorElement>(null);
  // The link is only there where this takes the place of the list.
  useLayoutEffect(() => back.current?.focus(), []);
  return (
    <div class="keys-open">
      <a ref={back} class="keys-back" href={hrefToKey(props.address, undefined)}>
        Back to the list
      </a>
      {props.children}
    </div>
  );
}

/** A button stays in place while it cannot be pressed, so that it keeps the focus. */
export function Pager(props: {
  label: string;
  onPrevious: (() => void) | false;
  onNext: (() => void) | false;
  children: ComponentChildren;
}): JSX.Element {
  const hasPages = useRef(false);
  hasPages.current ||= Boolean(props.onPrevious || props.onNext);
  const button = (text: string, onClick: (() => void) | false): JSX.Element => (
    <button type="button" aria-disabled={!onClick} onClick={onClick || undefined}>
      {text}
    </button>
  );
  return (
    <nav class="keys-pager" aria-label={props.label}>
      <span class="muted">{props.children}</span>
      {hasPages.current && button("Previous", props.onPrevious)}
      {hasPages.current && button("Next", props.onNext)}
    </nav>
  );
}

/** A field whose text counts after Enter, or when it is cleared. */
export function Finder(props: {
  label: string;
  value: string;
  onFind: (text: string) => void;
}): JSX.Element {
  const [text, setText] = useState(props.value);
  useLayoutEffect(() => setText(props.value), [props.value]);
  return (
    <input
      type="search"
      aria-label={props.label}
      placeholder={props.label}
      value={text}
      spellcheck={false}
      autocapitalize="off"
      onKeyDown={({ key, currentTarget }) => key === "Enter" && props.onFind(currentTarget.value)}
      onInput={({ currentTarget: { value } }) => {
        setText(value);
        if (value === "" && props.value !== "") props.onFind("");
      }}
    />
  );
}

export interface Rights {
  /** False until it is known. */
  allow(change: Change | undefined): boolean;
  /** Commands that alone keep the user from a change whose writes are allowed. */
  readonly lacking: readonly string[];
}

/** Asks for the rights to make these changes, which have the real key and sample values. */
export function useRights(store: Store, changes: readonly (Change | undefined)[]): Rights {
  const nameOf = (command: Words): string => JSON.stringify(command.slice(0, 2));
  const given = changes.filter((change) => change !== undefined);
  const commands = new Map(given.flatMap(commandsOf).map((each) => [nameOf(each), each]));
  const { value: allowed } = useLoaded([...commands.keys()].join(), async () => {
    const rights = await store.may([...commands.values()]);
    return new Set([...commands.keys()].filter((_, at) => rights[at]));
  });
  const may = (command: Words): boolean => allowed?.has(nameOf(command)) ?? false;
  const hindered = given.filter(({ writes }) => writes.every(may)).flatMap(commandsOf);
  return {
    allow: (change) => change !== undefined && commandsOf(change).every(may),
    lacking: [...new Set(hindered.filter((each) => !may(each)).map(([name]) => name!))],
  };
}

export function Lacking({ rights: { lacking } }: { rights: Rights }): JSX.Element | null {
  if (lacking.length === 0) return null;
  return <p class="foot">To edit this safely, the user also needs {lacking.join(", ")}.</p>;
}

/** Loads anew at each revision and after a failover. The old value stays until then, and with it the focus. */
export function useFresh<Value>(
  { revision, store }: { readonly revision: number; readonly store: Store },
  key: string,
  load: () => Promise<Value>,
): Loaded<Value> {
  const loaded = useLoaded(key, load);
  const state = `${revision} ${store.target}`;
  const last = useRef(state);
  useEffect(() => {
    if (last.current !== state) loaded.reload();
    last.current = state;
  });
  return loaded;
}
