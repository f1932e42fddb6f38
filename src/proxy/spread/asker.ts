/**
 * Lets a command that takes several steps, such as a SCAN over all shards, send requests to nodes and await the
 * replies.
 */
import { latin1 } from "../../base/bytes/bytes.ts";
import type { Text } from "../../base/redis/reply.ts";
import type { BareNode } from "../../node/bare-node.ts";
import type { Client } from "../../node/clients/client.ts";
import type { Profile } from "../owners/connection.ts";
import type { Owners } from "../owners/owners.ts";
import type { Shards } from "../owners/shards.ts";
import { type Call, callOf } from "./call.ts";
import type { CallPool } from "./call-pool.ts";
import type { ClientLinks } from "./client-links.ts";
import type { OwnerLink } from "./owner-link.ts";
import type { Pipeline } from "./pipeline.ts";
import type { Rules } from "./rules.ts";
import type { SharedFeeds } from "./shared-feeds.ts";
import type { SideLinks } from "./side-links.ts";

/** The components shared by all plain clients of a node. */
export interface SpreadParts {
  readonly node: BareNode;
  readonly shards: Shards;
  readonly owners: Owners;
  readonly rules: Rules;
  readonly calls: CallPool;
  readonly sideLinks: SideLinks;
  readonly sharedFeeds: SharedFeeds;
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
  /** True while the client is in WAIT or WAITAOF. */
  isInWait = false;
  /** The number of CLIENT UNBLOCK commands for this client that are on their way. */
  unblockCount = 0;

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
   * Sends a command to the given node. If the connection fails, the result is an error reply: the command is not
   * retried, and the client is not disconnected.
   */
  askNode(id: string, words: readonly Text[]): Promise<Uint8Array> {
    return this.askOn(this.links.to(id), callOf(words, -1));
  }

  /** Like `askOn`, but over a link of `SideLinks` with this login. The call's `isUnreached` is set likewise. */
  async askAs(profile: Profile, id: string, call: Call): Promise<Uint8Array> {
    const { kind, reply } = await this.parts.sideLinks.ask(id, profile, call);
    call.isUnreached = kind === "unreached";
    return new Promise((resolve) => this.client.closed || resolve(reply));
  }

  sleep(milliseconds: number): Promise<void> {
    return new Promise((resolve) =>
      this.parts.shards.after(milliseconds, () => this.client.closed || resolve()),
    );
  }
}
