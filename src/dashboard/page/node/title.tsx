/** Which node this is, its place in the site, and the way to the other nodes. */
import { Fragment, type JSX } from "preact";
import { bytesText, counted, durationText } from "../../format.ts";
import { replicasOf, type SiteNode, slotCountOf } from "../../site.ts";
import { NodeActions } from "../actions/buttons.tsx";
import { useSurroundings } from "../data/hooks.ts";
import { hrefOf, useRoute } from "../data/route.ts";
import { Badge, NodeLink, type Tone, ViewTitle } from "../parts/parts.tsx";

export function NodeTitle({ node }: { node: SiteNode }): JSX.Element {
  const { site } = useSurroundings();
  const { facts, primary } = node;
  const [tone, state] = stateOf(node);
  const replicas = replicasOf(site, node);
  const lagBytes = facts?.link?.lagBytes;
  const parts = [
    facts && `${facts.product} ${facts.version}`,
    facts && `up for ${durationText(facts.uptimeSeconds)}`,
    node.slots.length > 0 && counted(slotCountOf(node), "slot"),
    primary !== null && (
      <>
        replica of <NodeLink address={primary} />
        {lagBytes ? `, ${bytesText(lagBytes)} behind` : ""}
      </>
    ),
    replicas.length > 0 && (
      <>
        {replicas.length === 1 ? "replica" : "replicas"}
        {replicas.map(({ address }, at) => (
          <Fragment key={address}>
            {at === 0 ? " " : ", "}
            <NodeLink address={address} />
          </Fragment>
        ))}
      </>
    ),
    node.isSelf && "serves this page",
  ];
  return (
    <div class="node-title">
      <ViewTitle
        title={node.address}
        note={
          <>
            <Badge>{node.role}</Badge> <Badge tone={tone}>{state}</Badge>
          </>
        }
        tools={
          <>
            <NodeActions key={node.address} node={node} />
            {site.nodes.length > 1 && <Picker address={node.address} />}
          </>
        }
      />
      <ul class="node-facts muted">{parts.map((part, at) => part && <li key={at}>{part}</li>)}</ul>
    </div>
  );
}

function stateOf({ standing, facts, problem }: SiteNode): readonly [Tone, string] {
  if (standing === "failed") return ["bad", "failed"];
  if (standing === "joining") return ["neutral", "joining"];
  if (problem?.code === "silent") return ["bad", "does not answer"];
  if (standing === "suspected") return ["warning", "suspected"];
  if (facts === null) return ["neutral", "no access"];
  if (facts.isLoading) return ["warning", "loading"];
  if (facts.link?.state === "down") return ["bad", "link down"];
  return facts.link?.state === "synchronizing" ? ["warning", "synchronizing"] : ["good", "up"];
}

/** The browser's own list: it scrolls, finds what is typed, and suits a phone. */
export function Picker({ address }: { address: string }): JSX.Element {
  const { nodes } = useSurroundings().site;
  const span = useRoute().query.get("span") ?? undefined;
  const hosts = [...new Set(nodes.map(({ host }) => host))];
  const optionOf = (node: SiteNode): JSX.Element => {
    const [tone, state] = stateOf(node);
    return (
      <option key={node.address} value={node.address}>
        {`${node.label} · ${node.role}${tone === "good" ? "" : `, ${state}`}`}
      </option>
    );
  };
  const isGrouped = hosts.length > 1 && hosts.length < nodes.length;
  return (
    <select
      aria-label="Node"
      value={address}
      onChange={(event) =>
        location.assign(hrefOf("node", { address: event.currentTarget.value, span }))
      }
    >
      {address === "" && <option value="">Choose a node</option>}
      {isGrouped
        ? hosts.map((host) => (
            <optgroup key={host} label={host || "No address"}>
              {nodes.filter((node) => node.host === host).map(optionOf)}
            </optgroup>
          ))
        : nodes.map(optionOf)}
    </select>
  );
}
