/** The panel of the key browser that shows the selected key, with its value, expiry and memory use. */

import type { JSX } from "preact";
import { bytesText, counted } from "../../../base/text/format.ts";
import { fieldsOf } from "../../../resp/reply.ts";
import { Badge, Card, Empty, Table, WhenLoaded } from "../parts/parts.tsx";
import { BloomValue } from "./bloom-value.tsx";
import { Collection } from "./collection.tsx";
import { DocumentValue } from "./document-value.tsx";
import { bloom, json, kinds, series } from "./kinds.ts";
import { Bytes, Opened, ttlText, useFresh, useRights } from "./pieces.tsx";
import { type Desk, deleteForm, expiryForm, renameForm } from "./questions.tsx";
import { SeriesValue } from "./series-value.tsx";
import { StringValue } from "./string-value.tsx";
import { deleteKey, expire, renameKey, type Summary, summarize } from "./whole-key.ts";

interface PanelProps {
  readonly desk: Desk;
  readonly name: string;
}

const groupsMax = 100;

export function KeyPanel({ desk, name }: PanelProps): JSX.Element {
  const loaded = useFresh(desk, "", () => summarize(desk.store, name));
  const { value: summary } = loaded;
  const exists = summary !== undefined && summary.type !== "none";
  return (
    <Opened address={desk.address}>
      <Card
        title={<Bytes of={name} lengthMax={400} />}
        tools={
          <>
            <button type="button" onClick={desk.reload}>
              Reload
            </button>
            {exists && !desk.isReadOnly && <Buttons desk={desk} name={name} summary={summary} />}
          </>
        }
      >
        <WhenLoaded loaded={loaded}>
          {(value) => <Content key={value.type} desk={desk} name={name} summary={value} />}
        </WhenLoaded>
      </Card>
      {summary?.type === "stream" && <Groups desk={desk} name={name} />}
    </Opened>
  );
}

function sizeOf({ type, length }: Summary): string {
  return length === undefined ? "" : (kinds.get(type)?.lengthText(length) ?? "");
}

function Buttons({ desk, name, summary }: PanelProps & { summary: Summary }): JSX.Element {
  const rename = renameKey(name, name);
  const expiry = expire(name, undefined, 1);
  const deletions = [deleteKey(name, "UNLINK"), deleteKey(name, "DEL")];
  const rights = useRights(desk.store, [rename, expiry, ...deletions]);
  const deletion = deletions.find(rights.allow);
  const { expiresAtMs = Infinity } = summary;
  const askExpiry = (): void => {
    const ttlMs = expiresAtMs === Infinity ? undefined : expiresAtMs - Date.now();
    desk.open(expiryForm(desk, name, undefined, ttlMs));
  };
  return (
    <>
      {rights.allow(expiry) && (
        <button type="button" onClick={askExpiry}>
          Expiry
        </button>
      )}
      {rights.allow(rename) && (
        <button type="button" onClick={() => desk.open(renameForm(desk, name))}>
          Rename
        </button>
      )}
      {deletion && (
        <button
          type="button"
          onClick={() => desk.open(deleteForm(desk, deletion, sizeOf(summary)))}
        >
          Delete key
        </button>
      )}
    </>
  );
}

function Content(props: PanelProps & { summary: Summary }): JSX.Element {
  const { type, expiresAtMs, memoryBytes } = props.summary;
  const kind = kinds.get(type);
  if (type === "none")
    return <Empty title="This key does not exist.">It may have expired, or been deleted.</Empty>;
  const leftMs = (expiresAtMs ?? 0) - Date.now();
  const expiry =
    leftMs === Infinity
      ? "Never expires"
      : leftMs > 0
        ? `Expires in ${ttlText(leftMs)}`
        : "The key has expired";
  return (
    <>
      <div class="keys-facts">
        <Badge tone="accent">{kind?.title ?? type}</Badge>
        {sizeOf(props.summary) && <span>{sizeOf(props.summary)}</span>}
        {memoryBytes !== undefined && <span>{bytesText(memoryBytes)} of memory</span>}
        {expiresAtMs !== undefined && <span>{expiry}</span>}
      </div>
      {kind === undefined ? (
        <Empty title={`The dashboard cannot show the type ${type}.`}>
          It belongs to a module. Use the commands of that module in the console.
        </Empty>
      ) : kind.elements ? (
        <Collection {...props} kind={kind} elements={kind.elements} />
      ) : kind === json ? (
        <DocumentValue {...props} />
      ) : kind === series ? (
        <SeriesValue {...props} />
      ) : kind === bloom ? (
        <BloomValue {...props} />
      ) : (
        <StringValue {...props} />
      )}
    </>
  );
}

const groupColumns = [
  ["consumers", "Consumers"],
  ["pending", "Pending"],
  ["lag", "Not yet read"],
  ["last-delivered-id", "Last delivered"],
] as const;

function Groups({ desk, name }: PanelProps): JSX.Element {
  const loaded = useFresh(desk, "", () => desk.store.read(["XINFO", "GROUPS", name]));
  const count = loaded.value?.items.length ?? 0;
  return (
    <Card
      title="Consumer groups"
      note={count > groupsMax && `${groupsMax} of ${counted(count, "group")}`}
    >
      <WhenLoaded loaded={loaded}>
        {({ items }) =>
          count === 0 ? (
            <p class="padded muted">No group reads this stream.</p>
          ) : (
            <Table label="Consumer groups">
              <thead>
                <tr>
                  <th>Group</th>
                  {groupColumns.map(([field, title]) => (
                    <th key={field} class="number">
                      {title}
                    </th>
                  ))}
                </tr>
              </thead>
              <tbody>
                {items
                  .slice(0, groupsMax)
                  .map(fieldsOf)
                  .map((group, at) => (
                    <tr key={at}>
                      <td class="keys-group">
                        <Bytes of={group.get("name")?.text ?? ""} />
                      </td>
                      {groupColumns.map(([field]) => (
                        <td key={field} class="number">
                          {group.get(field)?.text || "–"}
                        </td>
                      ))}
                    </tr>
                  ))}
              </tbody>
            </Table>
          )
        }
      </WhenLoaded>
    </Card>
  );
}
