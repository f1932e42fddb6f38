/** The confirmation dialog for an action such as a failover. It says what will happen, or why the action cannot run. */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { counted, countText } from "../../../base/text/format.ts";
import { type Fleet, replicasOf } from "../../../deployment/fleet.ts";
import { dataPrimariesOf, obstacleTo, type SlotChange } from "../../action-plans.ts";
import type { Action } from "../../protocol.ts";
import { useSurroundings } from "../data/hooks.ts";
import { Notice, Table } from "../parts/parts.tsx";
import { Question } from "../parts/question.tsx";
import { forecastOf, headingOf } from "./texts.ts";

type Addition = Extract<Action, { kind: "add-node" }>;

interface ActionQuestionProps {
  readonly action: Action;
  /** True while a job runs. */
  readonly isBusy: boolean;
  readonly onStart: (action: Action) => Promise<void>;
  readonly onClose: () => void;
}

export function ActionQuestion(props: ActionQuestionProps): JSX.Element {
  const { fleet } = useSurroundings();
  const [action, setAction] = useState(props.action);
  const isForm = action.kind === "add-node";
  // An address is judged when it is complete.
  const obstacle = isForm ? undefined : obstacleTo(action, fleet);
  const hindrance = props.isBusy ? "Another action is running. Wait until it has ended." : obstacle;
  const forecast = obstacle === undefined ? forecastOf(action, fleet) : undefined;
  return (
    <Question
      {...headingOf(action, fleet)}
      isBlocked={hindrance !== undefined}
      onConfirm={() => props.onStart(action)}
      onClose={props.onClose}
    >
      {isForm && <AdditionFields fleet={fleet} action={action} onChange={setAction} />}
      {forecast && <p>{forecast.sentences.join(" ")}</p>}
      {forecast?.changes && <Changes changes={forecast.changes} />}
      {forecast?.warnings.map((text) => (
        <Notice key={text} tone="warning">
          {text}
        </Notice>
      ))}
      {hindrance !== undefined && <Notice tone="neutral">{hindrance}</Notice>}
    </Question>
  );
}

function AdditionFields(props: {
  fleet: Fleet;
  action: Addition;
  onChange: (action: Addition) => void;
}): JSX.Element {
  const { fleet, action, onChange } = props;
  return (
    <>
      <p class="muted">
        Start the node first: without data, with <code>cluster-enabled yes</code>, and with the same
        users as the others.
      </p>
      <label class="field">
        Address
        <input
          required
          maxLength={260}
          placeholder="host:port"
          autocapitalize="none"
          autocomplete="off"
          spellcheck={false}
          value={action.address}
          onInput={(event) => onChange({ ...action, address: event.currentTarget.value })}
        />
      </label>
      <label class="field">
        Role
        <select
          value={action.primary ?? ""}
          onChange={(event) => onChange({ ...action, primary: event.currentTarget.value || null })}
        >
          <option value="">New primary</option>
          {dataPrimariesOf(fleet).map((node) => (
            <option key={node.address} value={node.address}>
              Replica of {node.label} (has {counted(replicasOf(fleet, node).length, "replica")})
            </option>
          ))}
        </select>
      </label>
    </>
  );
}

function Changes({ changes }: { changes: readonly SlotChange[] }): JSX.Element {
  return (
    <div class="action-changes">
      <Table label="Slots of each primary">
        <thead>
          <tr>
            <th>Primary</th>
            <th class="number">Slots now</th>
            <th class="number">Change</th>
            <th class="number">Afterwards</th>
          </tr>
        </thead>
        <tbody>
          {changes.map(({ node, before, after }) => (
            <tr key={node.address}>
              <th scope="row">{node.label}</th>
              <td class="number">{countText(before)}</td>
              <td class="number muted">
                {after > before ? "+" : "−"}
                {countText(Math.abs(after - before))}
              </td>
              <td class="number">{countText(after)}</td>
            </tr>
          ))}
        </tbody>
      </Table>
    </div>
  );
}
