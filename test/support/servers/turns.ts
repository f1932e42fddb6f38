/**
 * Checks that a large job is done in slices, between which clients are served. The server counts the turns of its event
 * loop in which the job ran. A slice ends after a time, so a busy machine only makes them more. How long the turns are
 * is measured by `npm run bench -- --tests turns`.
 */
import type { Caller, Reply } from "../clients/resp-client.ts";

/** A job without slices takes one or two turns. Tests choose jobs that take several times this many. */
const turnsMin = 5;

/** Returns the reply to DEBUG TURN-LENGTH by field. */
export async function meterFields(
  client: Caller,
  word: "COUNTS" | "STOP",
): Promise<Map<string, Reply>> {
  const reply = await client.call("DEBUG", "TURN-LENGTH", word);
  if (!Array.isArray(reply)) throw new Error(`DEBUG TURN-LENGTH ${word}: ${reply}`);
  const fields = new Map<string, Reply>();
  for (let at = 0; at < reply.length; at += 2)
    fields.set(String(reply[at]), reply[at + 1] as Reply);
  return fields;
}

/** Returns in how many turns since START the server has run `work`: a command, or a function of the engine. */
export async function turnsWith(client: Caller, work: string): Promise<number> {
  return Number((await meterFields(client, "COUNTS")).get(work) ?? 0);
}

/** Fails unless `work` is spread over many turns while `job` runs. */
export async function expectSlices(
  client: Caller,
  work: string,
  job: () => Promise<unknown>,
): Promise<void> {
  await client.call("DEBUG", "TURN-LENGTH", "START");
  await job();
  const counts = await meterFields(client, "COUNTS");
  await meterFields(client, "STOP");
  if (Number(counts.get(work)) >= turnsMin) return;
  throw new Error(`${work} ran in fewer than ${turnsMin} turns: ${[...counts].join(" ")}`);
}
