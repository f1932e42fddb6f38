/**
 * Queries servers for settings that INFO does not show: those that decide whether they accept writes, and those that a
 * Sentinel failover depends on. None of its commands changes anything.
 */

import { fromByteText, toByteText } from "../../base/bytes/bytes.ts";
import { passwordHash } from "../../base/hashes/password-hash.ts";
import { infoNumber, infoParts, infoText } from "../../resp/info-fields.ts";
import { fieldsOf, isStatus } from "../../resp/reply.ts";
import type { ServerSettings, ServerSetup, UserFacts } from "../groups.ts";
import { isProblem, type Problem } from "../problem.ts";
import { roleIn } from "./facts.ts";
import type { Member } from "./round.ts";
import { askServer, askSetting, isAnswer, type Source } from "./source.ts";

/** What a sentinel sends to change a server's role, by the names that findings use. */
const roleCommands: Readonly<Record<string, readonly [string, ...string[]]>> = {
  SLAVEOF: ["SLAVEOF", "NO", "ONE"],
  MULTI: ["MULTI"],
  EXEC: ["EXEC"],
  "CONFIG REWRITE": ["CONFIG", "REWRITE"],
  "CLIENT KILL": ["CLIENT", "KILL", "TYPE", "normal"],
};

/** Adds the settings that decide whether a primary accepts writes. It asks only for those that matter at present. */
export async function withWriteSettings(source: Source, member: Member): Promise<Member> {
  const { address, reading } = member;
  if (!isAnswer(reading) || roleIn(reading) !== "primary") return member;
  const { info } = reading;
  const setting = (name: string): Promise<string | Problem> => askSetting(source, address, name);
  const needsReplicas = infoText(info, "min_slaves_good_slaves") !== undefined;
  const needed = needsReplicas && (await setting("min-slaves-to-write"));
  const ignoresFailedSave =
    infoText(info, "rdb_last_bgsave_status") === "err" &&
    infoText(info, "aof_last_write_status") !== "err" &&
    ((await setting("stop-writes-on-bgsave-error")) === "no" || (await setting("save")) === "");
  // Backup tools cause a backlog too, but they send SYNC.
  const hasLostReplica =
    infoNumber(info, "connected_slaves") === 0 &&
    infoNumber(info, "repl_backlog_active") === 1 &&
    (await askCalls(source, address, "psync")).calls > 0;
  return {
    ...member,
    ...(needed && { replicasToWrite: typeof needed === "string" ? Number(needed) : needed }),
    ignoresFailedSave,
    hasLostReplica,
  };
}

/** Adds the `setup` of each server that answers. */
export async function withSetups(source: Source, members: readonly Member[]): Promise<Member[]> {
  const all = await Promise.all(
    members.map(({ address, role, reading }) =>
      role !== "sentinel" && isAnswer(reading) ? askSettings(source, address) : undefined,
    ),
  );
  // Only now is it known which users the servers need of each other.
  const names = new Set(
    all.flatMap((each) => (!each || isProblem(each) ? [] : each.user || "default")),
  );
  const complete = async (member: Member, index: number): Promise<Member> => {
    const { address, reading } = member;
    const settings = all[index];
    if (settings === undefined || !isAnswer(reading)) return member;
    if (roleIn(reading) === "sentinel")
      return { ...member, reading: { code: "denied", text: "it is not a data server" } };
    const users = new Map<string, UserFacts | Problem>();
    for (const name of names) users.set(name, await askUser(source, address, toByteText(name)));
    const rewrites = await askCalls(source, address, "config|rewrite");
    const setup: ServerSetup = {
      hasFile: infoText(reading.info, "config_file") !== "",
      hasFailedRewrite: rewrites.calls > 0 && rewrites.calls === rewrites.failures,
      settings,
      absent: await askAbsent(source, address),
      forbidden: await askForbidden(source, address),
      users,
    };
    return { ...member, setup };
  };
  return Promise.all(members.map(complete));
}

async function askCalls(
  source: Source,
  address: string,
  command: string,
): Promise<{ calls: number; failures: number }> {
  const reply = await askServer(source, address, "INFO", "commandstats");
  const parts = infoParts(isProblem(reply) ? "" : infoText(reply.text, `cmdstat_${command}`));
  return {
    calls: Number(parts.get("calls") ?? 0),
    failures: Number(parts.get("failed_calls") ?? 0),
  };
}

async function askSettings(source: Source, address: string): Promise<ServerSettings | Problem> {
  const values: string[] = [];
  for (const name of ["masteruser", "masterauth", "min-slaves-to-write"]) {
    const value = await askSetting(source, address, name);
    if (typeof value !== "string") return value;
    values.push(value);
  }
  const [user = "", password = "", replicasToWrite] = values;
  return {
    // Without a password, a replica does not log in at all.
    user: password === "" ? "" : fromByteText(user),
    passwordHash: password === "" ? undefined : passwordHash(password),
    replicasToWrite: Number(replicasToWrite),
  };
}

function nameOf({ renamed }: Source, command: string): string {
  return toByteText(renamed?.get(command) ?? command);
}

async function askAbsent(source: Source, address: string): Promise<ServerSetup["absent"]> {
  const names = Object.values(roleCommands).map(([command]) => nameOf(source, command));
  const reply = await askServer(source, address, "COMMAND", "INFO", ...names);
  if (isProblem(reply)) return reply;
  return Object.keys(roleCommands).filter((_, index) => !reply.items[index]?.items.length);
}

/** Sentinels name their connections, and so the server knows their users. */
async function askForbidden(source: Source, address: string): Promise<ServerSetup["forbidden"]> {
  const clients = await askServer(source, address, "CLIENT", "LIST");
  if (isProblem(clients)) return clients;
  const found = clients.text.matchAll(/ name=sentinel-\w+-cmd .* user=([^ \r\n]+)/g);
  const users = new Set(Array.from(found, ([, user]) => user!));
  if (users.size === 0)
    return {
      code: "denied",
      text: "its CLIENT LIST shows no sentinel, so the sentinels' user is unknown",
    };
  const forbidden: { user: string; command: string }[] = [];
  for (const user of users) {
    for (const [command, [first, ...rest]] of Object.entries(roleCommands)) {
      const trial = ["ACL", "DRYRUN", user, nameOf(source, first), ...rest];
      const reply = await askServer(source, address, ...trial);
      if (isProblem(reply) && /ERR Command .* not found/.test(reply.text)) continue;
      if (isProblem(reply)) return reply;
      if (!isStatus(reply, "OK")) forbidden.push({ user: fromByteText(user), command });
    }
  }
  return forbidden;
}

async function askUser(
  source: Source,
  address: string,
  name: string,
): Promise<UserFacts | Problem> {
  const reply = await askServer(source, address, "ACL", "GETUSER", name);
  if (isProblem(reply)) return reply;
  const fields = fieldsOf(reply);
  const texts = (field: string): string[] => fields.get(field)?.items.map(({ text }) => text) ?? [];
  const trial = await askServer(source, address, "ACL", "DRYRUN", name, "PSYNC", "?", "-1");
  return {
    isOn: texts("flags").includes("on"),
    needsPassword: !texts("flags").includes("nopass"),
    passwordHashes: texts("passwords"),
    mayReplicate: isProblem(trial) ? undefined : isStatus(trial, "OK"),
  };
}
