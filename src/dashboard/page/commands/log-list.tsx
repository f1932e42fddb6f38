/** The card in the commands view that lists slow commands, large requests and large replies. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { counted, countText } from "../../../base/text/format.ts";
import { namesOf } from "../../../deployment/findings/finding.ts";
import type { FleetNode } from "../../../deployment/fleet.ts";
import type { Words } from "../../protocol.ts";
import type { Settings } from "../data/setting.ts";
import { shown } from "../data/text.ts";
import { NodeLink } from "../parts/nodes.tsx";
import { Ago, Badge, Card, Choice, Empty, Table } from "../parts/parts.tsx";
import {
  amountText,
  type Entry,
  type Kind,
  kinds,
  type Logs,
  type Order,
  sorted,
  thresholdNames,
  thresholdText,
  withoutOwn,
} from "./logs.ts";

const rowsPerPage = 50;
/** Of a command that is not expanded. */
const lineLengthMax = 90;
/** Of an argument that is. Nodes keep 128 bytes, unless they are told otherwise. */
const wordLengthMax = 4096;

const kindNames: Readonly<Record<Kind, string>> = {
  slow: "Slow",
  "large-request": "Large request",
  "large-reply": "Large reply",
};

interface LogListProps {
  readonly logs: Logs;
  readonly settings: Settings;
  readonly kind: Kind | "all";
  readonly order: Order;
  readonly onChange: (query: Record<string, string | undefined>) => void;
}

export function LogList({ logs, settings, kind, order, onChange }: LogListProps): JSX.Element {
  const [rowCount, setRowCount] = useState(rowsPerPage);
  const [showsOwn, setShowsOwn] = useState(false);
  const all = logs.entries.filter((entry) => kind === "all" || entry.kind === kind);
  const others = withoutOwn(all);
  const entries = sorted(showsOwn ? all : others, order);
  const tools = (
    <>
      <Choice
        label="Kind"
        value={kind}
        options={[["all", "All"], ...kinds.map((each) => [each, kindNames[each]] as const)]}
        onChange={(value) => onChange({ kind: value === "all" ? undefined : value })}
      />
      <Choice
        label="Order"
        value={order}
        options={[
          ["time", "Newest"],
          ["duration", "Slowest"],
          ["size", "Largest"],
        ]}
        onChange={(value) => onChange({ sort: value === "time" ? undefined : value })}
      />
    </>
  );
  const note = entries.length > 0 && counted(entries.length, "entry", "entries");
  return (
    <Card title="Slow and large commands" note={note} tools={tools}>
      {entries.length === 0 ? (
        <NoEntries settings={settings} kind={kind} />
      ) : (
        <Rows entries={entries.slice(0, rowCount)} />
      )}
      {entries.length > rowCount && (
        <div class="foot">
          <button type="button" class="quiet" onClick={() => setRowCount(rowCount + rowsPerPage)}>
            Show more
          </button>
          {countText(rowCount)} of {countText(entries.length)}
        </div>
      )}
      {all.length > others.length && (
        <div class="foot">
          <button type="button" class="quiet" onClick={() => setShowsOwn(!showsOwn)}>
            {showsOwn ? "Hide" : "Show"} the dashboard's own
          </button>
          {counted(all.length - others.length, "entry", "entries")}
        </div>
      )}
      <Remarks cutAt={logs.cutAt} onlySlow={kind === "slow" ? [] : logs.onlySlow} />
    </Card>
  );
}

function Remarks(props: { cutAt: number | undefined; onlySlow: readonly FleetNode[] }) {
  const { cutAt, onlySlow } = props;
  if (cutAt === undefined && onlySlow.length === 0) return null;
  return (
    <p class="foot">
      {cutAt !== undefined && `Only the newest ${cutAt} entries of each node's log are read. `}
      {onlySlow.length > 0 &&
        `Only slow commands are shown for ${namesOf(onlySlow)}: COMMANDLOG is missing there, or not allowed.`}
    </p>
  );
}

function NoEntries({ settings, kind }: Pick<LogListProps, "settings" | "kind">): JSX.Element {
  const subject = kind === "all" ? "slow or large command" : kindNames[kind].toLowerCase();
  return (
    <Empty title={`No ${kind === "slow" ? "slow command" : subject} has been logged.`}>
      <dl class="commands-thresholds">
        {(kind === "all" ? kinds : [kind]).map((each) => (
          <div key={each}>
            <dt>{kindNames[each]}</dt>
            <dd>{thresholdText(settings, each) ?? "unknown"}</dd>
            <dd>
              <code>{thresholdNames[each]}</code>
            </dd>
          </div>
        ))}
      </dl>
    </Empty>
  );
}

function Rows({ entries }: { entries: readonly Entry[] }): JSX.Element {
  return (
    <Table label="Slow and large commands">
      <thead class="commands-head">
        <tr>
          <th>Time</th>
          <th>Node</th>
          <th>Kind</th>
          <th class="number">Duration or size</th>
          <th>Command</th>
          <th>Client</th>
        </tr>
      </thead>
      <tbody>
        {entries.map(({ id, atMs, node, kind, amount, words, client, clientName }) => (
          <tr key={id} class="commands-row">
            <td class="muted">
              <Ago atMs={atMs} />
            </td>
            <td>
              <NodeLink address={node} />
            </td>
            <td>
              <Badge tone={kind === "slow" ? "warning" : "neutral"}>{kindNames[kind]}</Badge>
            </td>
            <td class="number">{amountText(kind, amount)}</td>
            <td class="commands-words">
              <Command words={words} />
            </td>
            <td class="commands-client">
              {clientName !== "" && <span>{shown(clientName, 60)} </span>}
              <span class="muted">{shown(client, 60)}</span>
            </td>
          </tr>
        ))}
      </tbody>
    </Table>
  );
}

function Command({ words }: { words: Words }): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const [name = "", ...rest] = words;
  // Without quotes, nobody could tell where an argument ends.
  const line = rest.map((word) => (/^$| /.test(word) ? `"${word}"` : word)).join(" ");
  const head = <strong>{shown(name, 40)}</strong>;
  if (line.length <= lineLengthMax / 2) {
    return (
      <code>
        {head} {shown(line)}
      </code>
    );
  }
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary class="mono">
        {head} {shown(line, lineLengthMax)}
      </summary>
      {isOpen && (
        <ol class="mono">
          {rest.map((word, at) => (
            <li key={at}>{shown(word, wordLengthMax) || '""'}</li>
          ))}
        </ol>
      )}
    </details>
  );
}
