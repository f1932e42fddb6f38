/**
 * A cluster client for the tools, which sends each command to the node that owns its key and follows redirects. It
 * connects to any address that a node announces. A tool that must verify a node before logging in, such as the uplink,
 * uses `SlotMap` directly instead.
 */
import { fromByteText, toByteText } from "../base/bytes/bytes.ts";
import { type Address, addressText, splitAddress } from "../base/net/address.ts";
import { isError, type Reply } from "../resp/reply.ts";
import { CallFailure } from "./call-failure.ts";
import type { ClientPool } from "./client-pool.ts";
import { completeAddress, parseRedirect, SlotMap } from "./slot-map.ts";

const ATTEMPTS_MAX = 5;

export class ClusterClient {
  private readonly slots = new SlotMap<string>();
  /** The first of these nodes is asked for slots without a known owner. A node that fails becomes the last. */
  private readonly known = new Set<string>();

  constructor(
    seed: Address,
    private readonly pool: ClientPool,
  ) {
    this.known.add(addressText(seed));
  }

  /** Rejects on an error reply, too. A command whose connection fails is not repeated, because it may have run. */
  async call(command: string, key: string): Promise<Reply> {
    let node = this.slots.ownerOfKey(toByteText(key)) ?? [...this.known][0]!;
    let isAsking = false;
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const reply = await this.send(node, [command, key], isAsking);
      if (reply.type !== "error") return reply;
      const redirect = parseRedirect(reply);
      const text = fromByteText(reply.text);
      if (redirect === undefined) throw new CallFailure("refused", text, text);
      isAsking = redirect.kind === "ask";
      node = addressText(completeAddress(redirect, splitAddress(node)));
      this.known.add(node);
      if (!isAsking) this.slots.assign(redirect.slot, node);
    }
    throw new CallFailure("refused", "Too many Cluster redirections?");
  }

  private async send(node: string, words: readonly string[], isAsking: boolean): Promise<Reply> {
    try {
      const client = await this.pool.clientOf(splitAddress(node));
      if (isAsking) await client.send(["ASKING"]);
      const reply = await client.send(words);
      if (isError(reply, /^CLUSTERDOWN/)) this.forget(node);
      return reply;
    } catch (error) {
      this.forget(node);
      throw error;
    }
  }

  /** The slots of a node that has failed or left the cluster may have a new owner, which the other nodes know. */
  private forget(node: string): void {
    this.pool.close(splitAddress(node));
    if (this.known.delete(node)) this.known.add(node);
    this.slots.forget(node);
  }
}
