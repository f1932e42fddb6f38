/** Asks whether the user's password may be sent to nodes that have not proved that they belong to the deployment. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { dashboardApprovalsMax } from "../../../base/limits.ts";
import { counted } from "../../../base/text/format.ts";
import { call } from "../data/api.ts";
import { useSurroundings } from "../data/hooks.ts";
import { Question } from "../parts/question.tsx";

export function Approval(): JSX.Element {
  const { fleet, reloadFleet } = useSurroundings();
  // The list is fixed when the question opens, so that no node can slip in while the user reads it.
  const [asked, setAsked] = useState<readonly string[]>();
  const waiting = fleet.nodes
    .filter(({ problem }) => problem?.needsApproval)
    .map(({ address }) => address);
  const close = (): void => {
    setAsked(undefined);
    reloadFleet();
  };
  return (
    <>
      {waiting.length > 0 && (
        <section class="card overview-approval" aria-label="Approval">
          <p>
            Your password has not been sent to {counted(waiting.length, "node")}, because a stranger
            could pose as one.
          </p>
          <button
            type="button"
            aria-haspopup="dialog"
            onClick={() => setAsked(waiting.slice(0, dashboardApprovalsMax))}
          >
            Review the nodes
          </button>
        </section>
      )}
      {asked !== undefined && (
        <Question
          title="Send your password to these nodes?"
          answer="Approve"
          onConfirm={() => call("approve", asked)}
          onClose={close}
        >
          <p>Approve only if you know every address. The approval lasts until your session ends.</p>
          <p>{asked.join(", ")}</p>
        </Question>
      )}
    </>
  );
}
