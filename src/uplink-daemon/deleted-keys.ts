/**
 * Notices that the centre has lost items of a key that the site no longer has, and therefore cannot send again.
 *
 * A crash, a failover or a restore loses the latest writes. So it is enough to watch one deleted key for each node of
 * the centre: the one that was written last. The losses of the others are missing from the estimate.
 */
import { addressText } from "../base/net/address.ts";
import type { Ledger } from "../uplink/ledger.ts";
import type { Delivery } from "../uplink/track.ts";
import { parseWatermark } from "../uplink/watermarks.ts";
import type { Connection } from "./connection.ts";
import type { Key } from "./key.ts";
import type { Line } from "./line.ts";
import type { Receipts } from "./receipts.ts";
import type { Servers } from "./servers.ts";

/**
 * A watch ends after this time, so that a user can clean up the centre. The items are on its disk by then, and
 * `receipts.ts` notices a restore.
 */
const watchMs = 120_000;

interface Watch extends Delivery {
  readonly key: Key;
  readonly writtenMs: number;
  readonly deletedMs: number;
  /** The connection on which the centre was last known to have the items. */
  connection: Connection | undefined;
}

export class DeletedKeys {
  private readonly byNode = new Map<string, Watch>();
  private checking: Promise<boolean> | undefined;

  constructor(
    private readonly centre: Servers,
    private readonly line: Line,
    private readonly ledger: Ledger,
    readonly receipts: Receipts,
  ) {}

  add(key: Key, delivery: Delivery): void {
    const { peer, writtenMs, answeredOn } = key;
    this.receipts.noteDeletion(key.centreSlot);
    const node = peer ? addressText(peer.address) : "";
    if (writtenMs >= (this.byNode.get(node)?.writtenMs ?? 0))
      this.byNode.set(node, {
        ...delivery,
        key,
        writtenMs,
        deletedMs: performance.now(),
        connection: answeredOn,
      });
  }

  /**
   * Counts what the centre has lost. Returns false unless all nodes answer within `waitMs`. Only the owner of the
   * status record keeps receipts.
   */
  async check(waitMs: number, isOwner: boolean): Promise<boolean> {
    const hasReceipts = isOwner && this.receipts.areNeeded;
    if (this.byNode.size === 0 && !hasReceipts) return true;
    this.checking ??= this.checkAll(hasReceipts).finally(() => {
      this.checking = undefined;
    });
    return Promise.race([this.checking, Bun.sleep(waitMs).then(() => false)]);
  }

  private async checkAll(hasReceipts: boolean): Promise<boolean> {
    // The receipts come first, so that no loss can fall between the end of a watch and its receipt.
    const mayEnd = !hasReceipts || (await this.receipts.update());
    const results = await Promise.all(
      [...this.byNode].map(([node, watch]) => this.checkAt(node, watch, mayEnd)),
    );
    return mayEnd && results.every(Boolean);
  }

  private async checkAt(node: string, watch: Watch, mayEnd: boolean): Promise<boolean> {
    const { track } = watch.key;
    const { stateKey } = track.copy;
    const { peer, reply } = await this.centre.callFor(
      stateKey,
      async ({ connection }) =>
        connection && this.line.send(connection, ["HGET", stateKey, watch.branch]),
    );
    if (reply === undefined || reply.type === "error") return false;
    const { connection } = peer;
    const found = parseWatermark(reply.text);
    const missing = watch.count - (found?.count ?? 0);
    // A hash that vanishes from a running server was deleted by its user. `receipts.ts` notices a FLUSHALL.
    const isDeleted = found === undefined && connection === watch.connection;
    watch.connection = connection;
    if (missing > 0 && !isDeleted) this.ledger.lose(track.source.key, missing);
    const hasEnded = missing > 0 || (mayEnd && performance.now() >= watch.deletedMs + watchMs);
    if (hasEnded && this.byNode.get(node) === watch) this.byNode.delete(node);
    return true;
  }
}
