/**
 * Lets a command that takes several steps, such as a SCAN over all shards, send requests to nodes and await the
 * replies.
 */
import { latin1 } from "../../base/bytes/bytes.ts";
import type { Text } from "../../base/redis/reply.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { Client } from "../../node/clients/client.ts";
import { type Call, callOf, withoutBypass } from "./call.ts";
import type { ClientLinks } from "./client-links.ts";
import type { Links } from "./links.ts";
import type { OwnerLink } from "./owner-link.ts";
import type { Pipeline } from "./pipeline.ts";
import type { Rules } from "./rules.ts";
import type { Shards } from "./shards.ts";

/** The components shared by all plain clients of a node. */
export interface SpreadParts {
  readonly node: BareNode;
  readonly shards: Shards;
  readonly links: Links;
  readonly rules: Rules;
  /** The clients whose current command may block indefinitely, keyed by client ID. */
  readonly blocked: Map<number, Asker>;
  readonly counts: { forwarded: number; unknownFates: number };
  /** Called when all shards have accepted a client's `notify-keyspace-events`. */
  readonly onEventsSet?: ((letters: string) => void) | undefined;
}

/**
 * The context in which a multi-step command sends its requests. No other command of the same client runs meanwhile:
 * earlier ones have been answered, and later ones wait. If the client is closed, pending promises are never resolved.
 */
export class Asker {
  /** Size in bytes of the replies that the command is buffering until all of them have arrived. */
  keptBytes = 0;
  /**
   * Set while the client is in WAIT or WAITAOF. CLIENT UNBLOCK sets `ending` to end the wait with a timeout or an
   * error.
   */
  wait: { ending?: "timeout" | "error" } | undefined;

  constructor(
    readonly parts: SpreadParts,
    readonly client: Client,
    readonly links: ClientLinks,
    private readonly pipeline: Pipeline,
  ) {}

  /** The link over which the most recent command was sent. */
  get lastLink(): OwnerLink | undefined {
    return this.pipeline.lastLink;
  }

  /** Returns true if the command exists on this node and the client's user is permitted to run it. */
  mayRun(words: readonly string[]): boolean {
    const { commands, access } = this.parts.node;
    const argv = words.map(latin1);
    const row = commands.lookupLine(argv);
    if (row === undefined) return false;
    return access.dryRun(this.client.user, row, argv, this.links.profile.database) === undefined;
  }

  /** Sends the call to the node that owns its slot, following redirections, and resolves with the reply. */
  ask(call: Call): Promise<Uint8Array> {
    return new Promise((resolve) => {
      call.collect = resolve;
      this.pipeline.add(call);
    });
  }

  /** Sends the call over the given link, without retries or redirections, and resolves with the reply. */
  askOn(link: OwnerLink | undefined, call: Call): Promise<Uint8Array> {
    return new Promise((resolve) => {
      call.collect = resolve;
      this.pipeline.addOn(link, call);
    });
  }

  /**
   * Sends a read-only command to the given node. If the connection fails, the result is an error reply: the command is
   * not retried, and the client is not disconnected.
   */
  askNode(id: string, words: readonly Text[]): Promise<Uint8Array> {
    return this.callNode(id, () => callOf(words, -1));
  }

  /** Like `askNode`, but for a command that changes state and so must not be duplicated on a bypass link. */
  tellNode(id: string, words: readonly Text[]): Promise<Uint8Array> {
    return this.callNode(id, () => withoutBypass(callOf(words, -1)));
  }

  /**
   * Sends a call to the given node. If the link's commands are withdrawn because another client has disconnected (see
   * `recall.ts`), this call has not run, so it is resent over a new link.
   */
  private async callNode(id: string, newCall: () => Call): Promise<Uint8Array> {
    for (;;) {
      const call = newCall();
      const reply = await this.askOn(this.links.to(id, false), call);
      if (!call.isRecalled) return reply;
    }
  }

  sleep(milliseconds: number): Promise<void> {
    return new Promise((resolve) =>
      this.parts.shards.after(milliseconds, () => this.client.closed || resolve()),
    );
  }
}
