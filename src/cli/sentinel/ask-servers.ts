/** Asks the servers that the sentinels name what a failover would need of them. No command here changes anything. */

import { fromByteText } from "../../base/bytes/bytes.ts";
import { sentinelMembersMax } from "../../base/limits.ts";
import type { RespClient } from "../../remote/resp-client.ts";
import { infoParts, infoText } from "../../resp/info-fields.ts";
import { fieldsOf, isError, isStatus, type Reply } from "../../resp/reply.ts";
import { parseServerInfo } from "../../sentinel/watch/server-info.ts";
import { passwordHash } from "../shared/password-hash.ts";
import { type Access, refusal } from "./access.ts";
import {
  distinct,
  type Facts,
  isMissing,
  type Missing,
  type Place,
  type SentinelFacts,
  type ServerFacts,
  type ServerSettings,
  type UserFacts,
} from "./facts.ts";

/** What a sentinel sends to change a server's role, by the names that findings use. */
const roleCommands: Readonly<Record<string, readonly [string, ...string[]]>> = {
  SLAVEOF: ["SLAVEOF", "NO", "ONE"],
  MULTI: ["MULTI"],
  EXEC: ["EXEC"],
  "CONFIG REWRITE": ["CONFIG", "REWRITE"],
  "CLIENT KILL": ["CLIENT", "KILL", "TYPE", "normal"],
};

type Send = (...words: readonly [string, ...string[]]) => Promise<Reply>;

export async function askServers(
  access: Access,
  sentinels: readonly SentinelFacts[],
): Promise<Pick<Facts, "servers" | "unaskedServers">> {
  const { servers: login, renamed } = access.options;
  const nameOf = (command: string): string => renamed.get(command) ?? command;
  const sender =
    (client: RespClient): Send =>
    (command, ...rest) =>
      client.send([nameOf(command), ...rest]);
  const named = distinct(sentinels.flatMap(({ primary, replicas }) => [primary, ...replicas]));
  const answers = await Promise.all(
    named.slice(0, sentinelMembersMax).map(async ({ place }) => ({
      place,
      ...(await access.visit(place, login, (client) => askServer(sender(client), nameOf, place))),
    })),
  );
  const found = answers.flatMap((answer) => ("cause" in answer ? [] : answer));
  // Only now is it known which users the servers need of each other.
  const names = new Set(
    found.flatMap(({ settings }) => (isMissing(settings) ? [] : settings.user || "default")),
  );
  const servers = await Promise.all(
    found.map(async (server) => {
      const ask = (client: RespClient) => askUsers(sender(client), names);
      const users = await access.visit(server.place, login, ask);
      if (!isMissing(users)) return { ...server, users };
      return { ...server, users: new Map([...names].map((name) => [name, users])) };
    }),
  );
  return {
    servers,
    unaskedServers: answers.flatMap((answer) => ("cause" in answer ? answer : [])),
  };
}

async function askServer(
  send: Send,
  nameOf: (command: string) => string,
  place: Place,
): Promise<Omit<ServerFacts, "users"> | Missing> {
  const reply = await send("INFO", "all");
  if (reply.type === "error") return refusal("INFO", reply);
  const info = parseServerInfo(fromByteText(reply.text));
  if (info === undefined) return { cause: "refused", text: "it is not a data server" };
  const rewrites = infoParts(infoText(info.text, "cmdstat_config|rewrite"));
  const calls = rewrites.get("calls") ?? "0";
  return {
    place,
    info,
    hasFile: infoText(info.text, "config_file") !== "",
    hasFailedRewrite: calls !== "0" && calls === rewrites.get("failed_calls"),
    settings: await askSettings(send),
    absent: await askAbsent(send, nameOf),
    forbidden: await askForbidden(send, nameOf),
  };
}

async function askSettings(send: Send): Promise<ServerSettings | Missing> {
  const values: string[] = [];
  for (const name of ["masteruser", "masterauth", "min-slaves-to-write"]) {
    const reply = await send("CONFIG", "GET", name);
    if (reply.type === "error") return refusal("CONFIG GET", reply);
    values.push(reply.items[1]?.text ?? "");
  }
  const [user = "", password = "", replicasToWrite] = values;
  return {
    // Without a password, a replica does not log in at all.
    user: password === "" ? "" : fromByteText(user),
    passwordHash: password === "" ? undefined : passwordHash(password),
    replicasToWrite: Number(replicasToWrite),
  };
}

async function askAbsent(
  send: Send,
  nameOf: (command: string) => string,
): Promise<ServerFacts["absent"]> {
  const names = Object.values(roleCommands).map(([command]) => nameOf(command));
  const reply = await send("COMMAND", "INFO", ...names);
  if (reply.type === "error") return refusal("COMMAND INFO", reply);
  return Object.keys(roleCommands).filter((_, index) => !reply.items[index]?.items.length);
}

/** Sentinels name their connections, and so the server knows their users. */
async function askForbidden(
  send: Send,
  nameOf: (command: string) => string,
): Promise<ServerFacts["forbidden"]> {
  const clients = await send("CLIENT", "LIST");
  if (clients.type === "error") return refusal("CLIENT LIST", clients);
  const found = clients.text.matchAll(/ name=sentinel-\w+-cmd .* user=(\S+)/g);
  const users = new Set(Array.from(found, ([, user]) => fromByteText(user!)));
  if (users.size === 0)
    return { cause: "refused", text: "it has no connection with the name of a sentinel" };
  const forbidden: { user: string; command: string }[] = [];
  for (const user of users) {
    for (const [command, [first, ...rest]] of Object.entries(roleCommands)) {
      const reply = await send("ACL", "DRYRUN", user, nameOf(first), ...rest);
      if (isError(reply, /^ERR Command .* not found/)) continue;
      if (reply.type === "error") return refusal("ACL DRYRUN", reply);
      if (!isStatus(reply, "OK")) forbidden.push({ user, command });
    }
  }
  return forbidden;
}

async function askUsers(send: Send, names: ReadonlySet<string>): Promise<ServerFacts["users"]> {
  const users = new Map<string, UserFacts | Missing>();
  for (const name of names) users.set(name, await askUser(send, name));
  return users;
}

async function askUser(send: Send, name: string): Promise<UserFacts | Missing> {
  const reply = await send("ACL", "GETUSER", name);
  if (reply.type === "error") return refusal("ACL GETUSER", reply);
  const fields = fieldsOf(reply);
  const texts = (field: string): string[] => fields.get(field)?.items.map(({ text }) => text) ?? [];
  const trial = await send("ACL", "DRYRUN", name, "PSYNC", "?", "-1");
  return {
    isOn: texts("flags").includes("on"),
    needsPassword: !texts("flags").includes("nopass"),
    passwordHashes: texts("passwords"),
    mayReplicate: trial.type === "error" ? undefined : isStatus(trial, "OK"),
  };
}
