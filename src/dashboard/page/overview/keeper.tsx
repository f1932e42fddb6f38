/** Shows what the site's keeper will do next or is waiting for, with a button to pause or resume it. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { isDown, namesOf } from "../../../deployment/findings/finding.ts";
import { type Keeping, pausesKeeper, stepText } from "../../../deployment/keeper.ts";
import type { KeeperState } from "../../../health/site.ts";
import { useSurroundings } from "../data/hooks.ts";
import { changeSetting } from "../data/setting.ts";
import { useInquiry } from "../parts/asking.tsx";
import { Badge, type Tone } from "../parts/parts.tsx";
import { Question } from "../parts/question.tsx";

const directive = "cluster-keeper-paused";
const needed = [
  ["CONFIG", "GET", directive],
  ["CONFIG", "SET", directive, "yes"],
];

export const keeperBadges: Readonly<Record<KeeperState, readonly [Tone, string]>> = {
  forming: ["accent", "Forming"],
  working: ["accent", "Working"],
  waiting: ["warning", "Waiting"],
  paused: ["warning", "Paused"],
  healthy: ["good", "Idle"],
  idle: ["neutral", "Idle"],
  absent: ["warning", "Absent"],
};

export function Keeper({ keeping }: { keeping: Keeping }): JSX.Element {
  const { state } = keeping;
  const [tone, word] = keeperBadges[state];
  return (
    <section class="overview-keeper" aria-label="Keeper">
      <h2>Keeper</h2>
      <Badge tone={tone}>{word}</Badge>
      <p>{state === "absent" ? "No box process reports to its nodes" : stepText(keeping)}</p>
      <Pause keeping={keeping} />
    </section>
  );
}

/** One node would be enough. With all of them, the pause outlives a restart of any box. */
function Pause({ keeping }: { keeping: Keeping }): JSX.Element | null {
  const { fleet, reloadFleet } = useSurroundings();
  const inquiry = useInquiry(needed).value;
  const [asked, setAsked] = useState<"Pause" | "Resume">();
  const { nodes } = keeping;
  if (inquiry === undefined) return null;
  const may = nodes.some(
    (node) => !inquiry.obstacle(node, "CONFIG GET") && !inquiry.obstacle(node, "CONFIG SET"),
  );
  const deed = nodes.some(pausesKeeper) || keeping.state === "paused" ? "Resume" : "Pause";
  const value = asked === "Pause" ? "yes" : "no";
  const missed = fleet.nodes.filter((node) => node.facts === null && !isDown(node));
  const close = (): void => {
    setAsked(undefined);
    reloadFleet();
  };
  return (
    <>
      {may && (
        <button
          type="button"
          aria-label={`${deed} the keeper`}
          aria-haspopup="dialog"
          onClick={() => setAsked(deed)}
        >
          {deed}
        </button>
      )}
      {asked !== undefined && (
        <Question
          title={`${asked} the keeper?`}
          answer={asked}
          onConfirm={() => changeSetting(inquiry, nodes, directive, () => [value])}
          onClose={close}
        >
          {asked === "Pause" ? (
            <>
              <p>
                The keeper starts no further steps, so your manual changes to the cluster stay.
                Failovers still happen, but nothing restores replicas and primaries afterwards.
              </p>
              <p>
                This sets <code>{directive}</code> on the nodes that answer. It lasts until you
                resume, or until all of them have restarted.
              </p>
            </>
          ) : (
            <p>
              The keeper spreads primaries, replicas and slots over the boxes again. That may undo
              what was changed by hand.
            </p>
          )}
          {missed.length > 0 && <p>The setting will not be changed on {namesOf(missed)}.</p>}
        </Question>
      )}
    </>
  );
}
