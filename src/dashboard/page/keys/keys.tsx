/** The key browser view, with the search on the left and the selected key on the right. */

import type { JSX } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { keyListedNameBytesMax, keySearchPauseMs } from "../../../base/limits.ts";
import { counted } from "../../../base/text/format.ts";
import { namesOf } from "../../../deployment/findings/finding.ts";
import { call, runAll } from "../data/api.ts";
import { useSurroundings } from "../data/hooks.ts";
import { useRoute } from "../data/route.ts";
import { fromTyped } from "../data/text.ts";
import { Empty, Notice, Select, ViewTitle } from "../parts/parts.tsx";
import { type Address, addressOf, go } from "./address.ts";
import { Editor, type Form } from "./editor.tsx";
import { patternOf } from "./escapes.ts";
import { KeyList, pageKeyCount } from "./key-list.tsx";
import { KeyPanel } from "./key-panel.tsx";
import { kinds, sampleOf } from "./kinds.ts";
import { Finder, useRights } from "./pieces.tsx";
import { databasesOf, keyCountIn, type Place, placeOf } from "./place.ts";
import { createForm, type Desk } from "./questions.tsx";
import { Search } from "./search.ts";
import { LabelsPanel } from "./series-value.tsx";
import { type Calls, Store } from "./store.ts";
import { createKey } from "./whole-key.ts";
import "./keys.css";

const usualCalls: Calls = { runAll, may: (commands) => call("may", commands) };
/** A sentinel does not know the rules of the servers that it monitors, so these must refuse what they forbid. */
const sentinelCalls: Calls = { runAll, may: async (commands) => commands.map(() => true) };

export function KeysView(): JSX.Element {
  const { fleet } = useSurroundings();
  const given = addressOf(useRoute().query);
  const address = { ...given, group: given.group ?? fleet.groups[0]?.name };
  const place = placeOf(fleet, address.group);
  if (place !== undefined)
    return <Browser key={`${address.group} ${address.database}`} address={address} place={place} />;
  return (
    <>
      <ViewTitle title="Keys" tools={<Groups address={address} />} />
      <Empty title="A sentinel has no keys of its own.">
        {fleet.missingRight !== null
          ? `To see the servers that it monitors, the user needs ${fleet.missingRight}.`
          : `It monitors no ${address.group === undefined ? "server" : "group of this name"}.`}
      </Empty>
    </>
  );
}

function useSearch(store: Store, { pattern, type }: Address, place: Place, round: number): Search {
  const [, setChangeCount] = useState(0);
  const { sources } = place;
  const search = useMemo(
    () =>
      new Search(store, {
        pattern: patternOf(pattern),
        type,
        sources,
        pause: () => new Promise((resolve) => setTimeout(resolve, keySearchPauseMs)),
        onChange: () => setChangeCount((count) => count + 1),
      }),
    [store, pattern, type, sources.join(), round],
  );
  useEffect(() => () => search.stop(), [search]);
  return search;
}

function Browser({ address, place }: { address: Address; place: Place }): JSX.Element {
  const { fleet } = useSurroundings();
  const { database, key, labels } = address;
  const { target, isReadOnly, missing } = place;
  const calls = fleet.kind === "sentinel" ? sentinelCalls : usualCalls;
  const store = useMemo(() => new Store(calls, target, database), [calls, database]);
  store.target = target;
  const [round, setRound] = useState(0);
  const [revision, setRevision] = useState(0);
  const [form, open] = useState<Form>();
  const search = useSearch(store, address, place, round);
  const reload = (): void => setRevision((it) => it + 1);
  const desk: Desk = { address, store, search, isReadOnly, revision, reload, open };
  const keyCount = keyCountIn(place, database);
  const databases = databasesOf(fleet, place, database);
  const find = (pattern: string): void => {
    if (pattern === address.pattern) setRound(round + 1);
    else go({ ...address, pattern });
    reload();
  };
  const close = (): void => {
    open(undefined);
    reload();
  };
  return (
    <>
      <ViewTitle
        title="Keys"
        note={keyCount !== undefined && counted(keyCount, "key")}
        tools={
          <>
            <Groups address={address} />
            {databases.length > 1 && (
              <Select
                label="Database"
                value={`${database}`}
                options={databases.map((each) => [`${each}`, `Database ${each}`])}
                onChange={(it) => go({ ...address, database: Number(it), key: undefined })}
              />
            )}
            {!isReadOnly && <NewKey desk={desk} />}
          </>
        }
      />
      {isReadOnly && (
        <Notice tone="warning">
          This is a replica whose primary cannot be queried. Its keys may be out of date, and cannot
          be changed.
        </Notice>
      )}
      {missing.length > 0 && (
        <Notice tone="warning">
          The keys of {namesOf(missing)} are missing here:{" "}
          {missing.every(({ problem }) => problem?.code === "denied")
            ? "this user cannot log in there."
            : `${missing.length === 1 ? "it does" : "they do"} not answer.`}
        </Notice>
      )}
      <div class={`keys-view${(key ?? labels) === undefined ? "" : " keys-has-open"}`}>
        <section class="card keys-list" aria-label="Search">
          <div class="keys-bar">
            <Finder label="Name, or pattern such as user:*" value={address.pattern} onFind={find} />
            <Select
              label="Type of keys"
              value={address.type}
              options={[
                ["", "All types"],
                ...[...kinds].map(([type, { title }]) => [type, title] as const),
              ]}
              onChange={(type) => go({ ...address, type })}
            />
          </div>
          <KeyList desk={desk} keyCount={keyCount} />
        </section>
        {key !== undefined ? (
          <KeyPanel key={key} desk={desk} name={key} />
        ) : labels !== undefined ? (
          <LabelsPanel desk={desk} labels={labels} />
        ) : (
          <div class="keys-unchosen">
            <Empty title="No key is open.">Choose one from the list to see its value.</Empty>
          </div>
        )}
      </div>
      {form && <Editor form={form} onClose={close} />}
    </>
  );
}

/**
 * Which names the user may create is not known, so those at hand are tried. The real one is checked before it is sent.
 */
function NewKey({ desk }: { desk: Desk }): JSX.Element | null {
  const { address, search, store } = desk;
  const isAllowed = useRef(false);
  const names = [
    fromTyped(address.pattern),
    address.key ?? "",
    ...search.names.slice(0, pageKeyCount),
  ];
  const tried = isAllowed.current
    ? []
    : names.filter(({ length }) => length <= keyListedNameBytesMax);
  const samples = tried.flatMap((name) =>
    [...kinds.values()].map((kind) => createKey(name, kind, sampleOf(kind.inputs))),
  );
  const rights = useRights(store, samples);
  isAllowed.current ||= samples.some(rights.allow);
  if (!isAllowed.current) return null;
  return (
    <button type="button" class="main" onClick={() => desk.open(createForm(desk))}>
      New key
    </button>
  );
}

function Groups({ address }: { address: Address }): JSX.Element | null {
  const { groups } = useSurroundings().fleet;
  if (groups.length === 0) return null;
  return (
    <Select
      label="Group"
      value={address.group ?? ""}
      options={groups.map(({ name }) => [name, name])}
      onChange={(group) => go({ ...address, group, key: undefined })}
    />
  );
}
