/** The connections over which a migration sends keys to its target, and MIGRATE's cache of idle connections. */
import {
  migrationAbandonedMs,
  migrationConnectionMs,
  migrationReplyBytesMax,
} from "../../base/limits.ts";
import type { Connect } from "../../resp/link.ts";
import { Link, type LinkModules, type OpenSocket } from "../../resp/link.ts";
import type { Reply } from "../../resp/reply.ts";

/**
 * Why a connection to the target ended. `refused`: it was never established. `closed`: the target closed it. `failed`:
 * the target is silent, or does not speak the Redis protocol.
 */
export type LossReason = "refused" | "closed" | "failed";

/** Replies to a migration are short. What it sends is bounded by the migration, and one value may have any size. */
export const migrationLimits = { bytesMax: migrationReplyBytesMax, unsentBytesMax: Infinity };

/** Who uses a connection. */
export interface TargetUser {
  /** The client that waits for the end has closed its connection. */
  readonly isAbandoned: boolean;
  /** A status or an error. */
  onReply(reply: Reply): void;
  onLost(reason: LossReason): void;
}

/** A connection to another node, which gets commands whose replies are single lines. */
export class Target {
  /** The database that is selected there; -1: unknown. */
  database = -1;
  private user: TargetUser | undefined;
  private readonly link: Link;
  private timeoutMs = 0;
  /** When the current use began, or the connection was made. */
  private beganMs = 0;

  constructor(
    readonly address: string,
    private readonly modules: LinkModules,
    connect: OpenSocket,
    private readonly onClosed: () => void,
  ) {
    this.link = new Link(
      {
        ...migrationLimits,
        depthMax: 0,
        onOpen: () => this.begin(),
        onMessage: (reply) => this.onReply(reply),
        onLoss: ({ code }) => this.lose(code === "dropped" ? "closed" : "failed"),
      },
      modules,
      connect,
    );
  }

  get isFree(): boolean {
    return this.user === undefined;
  }

  /** Time since something was sent or received, in milliseconds. */
  get idleMs(): number {
    return Math.min(this.link.idleMs, this.modules.clock.monotonicMs() - this.beganMs);
  }

  use(user: TargetUser, timeoutMs: number): void {
    this.user = user;
    this.timeoutMs = timeoutMs;
    this.begin();
    this.watch(user);
  }

  release(): void {
    this.user = undefined;
  }

  send(bytes: Uint8Array): void {
    this.link.write(bytes);
  }

  close(): void {
    this.user = undefined;
    this.link.close();
    this.onClosed();
  }

  private onReply(reply: Reply): void {
    const isLine = reply.type === "status" || reply.type === "error";
    // Nobody has asked for it, or it is no confirmation: the key may only be here.
    if (this.user === undefined || !isLine) this.lose("failed");
    else this.user.onReply(reply);
  }

  private begin(): void {
    this.beganMs = this.modules.clock.monotonicMs();
  }

  /**
   * Ends this use of the connection when it is idle for too long. Others may wait for the keys, so it ends sooner when
   * its own client has left.
   */
  private watch(user: TargetUser): void {
    const leftMs = Math.min(this.timeoutMs - this.idleMs, migrationAbandonedMs);
    this.modules.system.after(Math.max(1, Math.ceil(leftMs)), () => {
      if (this.user !== user) return;
      const limitMs = user.isAbandoned ? migrationAbandonedMs : this.timeoutMs;
      if (this.idleMs >= Math.min(limitMs, this.timeoutMs)) this.lose("failed");
      else this.watch(user);
    });
  }

  private lose(reason: LossReason): void {
    const { user } = this;
    this.close();
    user?.onLost(this.link.hasOpened ? reason : "refused");
  }
}

/**
 * The connections of MIGRATE. A free one is kept for some seconds, because many commands with the same target follow.
 */
export class Targets {
  private readonly open = new Set<Target>();

  constructor(
    private readonly modules: LinkModules & {
      readonly connect: Connect;
      readonly connectToMember: Connect;
      /** Called with the number of open connections. */
      readonly onCount: (count: number) => void;
    },
  ) {}

  /**
   * Returns a free connection, or opens one. With `isMember`, the other end must prove that if the cluster has a way.
   */
  take(host: string, port: number, isMember = false): Target {
    const address = `${host}:${port}${isMember ? " (member)" : ""}`;
    for (const target of this.open) if (target.isFree && target.address === address) return target;
    const { onCount } = this.modules;
    const connect = isMember ? this.modules.connectToMember : this.modules.connect;
    const open: OpenSocket = (events) => connect(host, port, events);
    const target: Target = new Target(address, this.modules, open, () => {
      this.open.delete(target);
      onCount(this.open.size);
    });
    this.open.add(target);
    onCount(this.open.size);
    return target;
  }

  /** Called when a command no longer needs the connection. */
  give(target: Target): void {
    target.release();
    this.modules.system.after(migrationConnectionMs, () => {
      if (target.isFree && target.idleMs >= migrationConnectionMs) target.close();
    });
  }
}
