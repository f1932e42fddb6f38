/**
 * The buttons that start actions such as a failover or a save. Each appears only where the action applies, and only if
 * the user is allowed to run it.
 */
import type { JSX } from "preact";
import { useContext } from "preact/hooks";
import type { Fleet, FleetNode } from "../../../deployment/fleet.ts";
import { failoverModeFor, isAnswering } from "../../action-plans.ts";
import type { Action } from "../../protocol.ts";
import { useSurroundings } from "../data/hooks.ts";
import { OfferContext } from "./context.ts";

/** `name` is for screen readers, which do not see the row. */
type Button = readonly [text: string, action: Action, name?: string];

/** Add a node, rebalance, save all. */
export function FleetActions(): JSX.Element {
  const { nodes } = useSurroundings().fleet;
  const saving = nodes.filter(canSave).map(({ address }) => address);
  const buttons: Button[] = [
    ["Add node", { kind: "add-node", address: "", primary: null }],
    ["Rebalance", { kind: "rebalance" }],
    [nodes.length > 1 ? "Save all" : "Save", { kind: "save", nodes: saving }],
  ];
  return <Buttons buttons={buttons} isQuiet={false} />;
}

/** Fail over, save, remove. `isInRow`: quiet buttons for a table, where 100 of these may be. */
export function NodeActions(props: { node: FleetNode; isInRow?: boolean }): JSX.Element {
  const { fleet } = useSurroundings();
  return <Buttons buttons={buttonsOf(fleet, props.node)} isQuiet={props.isInRow ?? false} />;
}

function canSave(node: FleetNode): boolean {
  return isAnswering(node) && !node.isWitness;
}

function buttonsOf(fleet: Fleet, node: FleetNode): Button[] {
  const { address, label } = node;
  const buttons: Button[] = [];
  const group = fleet.groups.find(({ primary }) => primary === address)?.name;
  if (group !== undefined)
    buttons.push(["Fail over", { kind: "sentinel-failover", group }, `Fail over ${group}`]);
  if (node.role === "replica" && isAnswering(node)) {
    const mode = failoverModeFor(fleet, node);
    const action: Action = { kind: "failover", replica: address, mode };
    buttons.push(["Fail over", action, `Fail over to ${label}`]);
  }
  if (canSave(node)) buttons.push(["Save", { kind: "save", nodes: [address] }, `Save ${label}`]);
  if (fleet.nodes.length > 1)
    buttons.push(["Remove", { kind: "remove-node", node: address }, `Remove ${label}`]);
  return buttons;
}

function Buttons(props: { buttons: readonly Button[]; isQuiet: boolean }): JSX.Element {
  const { kinds, ask } = useContext(OfferContext);
  const offered = props.buttons.filter(([, { kind }]) => kinds.includes(kind));
  return (
    <>
      {offered.map(([text, action, name]) => (
        <button
          key={action.kind}
          type="button"
          class={props.isQuiet ? "quiet" : undefined}
          aria-label={name}
          aria-haspopup="dialog"
          onClick={() => ask(action)}
        >
          {text}
        </button>
      ))}
    </>
  );
}
