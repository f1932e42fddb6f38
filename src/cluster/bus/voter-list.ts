/**
 * The nodes that vote in a cluster of one shard (`failover/listing.ts`). The bus and nodes.conf have the list as the same
 * text: `primary,epoch,version,id,id,...`.
 */
import { isNodeId } from "../../base/redis/identifiers.ts";
import { listedVotersMax } from "../limits.ts";

export interface VoterList {
  /** The primary that has made the list, and its config epoch at that time. */
  readonly primaryId: string;
  readonly epoch: number;
  readonly version: number;
  /** Empty: replicas do not vote any more. */
  readonly ids: readonly string[];
}

export function voterListText({ primaryId, epoch, version, ids }: VoterList): string {
  return [primaryId, epoch, version, ...ids].join(",");
}

/** Returns undefined when the text is no list. */
export function parseVoterList(text: string): VoterList | undefined {
  const [primaryId = "", epoch = "", version = "", ...ids] = text.split(",");
  if (!isNodeId(primaryId) || !isCount(epoch) || !isCount(version)) return undefined;
  if (ids.length > listedVotersMax || !ids.every(isNodeId)) return undefined;
  if (new Set(ids).size < ids.length) return undefined;
  return { primaryId, epoch: Number(epoch), version: Number(version), ids };
}

const isCount = (text: string): boolean => /^\d+$/.test(text) && Number.isSafeInteger(Number(text));

/** Returns false only if `other` is the same list, or a later one of the same primary. */
export function isNewerList(list: VoterList, other: VoterList | null): boolean {
  if (other === null || other.primaryId !== list.primaryId) return true;
  if (list.epoch !== other.epoch) return list.epoch > other.epoch;
  if (list.version !== other.version) return list.version > other.version;
  // A primary that has lost its file may use a version twice.
  return list.ids.join() > other.ids.join();
}
