/** The card in the commands view that lists the most frequently used keys. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { countText } from "../../../base/text/format.ts";
import { namesOf } from "../../../deployment/findings/finding.ts";
import type { FleetNode } from "../../../deployment/fleet.ts";
import type { Inquiry } from "../data/inquiry.ts";
import type { Change, Settings } from "../data/setting.ts";
import { KeyLink } from "../parts/key-link.tsx";
import { NodeLink } from "../parts/nodes.tsx";
import { Card, Empty, Meter, ShowAll, Table } from "../parts/parts.tsx";
import { Switch } from "../parts/switch.tsx";
import { type HotKey, type HotKeys, hotKeysDirective } from "./hot-keys.ts";

/** What the button sets the directive to. */
const keysPerNode = 16;
const firstRowCount = 8;

const changes: Record<"on" | "off", Change> = {
  on: (_, old) => (old === "0" ? [`${keysPerNode}`] : []),
  off: () => ["0"],
};
const texts = {
  on:
    "Each node then counts a sample of the keys that commands use, 1 % by default, " +
    `and keeps the ${keysPerNode} most used. That costs some processor time for each command.`,
  off: "The nodes stop counting keys, also for other tools that read HOTKEYS.",
};
const needs = "That needs Atoll or Valkey 9.2; HOTKEYS in Redis is a different command.";

interface HotListProps {
  readonly inquiry: Inquiry;
  readonly nodes: readonly FleetNode[];
  readonly hot: HotKeys;
  readonly settings: Settings;
  readonly onChanged: () => void;
}

export function HotList({ inquiry, nodes, hot, settings, onChanged }: HotListProps): JSX.Element {
  const able = nodes.filter((node) => !hot.unable.some(({ address }) => address === node.address));
  const settingOf = ({ address }: FleetNode): string | undefined =>
    settings.get(address)?.get(hotKeysDirective);
  const off = able.filter((node) => settingOf(node) === "0");
  const isOn = able.some((node) => Number(settingOf(node)) > 0);
  const tools = (
    <Switch
      inquiry={inquiry}
      changes={changes}
      texts={texts}
      onChanged={onChanged}
      nodes={able}
      subject="hot keys"
      directive={hotKeysDirective}
      state={{ on: isOn, off: off.length > 0 }}
    />
  );
  const remarks = [
    isOn && off.length > 0 && `Turned off at ${namesOf(off)}.`,
    able.length > 0 && hot.unable.length > 0 && `Not counted at ${namesOf(hot.unable)}. ${needs}`,
  ].filter(Boolean);
  return (
    <Card title="Hot keys" note={hot.keys.length > 0 && "estimated from a sample"} tools={tools}>
      {hot.keys.length > 0 ? (
        <Rows keys={hot.keys} />
      ) : able.length === 0 ? (
        <Empty title={`Hot keys are not counted at ${namesOf(nodes)}.`}>{needs}</Empty>
      ) : isOn ? (
        <Empty title="No key is hot.">
          With little traffic, raise <code>hotkeys-sampling-percentage</code>.
        </Empty>
      ) : (
        <Empty title={off.length > 0 ? "Hot keys are turned off." : "No hot keys are known."}>
          Nodes count their most used keys while <code>{hotKeysDirective}</code> is above 0.
        </Empty>
      )}
      {remarks.length > 0 && <p class="foot">{remarks.join(" ")}</p>}
    </Card>
  );
}

function Rows({ keys }: { keys: readonly HotKey[] }): JSX.Element {
  const [showsAll, setShowsAll] = useState(false);
  const most = keys[0]?.perSecond || 1;
  return (
    <>
      <Table label="Hot keys">
        <thead>
          <tr>
            <th class="commands-name">Key</th>
            <th>Node</th>
            <td class="wide-only commands-bar" />
            <th class="number">Uses/s</th>
          </tr>
        </thead>
        <tbody>
          {keys.slice(0, showsAll ? undefined : firstRowCount).map((each) => (
            <tr key={`${each.node} ${each.database} ${each.key}`}>
              <td>
                <KeyLink name={each.key} database={each.database} node={each.node} />
                {each.database > 0 && <span class="muted"> in database {each.database}</span>}
              </td>
              <td>
                <NodeLink address={each.node} />
              </td>
              <td class="wide-only">
                <Meter part={each.perSecond / most} />
              </td>
              <td class="number">{countText(each.perSecond)}</td>
            </tr>
          ))}
        </tbody>
      </Table>
      {keys.length > firstRowCount && (
        <ShowAll count={keys.length} showsAll={showsAll} onChange={setShowsAll} />
      )}
    </>
  );
}
