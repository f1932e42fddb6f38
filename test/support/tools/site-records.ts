/** Writes status records as an uplink does, and reads them as `atoll sites` does. */
import { listSites } from "../../../src/cli/sites/sites.ts";
import type { SiteReport } from "../../../src/deployment/sites/record.ts";
import type { SiteRow } from "../../../src/deployment/sites/row.ts";
import type { Login } from "../../../src/remote/login.ts";
import { type StatusWrite, statusScript, statusWords } from "../../../src/uplink/status.ts";
import { pace } from "../run/time.ts";
import { until } from "../servers/server.ts";
import type { Call } from "./uplink.ts";

export const quietReport: SiteReport = {
  periodMs: 300_000,
  state: "current",
  reason: "",
  waiting: 0,
  lagSeconds: 0,
};

/** The user gets the fewest rights with which it can send streams. */
export function addSiteUser(call: Call, name: string, prefix: string) {
  const rights =
    "+eval +evalsha +exists +hget +hgetall +hset +hdel +xadd +xinfo +xrange +ping +select +cluster|slots +client|setname";
  return call("ACL", "SETUSER", name, "on", "nopass", `~${prefix}*`, ...rights.split(" "));
}

export function recordCommand(prefix: string, changes: Partial<StatusWrite> = {}): string[] {
  const usual = {
    report: JSON.stringify(quietReport),
    writer: "one",
    dataAgeMs: undefined,
    lost: 0,
    phase: "usual",
  } as const;
  return ["EVAL", statusScript, "2", ...statusWords(prefix, { ...usual, ...changes })];
}

export function listAt(port: number, login: Login = {}, database = 0) {
  return listSites({ host: "127.0.0.1", port, database }, { ...login, timeoutMs: 30_000 });
}

/** Waits until the first row has these properties. */
export async function untilSite(port: number, wanted: Partial<SiteRow>, timeoutMs = 30_000) {
  let list: Awaited<ReturnType<typeof listAt>>;
  const holds = async () => {
    list = await listAt(port);
    return Bun.deepMatch(wanted, list.sites[0] ?? {}) || pace(100).then(() => false);
  };
  await until(holds, timeoutMs, () => JSON.stringify([wanted, list]));
  return list.sites[0];
}
