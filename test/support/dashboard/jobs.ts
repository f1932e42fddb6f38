/** Runs the dashboard's actions as its page does. */
import type { Action, Job } from "../../../src/dashboard/protocol.ts";
import { pace } from "../run/time.ts";
import { until } from "../servers/server.ts";
import type { DashboardClient } from "./dashboard.ts";

export async function untilJob(
  client: DashboardClient,
  isThere = (job: Job): boolean => job.state !== "running",
): Promise<Job> {
  let job: Job | null = null;
  const poll = async (): Promise<boolean> => {
    await pace(100);
    job = await client.call("job", null);
    return job !== null && isThere(job);
  };
  await until(poll, 100_000, () => JSON.stringify(job));
  return job!;
}

/** Waits until all nodes answer, but for so many. A busy machine makes some seem silent. */
export function untilCensus(client: DashboardClient, silentCount = 0): Promise<void> {
  return until(async () => {
    const { nodes } = await client.call("site", null);
    const absent = nodes.filter(({ facts }) => facts === null || facts.isLoading);
    return absent.length === silentCount;
  }, 30_000);
}

/** Returns `state: summary`. Throws if the job is refused. */
export async function outcomeOf(client: DashboardClient, action: Action): Promise<string> {
  await client.call("start-job", action);
  const { state, summary } = await untilJob(client);
  return `${state}: ${summary}`;
}
