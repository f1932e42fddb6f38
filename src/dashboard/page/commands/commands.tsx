/** The view that shows hot keys, and slow and large commands. Its URL parameters are `node`, `kind` and `sort`. */

import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import type { FleetNode } from "../../../deployment/fleet.ts";
import { useSurroundings } from "../data/hooks.ts";
import { type Inquiry, isSilent } from "../data/inquiry.ts";
import { hrefOf, hrefWith, useRoute } from "../data/route.ts";
import { readSettings } from "../data/setting.ts";
import { LeftOut, useInquiry, usePolled } from "../parts/asking.tsx";
import { NodeSelect } from "../parts/nodes.tsx";
import { Card, Empty, Loading, MayNot, ViewTitle, WhenLoaded } from "../parts/parts.tsx";
import { hotKeysDirective, readHotKeys } from "./hot-keys.ts";
import { HotList } from "./hot-list.tsx";
import { LogList } from "./log-list.tsx";
import { kinds, LogReader, orders, thresholdNames } from "./logs.ts";
import "./commands.css";

/** The node that serves the page passes on all replies, so a larger fleet is read less often. */
const everyMsMin = 3000;
const everyMsPerNode = 100;

const directives = [hotKeysDirective, ...Object.values(thresholdNames)];
const rights = [
  ["SLOWLOG", "GET", "1"],
  ["COMMANDLOG", "GET", "1", "slow"],
  ["HOTKEYS", "GET"],
  ["CONFIG", "GET", hotKeysDirective],
  ["CONFIG", "SET", hotKeysDirective, "0"],
];

export function CommandsView(): JSX.Element {
  const { query } = useRoute();
  const inquiry = useInquiry(rights);
  const servers = useSurroundings().fleet.nodes.filter(({ role }) => role !== "sentinel");
  const chosen = query.get("node") ?? "";
  const nodes = servers.filter(({ address }) => chosen === "" || address === chosen);
  const tools = (servers.length > 1 || chosen !== "") && (
    <NodeSelect
      label="Node"
      value={chosen}
      nodes={servers}
      others={[["", "All nodes"]]}
      onChange={(node) => location.assign(hrefWith({ node: node || undefined }))}
    />
  );
  return (
    <>
      <ViewTitle title="Commands" tools={tools} />
      {nodes.length === 0 ? (
        <Empty title={chosen === "" ? "There is no server to ask." : "There is no such node."}>
          {chosen !== "" && <a href={hrefOf("commands")}>Show all nodes</a>}
        </Empty>
      ) : (
        <WhenLoaded loaded={inquiry}>
          {(value) => <Lists key={chosen} inquiry={value} nodes={nodes} query={query} />}
        </WhenLoaded>
      )}
    </>
  );
}

interface ListsProps {
  readonly inquiry: Inquiry;
  readonly nodes: readonly FleetNode[];
  readonly query: URLSearchParams;
}

function Lists({ inquiry, nodes, query }: ListsProps): JSX.Element {
  const reader = useMemo(() => new LogReader(inquiry), [inquiry]);
  const everyMs = Math.max(everyMsMin, nodes.length * everyMsPerNode);
  const read = () => Promise.all([readHotKeys(inquiry, nodes), reader.read(nodes)]);
  const lists = usePolled(nodes, read, everyMs);
  const settings = usePolled(nodes, () => readSettings(inquiry, nodes, directives), 5 * everyMs);
  const answering = nodes.filter((node) => !isSilent(node));
  const isDenied = (name: string): boolean => {
    const codes = answering.map((node) => inquiry.obstacle(node, name)?.code);
    return codes.includes("denied") && !codes.includes(undefined);
  };
  const seesKeys = !isDenied("HOTKEYS GET");
  const seesLogs =
    !isDenied("SLOWLOG GET") || answering.some((node) => !inquiry.obstacle(node, "COMMANDLOG GET"));
  const reload = (): void => {
    settings.reload();
    lists.reload();
  };
  if (answering.length === 0) {
    return (
      <Empty title={`${nodes.length === 1 ? "The node does not answer" : "No node answers"}.`}>
        The lists will appear as soon as a node answers.
      </Empty>
    );
  }
  if (settings.value === undefined && settings.error === undefined) return <Loading />;
  const values = settings.value ?? new Map();
  return (
    <WhenLoaded loaded={lists}>
      {([hot, logs]) => (
        <>
          <LeftOut gaps={[...(seesKeys ? hot.gaps : []), ...(seesLogs ? logs.gaps : [])]} />
          {seesKeys ? (
            <HotList
              inquiry={inquiry}
              nodes={nodes}
              hot={hot}
              settings={values}
              onChanged={reload}
            />
          ) : (
            <Card title="Hot keys">
              <MayNot see="hot keys" command="HOTKEYS GET" />
            </Card>
          )}
          {seesLogs ? (
            <LogList
              logs={logs}
              settings={values}
              kind={kinds.find((kind) => kind === query.get("kind")) ?? "all"}
              order={orders.find((order) => order === query.get("sort")) ?? "time"}
              onChange={(changes) => location.assign(hrefWith(changes))}
            />
          ) : (
            <Card title="Slow and large commands">
              <MayNot see="slow commands" command="SLOWLOG GET" />
            </Card>
          )}
        </>
      )}
    </WhenLoaded>
  );
}
