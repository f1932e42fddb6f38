/**
 * A button that turns a measurement, such as hot key tracking, on or off on all nodes, after asking for confirmation.
 */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { counted } from "../../../base/text/format.ts";
import { namesOf } from "../../../deployment/findings/finding.ts";
import type { FleetNode } from "../../../deployment/fleet.ts";
import { type Inquiry, isSilent } from "../data/inquiry.ts";
import { type Change, changeSetting } from "../data/setting.ts";
import { Question } from "./question.tsx";

type Direction = "on" | "off";

interface SwitchProps {
  readonly inquiry: Inquiry;
  /** Those that can measure it. */
  readonly nodes: readonly FleetNode[];
  /** What is measured, such as `hot keys`. */
  readonly subject: string;
  readonly directive: string;
  /** Whether it is on at some nodes, and off at some. */
  readonly state: Readonly<Record<Direction, boolean>>;
  readonly changes: Readonly<Record<Direction, Change>>;
  /** What will happen, and what it costs. */
  readonly texts: Readonly<Record<Direction, string>>;
  readonly onChanged: () => void;
}

/** Shows nothing to a user who may not change the directive. */
export function Switch(props: SwitchProps): JSX.Element {
  const { inquiry, subject, directive, state } = props;
  const [asked, setAsked] = useState<Direction>();
  const nodes = props.nodes.filter((node) => !isSilent(node));
  const silent = props.nodes.filter(isSilent);
  const may = nodes.some(
    (node) => !inquiry.obstacle(node, "CONFIG GET") && !inquiry.obstacle(node, "CONFIG SET"),
  );
  const close = (): void => {
    setAsked(undefined);
    props.onChanged();
  };
  // One button for both directions, so that it keeps the focus.
  const to = state.on ? "off" : "on";
  return (
    <>
      {may && state.on && state.off && (
        <button type="button" onClick={() => setAsked("on")}>
          Turn on everywhere
        </button>
      )}
      {may && (state.on || state.off) && (
        <button type="button" class={state.on ? "" : "main"} onClick={() => setAsked(to)}>
          Turn {to} {subject}
        </button>
      )}
      {asked !== undefined && (
        <Question
          title={`Turn ${asked} ${subject} at ${counted(nodes.length, "node")}?`}
          answer={`Turn ${asked}`}
          onConfirm={() => changeSetting(inquiry, nodes, directive, props.changes[asked])}
          onClose={close}
        >
          <p>{props.texts[asked]}</p>
          <p>
            This lasts until a node restarts. To keep it, set <code>{directive}</code> in the
            configuration files.
          </p>
          {silent.length > 0 && (
            <p>The setting will not be changed on {namesOf(silent)}, which did not answer.</p>
          )}
        </Question>
      )}
    </>
  );
}
