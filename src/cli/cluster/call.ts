/** `atoll cluster call` and `set-timeout`: send a command, or a new node timeout, to every node of a cluster. */
import { formatRaw } from "../client/format.ts";
import { integerOf, msWithUnit } from "../client/options.ts";
import { addressIn } from "./manager/addresses.ts";
import type { ClusterManager } from "./manager/manager.ts";

const TIMEOUT_MIN_MS = 100;

export async function call(manager: ClusterManager, args: readonly string[]): Promise<boolean> {
  const { clusterOptions, options, output } = manager;
  await manager.load(addressIn(manager, args.slice(0, 1)));
  const command = args.slice(1);
  manager.log("info", ">>> Calling");
  output.print(` ${command.join(" ")}\n`);
  for (const node of manager.nodes) {
    if (clusterOptions.has("only-masters") && node.isReplica) continue;
    if (clusterOptions.has("only-replicas") && !node.isReplica) continue;
    // A lost connection is a result like any other here: the command may be SHUTDOWN.
    const reply = await node.connection?.call(...command).catch(() => undefined);
    manager.replies.set(node.address, reply);
    const text = reply === undefined ? "Failed!" : formatRaw(reply, options.delimiters.element);
    output.print(`${node.address}: `);
    output.printReply(`${text}\n`, options.format);
  }
  return true;
}

export async function setTimeoutOfAll(
  manager: ClusterManager,
  args: readonly string[],
): Promise<boolean> {
  const { host, port } = addressIn(manager, args.slice(0, 1));
  const time = args[1] ?? "";
  const timeoutMs = msWithUnit(time) ?? integerOf(time);
  if (timeoutMs < TIMEOUT_MIN_MS) {
    manager.fail("Setting a node timeout of less than 100 milliseconds is a bad idea.\n");
  }
  await manager.load({ host, port });
  manager.log("info", ">>> Reconfiguring node timeout in every cluster node...\n");
  let done = 0;
  for (const node of manager.nodes) {
    const set = ["CONFIG", "SET", "cluster-node-timeout", String(timeoutMs)];
    let reply = await manager.tryCall(node, ...set);
    if (reply?.type === "status") reply = await manager.tryCall(node, "CONFIG", "REWRITE");
    if (reply?.type === "status") {
      manager.log("warning", `*** New timeout set for ${node.address}\n`);
      done++;
    } else {
      const reason = reply?.text ?? "";
      manager.log("error", `ERR setting node-timeout for ${node.address}: ${reason}\n`);
    }
  }
  const failed = manager.nodes.length - done;
  manager.log("info", `>>> New node timeout set. ${done} OK, ${failed} ERR.\n`);
  return true;
}
