/** A hook that tracks the action running on the node that serves the page, even if another user started it. */
import { useEffect, useState } from "preact/hooks";
import type { Action, Job } from "../../protocol.ts";
import { call, pollMsMax } from "../data/api.ts";
import { useLoaded, useSurroundings } from "../data/hooks.ts";

const runningEveryMs = 400;
const idleEveryMs = 10_000;
/** An older result is no news to one who opens the page. */
const newsMs = 10 * 60_000;
const dismissedKey = "atoll-dismissed-job";

export interface FollowedJob {
  readonly job: Job | undefined;
  start(action: Action): Promise<void>;
  stop(): Promise<unknown>;
  dismiss(): void;
}

export function useJob(isWanted: boolean): FollowedJob {
  const { reloadFleet } = useSurroundings();
  const [latest, setLatest] = useState<Job | null>(null);
  const [dismissed, setDismissed] = useState(() => sessionStorage.getItem(dismissedKey));
  const isRunning = latest?.state === "running";
  // A new interval also drops an answer that was on its way when a job began.
  const { value: answer } = useLoaded(
    String(isWanted),
    async () => ({ job: isWanted ? await call("job", null, pollMsMax) : null }),
    isRunning ? runningEveryMs : idleEveryMs,
  );
  useEffect(() => {
    if (answer === undefined) return;
    const { job } = answer;
    if (latest !== null || job === null || job.endedAgoMs < newsMs) setLatest(job);
    if (isRunning && job?.state !== "running") reloadFleet();
  }, [answer]);
  return {
    job: latest === null || String(latest.id) === dismissed ? undefined : latest,
    start: async (action) => setLatest(await call("start-job", action)),
    stop: () => call("stop-job", latest?.id ?? 0),
    dismiss: () => {
      sessionStorage.setItem(dismissedKey, String(latest?.id));
      setDismissed(String(latest?.id));
    },
  };
}
