/**
 * Asks a node of the centre whether the writes of one connection are on its disk and on its replicas. `Confirmer` and
 * `--check` use it.
 */
import { type Cause, cause } from "../health/cause.ts";
import { remedy } from "../health/remedy.ts";
import type { Reply } from "../resp/reply.ts";
import type { Command } from "../uplink/source.ts";

/** Sends a command, always on the same connection. Resolves with undefined if that connection closes. */
export type Ask = (command: Command) => Promise<Reply | undefined>;

/** `unable` means that the centre is not set up to keep writes, and `failed` that it has not confirmed them. */
export interface Unconfirmed {
  readonly kind: "unable" | "failed";
  readonly cause: Cause;
}

export type Ability = { readonly kind: "able"; readonly replicas: number } | Unconfirmed;

/**
 * Replies -1 if the server lacks WAITAOF, 0 if the user lacks a right, 2 if the server may evict keys that have no
 * expiry, and otherwise 1. Simply trying the commands would fill the centre's ACL log, and make some proxies close the
 * connection.
 */
export const abilityScript = `local may = redis.acl_check_cmd
local exists, isAllowed = pcall(function() return may('WAITAOF', 1, 0, 0) and may('WAIT', 0, 0) and may('INFO') end)
if not exists then return -1 end
if not isAllowed then return 0 end
local memory = redis.call('INFO', 'memory')
return memory:find('maxmemory_policy:allkeys') and not memory:find('%smaxmemory:0%s') and 2 or 1`;

/** The longest wait. It leaves room for a slow disk under `appendfsync everysec`. */
const waitMsMax = 10_000;

const trust = remedy("trust-centre");
const unsupported: Unconfirmed = {
  kind: "unable",
  cause: cause("outbox-centre-unsupported", {}, remedy("upgrade-centre"), trust),
};
const denied: Unconfirmed = {
  kind: "unable",
  cause: cause("outbox-centre-denied", {}, remedy("grant-waitaof"), trust),
};
const volatile: Unconfirmed = {
  kind: "unable",
  cause: cause("outbox-centre-volatile", {}, remedy("persist-centre"), trust),
};
const evicting: Unconfirmed = {
  kind: "unable",
  cause: cause("outbox-centre-evicts", {}, remedy("stop-centre-evictions"), trust),
};
/** The centre has `appendfsync no`. This is a separate object, so that `Confirmer` can tell it from `volatile`. */
export const neverSyncs: Unconfirmed = { ...volatile };

/** A wait must end well before the connection's timeout, because the centre is silent meanwhile. */
export function waitMsFor(timeoutMs: number): number {
  return Math.min(waitMsMax, Math.ceil(timeoutMs / 2));
}

/** Interprets the reply to `abilityScript`, and counts the node's replicas. */
export async function abilityOf(reply: Reply | undefined, ask: Ask): Promise<Ability> {
  if (reply?.type !== "integer") return refusalOf(reply);
  if (reply.text === "2") return evicting;
  if (reply.text !== "1") return reply.text === "0" ? denied : unsupported;
  const info = await ask(["INFO", "replication"]);
  if (info === undefined || info.type === "error") return refusalOf(info);
  return { kind: "able", replicas: Number(/connected_slaves:(\d+)/.exec(info.text)?.[1] ?? 0) };
}

/**
 * Resolves with undefined once the connection's earlier writes are safe. Any replica may win a failover, so all must
 * have them. The replicas are asked with WAIT, because they need not have an append-only file.
 */
export async function waitForDisk(
  ask: Ask,
  replicas: number,
  waitMs: number,
): Promise<Unconfirmed | undefined> {
  const synced = await ask(["WAITAOF", "1", "0", `${waitMs}`]);
  if (synced?.type !== "array") return refusalOf(synced);
  if (synced.items[0]?.text !== "1")
    return (await checkSyncPolicy(ask)) ?? failed("its disk was not synced in time");
  if (replicas === 0) return undefined;
  const copied = await ask(["WAIT", `${replicas}`, `${waitMs}`]);
  if (copied?.type !== "integer") return refusalOf(copied);
  return Number(copied.text) >= replicas ? undefined : failed("a replica did not answer in time");
}

/** Resolves with undefined if the node reports another setting than `appendfsync no`, or refuses to tell it. */
export async function checkSyncPolicy(ask: Ask): Promise<Unconfirmed | undefined> {
  const policy = await ask(["CONFIG", "GET", "appendfsync"]);
  if (policy === undefined) return refusalOf(policy);
  return policy.items[1]?.text === "no" ? neverSyncs : undefined;
}

function refusalOf(reply: Reply | undefined): Unconfirmed {
  if (reply === undefined) return failed("the connection was closed");
  if (reply.text.includes("appendonly is disabled")) return volatile;
  if (/^(?:ERR )?(?:unknown|unsupported) command/i.test(reply.text)) return unsupported;
  return failed(reply.text);
}

function failed(error: string): Unconfirmed {
  return {
    kind: "failed",
    cause: cause("outbox-unconfirmed", { error }, remedy("repair-centre-disk"), trust),
  };
}
