/** Lets a restore wait for a site's keeper, and plan again if slots move before the restore has changed anything. */
import type { Address } from "../base/net/address.ts";
import { slotsText } from "../remote/managed-node.ts";
import { poll } from "../remote/poll.ts";
import { readKeeperInfo } from "../resp/keeper-info.ts";
import { findShards, type Shard } from "./shards.ts";
import { BackupFault } from "./store.ts";
import type { BackupTool } from "./tool.ts";

/** How long a restore waits for the keeper, over all its plans. */
const KEEPER_WAIT_MS_MAX = 120_000;
const KEEPER_POLL_MS = 250;
const PLANS_MAX = 3;

/** The slots are moving, or are no longer where the plan expects them. */
class LayoutChange extends BackupFault {}

/** Runs `restore` with the current primaries, and again after a `LayoutChange`. */
export async function withSteadyShards<Result>(
  tool: BackupTool,
  address: Address,
  restore: (shards: readonly Shard[]) => Promise<Result>,
  waitMsMax = KEEPER_WAIT_MS_MAX,
): Promise<Result> {
  let remainingMs = waitMsMax;
  for (let plans = 1; ; plans++) {
    let shards = await findShards(tool, address);
    if (remainingMs > 0 && shards.some(({ info }) => showsBusyKeeper(info))) {
      const startMs = performance.now();
      const seconds = Math.ceil(remainingMs / 1000);
      tool.say("info", `Waiting up to ${seconds} s for the keeper to finish rearranging the site`);
      await poll(async () => !(await isKeeperBusy(tool, shards)), remainingMs, KEEPER_POLL_MS);
      remainingMs -= performance.now() - startMs;
      shards = await findShards(tool, address);
    }
    try {
      return await restore(shards);
    } catch (error) {
      if (!(error instanceof LayoutChange) || plans === PLANS_MAX) throw error;
      tool.say("info", `${error.message}. Planning the restore again`);
    }
  }
}

/**
 * A keeper that waits in a healthy site is between two steps. In any other site, it may be waiting for the operator.
 */
function showsBusyKeeper(info: string): boolean {
  const { state, health } = readKeeperInfo(info) ?? {};
  if (state === "waiting") return health?.level === "healthy";
  return state === "working" || state === "forming";
}

async function isKeeperBusy(tool: BackupTool, shards: readonly Shard[]): Promise<boolean> {
  const replies = await Promise.all(
    shards.map(({ node }) => tool.tryCall(node, "INFO", "cluster")),
  );
  return replies.some((reply) => showsBusyKeeper(reply?.text ?? ""));
}

/** Throws unless all slots are assigned, none is moving, and the nodes agree. */
export async function checkLayout(tool: BackupTool, shards: readonly Shard[]): Promise<void> {
  if (await tool.checkCluster()) return;
  if (await isKeeperBusy(tool, shards))
    throw new LayoutChange("The keeper is still rearranging the site, as 'atoll status' shows");
  throw new BackupFault("The cluster has problems, which 'atoll cluster fix' may repair");
}

/** Connects anew, and throws unless the slots are divided as before. */
export async function sameShards(
  tool: BackupTool,
  address: Address,
  before: readonly Shard[],
): Promise<Shard[]> {
  const shards = await findShards(tool, address);
  const layoutOf = (some: readonly Shard[]): string =>
    some.map(({ node }) => slotsText(node.slots)).join(";");
  if (layoutOf(shards) !== layoutOf(before))
    throw new LayoutChange("Slots have moved since the restore was planned");
  return shards;
}
