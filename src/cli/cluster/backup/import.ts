/** `import`: moves or copies all keys of a single server into the cluster. */

import { messageOf } from "../../../base/attempt.ts";
import { ServerConnection } from "../../../remote/connection.ts";
import { authCommand } from "../../../remote/login.ts";
import { isPlainPort, ManagedNode } from "../../../remote/managed-node.ts";
import { SlotMap } from "../../../remote/slot-map.ts";
import { infoDatabases, infoNumber } from "../../../resp/info-fields.ts";
import type { Reply } from "../../../resp/reply.ts";
import { checkCluster } from "../check/check.ts";
import { addressIn, parseAddress } from "../manager/addresses.ts";
import type { ClusterManager } from "../manager/manager.ts";
import { reportAllDifferences } from "../move/libraries.ts";
import { MIGRATE_TIMEOUT_MS } from "../move/move-slot.ts";
import { relayKey } from "./import-relay.ts";
import { acceptsStoppedRules, warnOfRules } from "./import-series.ts";

const KEYS_PER_SCAN = "1000";

export async function importKeys(
  manager: ClusterManager,
  args: readonly string[],
): Promise<boolean> {
  const { clusterOptions } = manager;
  const { host, port } = addressIn(manager, args);
  const from =
    clusterOptions.get("from") ??
    manager.fail("[ERR] Option '--cluster-from' is required for subcommand 'import'.\n");
  const address =
    parseAddress(from) ??
    manager.fail(
      "[ERR] Invalid --cluster-from host. You need to pass a valid address (ie. 120.0.0.1:7000).\n",
    );
  const source = new ManagedNode(address.host, address.port);
  manager.log("info", `>>> Importing data from ${source.address} to cluster ${host}:${port}\n`);
  await manager.load({ host, port });
  if (!(await checkCluster(manager)) || !(await connectSource(manager, source))) return false;
  const info = await callSource(manager, source, "INFO");
  if (info === undefined) return false;
  if (infoNumber(info.text, "cluster_enabled") === 1) {
    return manager.refuse("[ERR] The source node should not be a cluster node.\n");
  }
  if (isPlainPort(info.text)) {
    return manager.refuse(
      "[ERR] The source is the plain port of a cluster node, not a single server.\n",
    );
  }
  const size = await callSource(manager, source, "DBSIZE");
  if (size === undefined) return false;
  for (const primary of manager.primaries) await reportAllDifferences(manager, source, primary);
  manager.log("warning", `*** Importing ${size.text} keys from DB 0\n`);
  for (const { database, keys } of infoDatabases(info.text)) {
    if (database === 0) continue;
    manager.log(
      "warning",
      `[WARNING] The ${keys} keys in DB ${database} of ${source.address} are not imported.\n`,
    );
  }
  const stoppedRules = await warnOfRules(manager, source, info.text);
  if (stoppedRules > 0 && !(await acceptsStoppedRules(manager))) {
    return manager.refuse(
      "[ERR] Nothing was imported. To accept that these rules stop, add --allow-incomplete.\n",
    );
  }
  manager.beginProgress("Importing", Number(size.text), "keys");
  const isDone = await moveAll(manager, source);
  if (isDone) manager.progress?.finish();
  manager.progress = undefined;
  if (isDone && stoppedRules > 0)
    manager.log(
      "warning",
      `[WARNING] The keys are imported. Compaction rules of time series that have stopped: ${stoppedRules}. ` +
        "They are named above.\n",
    );
  return isDone;
}

async function connectSource(manager: ClusterManager, source: ManagedNode): Promise<boolean> {
  const { clusterOptions, options } = manager;
  const { host, port } = source;
  try {
    source.connection = await ServerConnection.open({ host, port, family: options.family });
  } catch (error) {
    const reason = messageOf(error);
    manager.printError(`Could not connect to Redis at ${source.address}: ${reason}.\n`);
    return false;
  }
  const user = clusterOptions.get("from-user");
  const password = clusterOptions.get("from-pass");
  const auth = authCommand({ user, password });
  if (auth === undefined) return true;
  const reply = await manager.tryCall(source, ...auth);
  if (reply?.type === "status") return true;
  manager.printError(`AUTH failed: ${reply?.text}\n`);
  return false;
}

async function callSource(
  manager: ClusterManager,
  source: ManagedNode,
  ...args: string[]
): Promise<Reply | undefined> {
  const reply = await manager.tryCall(source, ...args);
  if (reply?.type !== "error") return reply;
  manager.log("error", `Source ${source.address} replied with error:\n${reply.text}\n`);
  return undefined;
}

/** Prints a line for each key, or shows the progress on a terminal. */
async function moveAll(manager: ClusterManager, source: ManagedNode): Promise<boolean> {
  const { output, primaries, progress } = manager;
  const owners = SlotMap.of(primaries, ({ slots }) => slots);
  let cursor = "0";
  do {
    const found = await callSource(manager, source, "SCAN", cursor, "COUNT", KEYS_PER_SCAN);
    if (found === undefined) return false;
    cursor = found.items[0]?.text ?? "0";
    for (const { text: key } of found.items[1]?.items ?? []) {
      const target = owners.ownerOfKey(key);
      if (target === undefined) return false;
      if (progress === undefined) output.print(`Migrating ${key} to ${target.address}: `);
      if (!(await moveKey(manager, source, target, key))) return false;
      if (progress === undefined) manager.log("success", "OK\n");
      else progress.advance(1);
    }
  } while (cursor !== "0");
  return true;
}

/** The source sends the key itself only if that takes neither a login nor TLS. */
async function moveKey(
  manager: ClusterManager,
  source: ManagedNode,
  target: ManagedNode,
  key: string,
): Promise<boolean> {
  const { clusterOptions, options } = manager;
  const timeoutMs = Math.trunc(manager.number("timeout", MIGRATE_TIMEOUT_MS));
  const copies = clusterOptions.has("copy");
  const replaces = clusterOptions.has("replace");
  if (options.password === undefined && !options.tls.isOn) {
    const place = [target.host, String(target.port), key, "0", String(timeoutMs)];
    const flags = [...(copies ? ["COPY"] : []), ...(replaces ? ["REPLACE"] : [])];
    return (await callSource(manager, source, "MIGRATE", ...place, ...flags)) !== undefined;
  }
  try {
    // As in MIGRATE, a timeout that is not positive means a second.
    await relayKey(
      { source, target, copies, replaces, timeoutMs: timeoutMs > 0 ? timeoutMs : 1000 },
      key,
    );
    return true;
  } catch (error) {
    return manager.refuse(`[ERR] ${messageOf(error)}\n`);
  }
}
