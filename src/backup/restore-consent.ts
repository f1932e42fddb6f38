/**
 * Asks for the user's consent before `restore.ts` changes anything. `--yes` is given before anyone knows what a restore
 * will leave out, so it accepts only a restore that brings back what the backup has.
 */
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

export interface Consent {
  readonly isConfirmed: boolean;
  readonly allowsIncomplete: boolean;
}

export interface Forecast {
  readonly restoredKeys: number;
  readonly expiredKeys: number;
  /** True if the restore deletes keys that the server has now, other than those of an interrupted restore. */
  readonly deletesKeys: boolean;
  readonly endangersRules: boolean;
  readonly skipsSettings: boolean;
}

/**
 * Returns a clause for each way in which the restore would be incomplete. It is normal that some keys have expired. If
 * most have, the backup is too old or the server's clock is wrong.
 */
export function shortfallsOf(forecast: Forecast): string[] {
  const { restoredKeys, expiredKeys, deletesKeys } = forecast;
  const shortfalls: string[] = [];
  if (expiredKeys > restoredKeys && (deletesKeys || restoredKeys === 0))
    shortfalls.push(
      `${expiredKeys} of the backup's ${expiredKeys + restoredKeys} keys have expired by the server's clock`,
    );
  else if (restoredKeys === 0 && deletesKeys) shortfalls.push("the backup has no keys");
  if (forecast.endangersRules) shortfalls.push("compaction rules of time series may stop");
  if (forecast.skipsSettings) shortfalls.push("some of the saved settings are left out");
  return shortfalls;
}

/**
 * Throws unless the user agrees. `isNeeded` means that the restore replaces something. Returns true if it has asked
 * the question.
 */
export async function obtainConsent(
  tool: BackupTool,
  { isConfirmed, allowsIncomplete }: Consent,
  shortfalls: readonly string[],
  { question, isNeeded }: { readonly question: string; readonly isNeeded: boolean },
): Promise<boolean> {
  const isUnaccepted = shortfalls.length > 0 && !allowsIncomplete;
  if (!isUnaccepted && (isConfirmed || !isNeeded)) return false;
  const notice = `The restore would be incomplete: ${shortfalls.join("; ")}. `;
  const advice = "To accept that, add --allow-incomplete";
  if (isConfirmed) throw new BackupFault(notice + advice);
  if (await tool.confirm(shortfalls.length > 0 ? notice + question : question)) return true;
  throw new BackupFault(
    `The restore was not confirmed${isUnaccepted ? `. It would be incomplete. ${advice}` : ""}`,
  );
}
