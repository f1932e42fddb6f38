/** The card in the node view that lists the node's client connections. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { durationText } from "../../../base/text/duration.ts";
import { bytesText, countText } from "../../../base/text/format.ts";
import { infoPairs } from "../../../resp/info-fields.ts";
import { command } from "../data/api.ts";
import { useLoaded } from "../data/hooks.ts";
import { fromTyped, shown } from "../data/text.ts";
import { Badge, Card, Empty, MayNot, ShowAll, Table, WhenLoaded } from "../parts/parts.tsx";

/** CLIENT LIST holds the node up for a time that grows with their number. */
const listedMax = 1000;
const rowsMax = 15;
const everyMs = 10_000;

type Client = ReadonlyMap<string, string>;

const flagNames = { S: "replica", M: "primary", P: "subscriber", O: "monitor", b: "blocked" };

/** Values have no spaces, but may have `=`. The most recently active client comes first. */
function parseClients(text: string): Client[] {
  return text
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => infoPairs(line.split(" "), "="))
    .sort((left, right) => Number(left.get("idle")) - Number(right.get("idle")));
}

export function ClientsCard(props: {
  address: string;
  count: number;
  mayList: boolean;
}): JSX.Element {
  const { address, count, mayList } = props;
  if (mayList && count <= listedMax) return <ClientList address={address} />;
  return (
    <Card title="Connections">
      {mayList ? (
        <Empty title={`${countText(count)} connections are too many to list.`}>
          The list would delay the node. In the console, CLIENT LIST TYPE shows a part.
        </Empty>
      ) : (
        <MayNot see="the connections" command="CLIENT LIST" />
      )}
    </Card>
  );
}

function ClientList({ address }: { address: string }): JSX.Element {
  const [filter, setFilter] = useState("");
  const [showsAll, setShowsAll] = useState(false);
  const [isRefused, setRefused] = useState(false);
  const load = async (): Promise<Client[]> => {
    try {
      return parseClients((await command({ target: address }, ["CLIENT", "LIST"])).text);
    } catch (error) {
      // Each attempt would be a line in the node's ACL log.
      if (String(error).includes("NOPERM")) setRefused(true);
      throw error;
    }
  };
  const loaded = useLoaded(address, load, isRefused ? undefined : everyMs);
  const wanted = fromTyped(filter.trim()).toLowerCase();
  const matches = (client: Client): boolean =>
    ["addr", "name", "user", "lib-name", "cmd"].some((name) =>
      client.get(name)?.toLowerCase().includes(wanted),
    );
  const found = loaded.value?.filter(matches) ?? [];
  const search = (
    <input
      type="search"
      aria-label="Filter the connections"
      placeholder="Filter"
      value={filter}
      onInput={(event) => setFilter(event.currentTarget.value)}
    />
  );
  return (
    <Card title="Connections" note={loaded.value && countText(loaded.value.length)} tools={search}>
      {/* The view says already that the node is silent. */}
      <WhenLoaded loaded={loaded.value === undefined ? loaded : { ...loaded, error: undefined }}>
        {() =>
          found.length === 0 ? (
            <Empty title="No connection matches." />
          ) : (
            <Rows clients={showsAll ? found : found.slice(0, rowsMax)} />
          )
        }
      </WhenLoaded>
      {found.length > rowsMax && (
        <ShowAll count={found.length} showsAll={showsAll} onChange={setShowsAll} />
      )}
    </Card>
  );
}

function Rows({ clients }: { clients: readonly Client[] }): JSX.Element {
  return (
    <Table label="Connections">
      <thead>
        <tr>
          <th>Address</th>
          <th>Name</th>
          <th class="wide-only">User</th>
          <th>Last command</th>
          <th class="number">Idle</th>
          <th class="number wide-only">Age</th>
          <th class="number wide-only">Memory</th>
        </tr>
      </thead>
      <tbody class="node-clients">
        {clients.map((client) => {
          const text = (name: string): string => shown(client.get(name) ?? "", 60);
          const number = (name: string): number => Number(client.get(name) ?? 0);
          const marks = Object.entries(flagNames).filter(([flag]) => text("flags").includes(flag));
          return (
            <tr key={client.get("id")}>
              <td>
                {text("addr")}{" "}
                {marks.map(([flag, name]) => (
                  <Badge key={flag}>{name}</Badge>
                ))}
              </td>
              <td>
                {text("name")} <span class="muted">{text("lib-name")}</span>
              </td>
              <td class="wide-only">{text("user")}</td>
              <td class="mono">
                {text("cmd").replace("NULL", "").replace("|", " ").toUpperCase()}
              </td>
              <td class="number">{durationText(number("idle"))}</td>
              <td class="number wide-only">{durationText(number("age"))}</td>
              <td class="number wide-only">{bytesText(number("tot-mem"))}</td>
            </tr>
          );
        })}
      </tbody>
    </Table>
  );
}
