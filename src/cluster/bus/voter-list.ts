/**
 * Formats, parses and compares the list of nodes that vote in a single-shard cluster (`failover/listing.ts`). The bus
 * and nodes.conf use the same format: `primary,epoch,version,id,id,...`.
 */
import { isNodeId } from "../../base/redis/identifiers.ts";
import { listedVotersMax } from "../limits.ts";

export interface VoterList {
  /** The primary that has made the list, and its config epoch at that time. */
  readonly primaryId: string;
  readonly epoch: number;
  readonly version: number;
  /** The node IDs of the voters. An empty list means that replicas no longer vote. */
  readonly ids: readonly string[];
}

export function voterListText({ primaryId, epoch, version, ids }: VoterList): string {
  return [primaryId, epoch, version, ...ids].join(",");
}

/** Returns undefined if the text is not a valid voter list. */
export function parseVoterList(text: string): VoterList | undefined {
  const [primaryId = "", epoch = "", version = "", ...ids] = text.split(",");
  if (!isNodeId(primaryId) || !isCount(epoch) || !isCount(version)) return undefined;
  if (ids.length > listedVotersMax || !ids.every(isNodeId)) return undefined;
  if (new Set(ids).size < ids.length) return undefined;
  return { primaryId, epoch: Number(epoch), version: Number(version), ids };
}

const isCount = (text: string): boolean => /^\d+$/.test(text) && Number.isSafeInteger(Number(text));

/**
 * Returns true if `list` supersedes `other`. It does unless `other` is identical, or is a later list from the same
 * primary.
 */
export function isNewerList(list: VoterList, other: VoterList | null): boolean {
  if (other === null || other.primaryId !== list.primaryId) return true;
  if (list.epoch !== other.epoch) return list.epoch > other.epoch;
  if (list.version !== other.version) return list.version > other.version;
  // A primary that has lost its nodes.conf may use a version number twice, so the IDs break the tie.
  return list.ids.join() > other.ids.join();
}
