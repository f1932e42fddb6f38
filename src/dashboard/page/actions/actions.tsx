/**
 * Holds the state that all action buttons share: the user's permissions, the open confirmation dialog, and the current
 * job. The dialog lives here because its button may disappear while the dialog is open.
 */
import type { ComponentChildren, JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import type { Fleet } from "../../../deployment/fleet.ts";
import { sentinelCount } from "../../action-plans.ts";
import { actionCommands } from "../../action-rights.ts";
import type { Action } from "../../protocol.ts";
import { call, command } from "../data/api.ts";
import { useLoaded, useSurroundings } from "../data/hooks.ts";
import { ActionQuestion } from "./action-question.tsx";
import { OfferContext } from "./context.ts";
import { JobBar } from "./job-bar.tsx";
import { useJob } from "./use-job.ts";
import "./actions.css";

const rightsEveryMs = 30_000;

export function WithActions({ children }: { children: ComponentChildren }): JSX.Element {
  const { fleet } = useSurroundings();
  const { value: kinds = [] } = useLoaded(fleet.kind, () => allowedKinds(fleet), rightsEveryMs);
  const [asked, ask] = useState<Action>();
  const offer = useMemo(() => ({ kinds, ask }), [kinds.join()]);
  const { job, start, stop, dismiss } = useJob(kinds.length > 0);
  return (
    <OfferContext.Provider value={offer}>
      {job && <JobBar job={job} onStop={stop} onDismiss={dismiss} />}
      {children}
      {asked && (
        <ActionQuestion
          action={asked}
          isBusy={job?.state === "running"}
          onStart={start}
          onClose={() => ask(undefined)}
        />
      )}
    </OfferContext.Provider>
  );
}

async function allowedKinds(fleet: Fleet): Promise<Action["kind"][]> {
  const table = Object.entries(actionCommands[fleet.kind]);
  const commands = [...new Set([sentinelCount, ...table.flatMap(([, words]) => words)])];
  const answers = await call("may", commands);
  const allowed = new Set(commands.filter((_, at) => answers[at]));
  const isMonitored =
    fleet.kind === "servers" && allowed.has(sentinelCount) && (await hasSentinels(fleet));
  return table
    .filter(([, needed]) => needed.every((words) => allowed.has(words)))
    .map(([kind]) => kind as Action["kind"])
    .filter((kind) => kind !== "failover" || !isMonitored);
}

async function hasSentinels({ nodes }: Fleet): Promise<boolean> {
  const target = nodes.find(({ isSelf }) => isSelf)?.address ?? "";
  const reply = await command({ target }, sentinelCount).catch(() => undefined);
  return Number(reply?.items[1]?.text) > 0;
}
